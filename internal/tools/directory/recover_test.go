package directory

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

// fiveVoters returns a configuration whose nodes 1 to 5 all vote.
func fiveVoters(t *testing.T) *topology.State {
	t.Helper()
	var specs []topology.ShardSpec
	var voters []wire.NodeID
	for id := byte(1); id <= 5; id++ {
		node := topology.Node{ID: wire.NodeID{id}, Host: "127.0.0.1", ClientPort: uint16(id), BusPort: 100 + uint16(id)}
		specs = append(specs, topology.ShardSpec{ID: topology.ShardID{id}, Epoch: uint64(id), Nodes: []topology.Node{node}})
		voters = append(voters, node.ID)
	}
	state, err := topology.Build(wire.ClusterID{9}, specs...)
	if err != nil {
		t.Fatal(err)
	}
	state, result := state.Apply(topology.SetVoters{Voters: voters})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	return state
}

// voterWith returns a survivor whose raft log, after the committed state, has a change of a setting
// for each value.
func voterWith(id byte, state *topology.State, term uint64, values ...string) *survivor {
	r := &survivor{Node: wire.NodeID{id}, Committed: configuration{state}}
	r.Raft = raftLog{Term: term, Index: state.Version + uint64(len(values)), Commit: state.Version, Voters: state.Voters()}
	for _, value := range values {
		change := topology.SetSetting{Name: "name", Value: value}
		next, _ := state.Apply(change)
		r.Raft.Decided(change, state, next)
		state = next
	}
	return r
}

func TestRecoveryTakesTheLogThatRaftWouldElect(t *testing.T) {
	base := fiveVoters(t)
	after := func(values ...string) *topology.State { return voterWith(1, base, 1, values...).Raft.End.State }
	observer := func(state *topology.State) *survivor {
		return &survivor{Node: wire.NodeID{2}, Committed: configuration{state}}
	}
	for name, test := range map[string]struct {
		other *survivor
		want  *topology.State
	}{
		"a shorter log":               {voterWith(2, base, 2, "a"), after("a", "b")},
		"a longer log":                {voterWith(2, base, 2, "a", "b", "c"), after("a", "b", "c")},
		"a longer log of an old term": {voterWith(2, base, 1, "x", "y", "z"), after("a", "b")},
		"a shorter log of a new term": {voterWith(2, base, 3, "x"), after("x")},
		"a new term without changes":  {voterWith(2, base, 3), base},
		"an observer on the way":      {observer(after("a")), after("a", "b")},
		"an observer on another way":  {observer(after("x")), after("x")},
		"an observer that is ahead":   {observer(after("a", "b", "c")), after("a", "b", "c")},
		"a later generation":          {observer(base.NextGeneration(wire.NodeID{5})), base.NextGeneration(wire.NodeID{5})},
	} {
		plan, err := planRecovery([]*survivor{voterWith(1, base, 2, "a", "b"), test.other})
		if err != nil || plan.newest.Stamp() != test.want.Stamp() {
			t.Errorf("%s: %v\n%v", name, err, plan)
		}
	}
}

// The configuration names new voters before raft has changed its own.
func TestRecoveryIsNeededUnlessRaftHasAQuorum(t *testing.T) {
	before := fiveVoters(t)
	state, _ := before.Apply(topology.SetVoters{Epoch: before.VotersEpoch(), Voters: before.Voters()[:3]})
	for name, test := range map[string]struct {
		voters, outgoing []wire.NodeID
		needed           bool
	}{
		"before the change": {before.Voters(), nil, true},
		"during the change": {state.Voters(), before.Voters(), true},
		"after the change":  {state.Voters(), nil, false},
	} {
		survivors := []*survivor{voterWith(1, state, 1), voterWith(2, state, 1)}
		for _, r := range survivors {
			r.Raft.Voters, r.Raft.Outgoing = test.voters, test.outgoing
		}
		if _, err := planRecovery(survivors); test.needed != (err == nil) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestExportsAreReadWholeOrRefused(t *testing.T) {
	var text strings.Builder
	for id := byte(1); id <= 2; id++ {
		text.WriteString("a line of the terminal\n")
		if err := writeExport(&text, voterWith(id, fiveVoters(t), 7, "a")); err != nil {
			t.Fatal(err)
		}
	}
	whole, want := text.String(), voterWith(2, fiveVoters(t), 7, "a")
	got, err := readExports(strings.NewReader(strings.ReplaceAll(whole, "\n", "\r\n")))
	if err != nil || len(got) != 2 || got[1].Node != want.Node || got[1].Raft.End.State.Stamp() != want.Raft.End.State.Stamp() {
		t.Fatal(got, err)
	}
	lines := strings.SplitAfter(whole, "\n")
	for reason, text := range map[string]string{
		"no output of embernode recover --export": "error: no such container\n",
		"only 1 of its 2 exports are complete":    whole[:len(whole)-100],
		"export 1 is damaged":                     strings.Replace(whole, lines[6], "", 1),
	} {
		if _, err := readExports(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("got %v, want %q", err, reason)
		}
	}
}

// writeLog creates a synced log.
func writeLog(t *testing.T, directory storage.Directory, options storage.LogOptions, records [][]byte) {
	t.Helper()
	log, err := storage.OpenLog(directory, options)
	if err != nil {
		t.Fatal(err)
	}
	for _, record := range records {
		log.Append(record)
	}
	if _, err := log.Sync(); err != nil {
		t.Fatal(err)
	}
	log.Close()
}

// What recover has reported as done survives a power loss.
func TestRecoverSyncsWhatItWrites(t *testing.T) {
	disk := disksim.New(random.New(1), disksim.Timing{})
	writeLog(t, disk, wal.NodeLogOptions(), core.FoundingLog(wire.NodeID{1}, 3, fiveVoters(t)))
	read := func() *nodeDirectory {
		t.Helper()
		r, err := readDirectory("dir", disk, storage.ReadLog, false)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	recoverAndLosePower := func(c recoverCommand) *nodeDirectory {
		t.Helper()
		if err := c.repair(io.Discard, []*nodeDirectory{read()}); err != nil {
			t.Fatal(err)
		}
		disk.CrashAt(0)
		return read()
	}
	if r := recoverAndLosePower(recoverCommand{Yes: true}); r.Committed.State.Generation != 2 || len(r.Raft.Voters) != 1 {
		t.Errorf("generation %d with the voters %v", r.Committed.State.Generation, r.Raft.Voters)
	}

	space := keyspace.New(1)
	space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: 15495, Key: []byte("a"), Value: []byte("1")})
	var records [][]byte
	datalog.WriteSnapshot(space, func(_ uint64, record []byte) error {
		records = append(records, append([]byte(nil), record...))
		return nil
	})
	writeLog(t, disk, wal.DataLogOptions(), records)
	if !disk.Flip("data-000001.wal", 10, 1) {
		t.Fatal("there is no data log")
	}
	r := recoverAndLosePower(recoverCommand{Yes: true, Damaged: true})
	if left, err := readKeys(disk); err != nil || left.loss != nil || left.last == 0 || r.Boot != 4 {
		t.Errorf("boot %d, and the data log is %+v: %v", r.Boot, left, err)
	}
}

// voterDisk returns the disk of one of five voters.
func voterDisk(t *testing.T, id byte) *disksim.Disk {
	disk := disksim.New(random.New(1), disksim.Timing{})
	writeLog(t, disk, wal.NodeLogOptions(), core.FoundingLog(wire.NodeID{id}, 3, fiveVoters(t)))
	return disk
}

// recoverDisk runs the command, and returns its output with its error.
func recoverDisk(t *testing.T, disk storage.Directory, c recoverCommand) string {
	t.Helper()
	r, err := readDirectory("dir", disk, storage.ReadLog, c.Damaged)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := c.repair(&out, []*nodeDirectory{r}); err != nil {
		out.WriteString(err.Error())
	}
	return out.String()
}

// exportFile returns a value of --survivors, with the exports of some of five voters.
func exportFile(t *testing.T, exported time.Time, ids ...byte) []string {
	t.Helper()
	var text strings.Builder
	for _, id := range ids {
		r := voterWith(id, fiveVoters(t), 1)
		r.Source, r.Exported = "host"+string('0'+id), exported
		if err := writeExport(&text, r); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "survivors")
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{path}
}

// Repeating the repair of a data log must not force a new configuration on the cluster. If the
// command will force one, its plan says so.
func TestRepairOfKeysForcesNoConfigurationUnasked(t *testing.T) {
	const forcing = "FORCING A NEW CONFIGURATION"
	disk := voterDisk(t, 1)
	writeLog(t, disk, wal.DataLogOptions(), [][]byte{datalog.BlankOwnership()})
	if !disk.Flip("data-000001.wal", 10, 1) {
		t.Fatal("there is no data log")
	}
	plan := recoverDisk(t, disk, recoverCommand{Damaged: true, Survivors: exportFile(t, time.Now(), 2)})
	if !strings.Contains(plan, "ARE DAMAGED") || !strings.Contains(plan, forcing) || !strings.Contains(plan, "nothing was changed") {
		t.Errorf("the plan is incomplete:\n%s", plan)
	}
	for _, want := range []string{"can be started", "nothing is damaged"} {
		got := recoverDisk(t, disk, recoverCommand{Damaged: true, Yes: true})
		if !strings.Contains(got, want) || strings.Contains(got, forcing) {
			t.Errorf("want %q:\n%s", want, got)
		}
	}
}

// An operator who runs the same command on every host gets one voter, and not a cluster for each.
func TestOneFileOfExportsRecoversOneDirectory(t *testing.T) {
	c := recoverCommand{Yes: true, Survivors: exportFile(t, time.Now(), 2, 1)}
	for id, want := range map[byte]string{1: "first export is that of host2", 2: "is now the only voter"} {
		if got := recoverDisk(t, voterDisk(t, id), c); !strings.Contains(got, want) {
			t.Errorf("node %d: want %q:\n%s", id, want, got)
		}
	}
}

// An export that is left from an earlier day makes a lost node look like a survivor.
func TestOldExportsAreNamed(t *testing.T) {
	yesterday := time.Now().Add(-24 * time.Hour)
	const warning = "more than an hour old"
	for _, test := range []struct {
		file []string
		want string
		old  bool
	}{
		{exportFile(t, time.Now(), 2), "host2 has version", false},
		{exportFile(t, yesterday, 2), "host2 has version", true},
		{exportFile(t, yesterday, 2, 3), "no recovery is needed", true},
	} {
		got := recoverDisk(t, voterDisk(t, 1), recoverCommand{Survivors: test.file})
		if !strings.Contains(got, test.want) || strings.Contains(got, warning) != test.old {
			t.Errorf("want %q, and a warning: %v:\n%s", test.want, test.old, got)
		}
	}
}

func TestRecoveryCountsABackupOnlyAmongAllVoters(t *testing.T) {
	state := fiveVoters(t)
	for _, test := range []struct {
		survivors, backups int
		majority           bool
	}{{3, 0, true}, {3, 1, false}, {4, 1, true}, {4, 4, false}, {5, 5, true}} {
		var plan recoveryPlan
		for i := range test.survivors {
			plan.survivors = append(plan.survivors, voterWith(byte(i+1), state, 1))
		}
		for _, backup := range plan.survivors[:test.backups] {
			backup.Boot += wal.BootSkip
		}
		if got := plan.majoritySurvives(state.Voters()); got != test.majority {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}
