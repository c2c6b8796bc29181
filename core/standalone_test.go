package core

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/store/settings"
)

func standaloneOptions() Options {
	options := dataOptions(settings.FsyncEverySecond)
	options.Databases, options.SentinelPort, options.ClusterInit = 16, 26379, &ClusterInit{}
	options.ChunkUnits = keyspace.MinChunkUnits
	return options
}

// standaloneHarness returns a node in standalone mode with the clients 0 to 2.
func standaloneHarness(t testing.TB, options Options) *harness {
	t.Helper()
	h := newHarness(t, options)
	h.step(&DataRecords{End: true})
	for range 5 {
		h.persist()
		h.persistData()
		h.step(&DeadlineReached{})
	}
	for client := range ClientID(3) {
		h.open(client)
	}
	return h
}

// converse runs lines of the form "client commands => replies". The commands are separated by
// commas and sent in one piece. In the replies, a space stands for the end of a line.
func (h *harness) converse(script string) {
	h.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		line, want, _ := strings.Cut(strings.TrimSpace(line), "=>")
		client, input := ClientID(line[0]-'0'), ""
		for words := range strings.SplitSeq(line[1:], ",") {
			if strings.TrimSpace(words) != "" {
				input += request(strings.Fields(words)...)
			}
		}
		if input != "" {
			h.send(client, input)
		}
		if got := strings.Join(strings.Fields(h.take(client)), " "); got != strings.TrimSpace(want) {
			h.t.Errorf("%s=> %s, want%s", line, got, want)
		}
	}
}

// fillDatabases gives each of the first three databases the same keys, with its number as value.
func (h *harness) fillDatabases() {
	for database := 2; database >= 0; database-- {
		var input strings.Builder
		input.WriteString(request("SELECT", fmt.Sprint(database)))
		for i := range 400 {
			input.WriteString(request("SET", fmt.Sprint("k", i), fmt.Sprint(database, strings.Repeat(".", 100))))
		}
		h.send(0, input.String())
		h.take(0)
	}
}

func TestSwapDuringRewrite(t *testing.T) {
	options := standaloneOptions()
	options.RecordBytes = 4000
	h := standaloneHarness(t, options)
	h.fillDatabases()
	h.converse("0 SWAPDB 0 1 => +OK")
	h.do(0, "BGREWRITEAOF")
	h.converse("0 SWAPDB 1 2, MOVE k7 3 => +OK :1")
	for i := 10; i < 400; i++ { // so that compaction moves the keys of all databases
		h.do(0, fmt.Sprint("DEL k", i))
	}
	h.endRewrite()
	for range 2 { // the second rewrite is followed by no SWAPDB
		again := h.restart(options)
		again.persist()
		again.open(0)
		again.loadFrom(h.data, h.dataReleased)
		again.converse(`0 GETRANGE k0 0 0, SELECT 1, GETRANGE k0 0 0, SELECT 2, GETRANGE k0 0 0, SELECT 3, DBSIZE => $1 1 +OK $1 2 +OK $1 0 +OK :1`)
		h.do(0, "BGREWRITEAOF")
		h.endRewrite()
	}
}

// A file has the databases as they were when it began.
func TestExportOfDatabases(t *testing.T) {
	options := standaloneOptions()
	options.Scale = 50
	h := standaloneHarness(t, options)
	h.fillDatabases()
	h.converse("0 SWAPDB 0 2 => +OK")
	h.askForFile(3)
	h.converse("0 SWAPDB 0 1, SELECT 1, DEL k1 k2, MOVE k3 5, COPY k4 k4 DB 6 => +OK +OK :2 :1 :1\n0 FLUSHDB =>")
	for !h.closed[3] {
		h.step(&ClientDrained{Client: 3})
	}
	h.converse("0 => +OK")
	_, file, _ := strings.Cut(h.take(3), "\r\n")
	r := rdb.NewFileReader(strings.NewReader(file), int64(len(file)-40))
	r.Wanted, r.Databases = slots.All(), 16
	err := r.Read(func(e *keyspace.Mutation) error {
		if want := byte('2' - e.Slot); e.Value[0] != want {
			return fmt.Errorf("database %d has %s = %c, want %c", e.Slot, e.Key, e.Value[0], want)
		}
		return nil
	})
	if err != nil || r.Survey.Keys != 1200 {
		t.Errorf("%d keys, %v", r.Survey.Keys, err)
	}
}

func TestModeOfDirectoryCannotChange(t *testing.T) {
	for _, test := range [][2]int{{16, 0}, {0, 16}, {16, 8}} {
		options := testOptions()
		options.Databases = test[0]
		h := newHarness(t, options)
		options.Databases = test[1]
		_, err := New(options, Recovered{Position: 1, Records: [][]byte{[]byte(h.records[0])}})
		if err == nil || !strings.Contains(err.Error(), "cannot change") {
			t.Errorf("created with %d databases and started with %d: %v", test[0], test[1], err)
		}
	}
}

// memberOptions returns the options of node i of a shard in standalone mode, all of whose members
// are its seed peers.
func memberOptions(i, size int) Options {
	options := initOptions(i, size)
	options.Databases, options.SentinelPort = 16, uint16(26000+i)
	options.Announce.TLSPort, options.TLSSentinelPort = 7100, uint16(27000+i)
	return options
}

// newStandaloneGroup returns nodes with memberOptions that have had time to form their shard.
func newStandaloneGroup(t testing.TB, size int) *testGroup {
	g := newSeparateGroup(t, size, func(i int) Options { return memberOptions(i, size) })
	g.advance(2 * testInitDelay)
	return g
}

func TestStandaloneFailover(t *testing.T) {
	g := newStandaloneGroup(t, 3)
	g.converge(0, 1, 2)
	g.advance(3 * time.Second)
	shard, _ := g.nodes[0].node.State().Owner(0)
	if len(shard.InSync) != 3 {
		t.Fatalf("the nodes are not one shard:\n%v", g.nodes[0].node.State())
	}
	old := 0
	for g.nodes[old].node.ID() != shard.Primary {
		old++
	}
	next, h := (old+1)%3, g.nodes[old]
	if !g.nodes[next].closed[0] {
		t.Error("a node that has become a replica keeps its clients")
	}
	g.nodes[next].open(0)
	g.nodes[next].closed[0] = false
	h.open(1)
	h.converse("1 SUBSCRIBE +switch-master => *3 $9 subscribe $14 +switch-master :1")
	g.awaitOK(next, "SENTINEL FAILOVER mymaster")
	g.advance(3 * time.Second)
	h.converse(fmt.Sprintf("1 => *3 $7 message $14 +switch-master $36 mymaster 10.0.0.%d 7000 10.0.0.%d 7000", old+1, next+1))
	if !h.closed[0] || h.closed[1] || g.nodes[next].closed[0] {
		t.Errorf("closed connections: %v at the old primary, %v at the new one", h.closed, g.nodes[next].closed)
	}

	h.open(0)
	g.nodes[(old+2)%3].open(0) // either replica may take over
	g.awaitOK(next, "SENTINEL FAILOVER mymaster")
	g.advance(time.Second)
	if g.nodes[next].node.State().IsPrimaryOf(0, g.nodes[next].node.ID()) {
		t.Fatal("the primary has not handed over")
	}
	for !g.nodes[next].node.State().IsPrimaryOf(0, g.nodes[next].node.ID()) {
		next = (next + 1) % 3
	}
	g.nodes[next].closed[0] = false

	// A primary that is cut off stops naming itself, so that its clients ask another node.
	const ask = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"
	g.expect(next, ask, fmt.Sprintf("*2\r\n$8\r\n10.0.0.%d\r\n$4\r\n7000\r\n", next+1))
	g.mute[next] = true
	g.advance(8 * time.Second)
	if !g.nodes[next].closed[0] {
		t.Error("a primary without a lease keeps its clients")
	}
	g.nodes[next].open(2)
	if g.nodes[next].converse("2 " + ask + " =>"); !g.nodes[next].closed[2] {
		t.Error("a node that is out of touch does not look like a Sentinel that is down")
	}
}

// A primary whose lease times out closes its clients, but not the one whose ClientClosed is the
// event of that step, because the driver may have reused its ID.
func TestClosedClientIsNotClosedAgain(t *testing.T) {
	g := newStandaloneGroup(t, 3)
	g.advance(3 * time.Second)
	primary := 0
	for !g.nodes[primary].node.State().IsPrimaryOf(0, g.nodes[primary].node.ID()) {
		primary++
	}
	h := g.nodes[primary]
	h.open(1)
	g.mute[primary] = true
	g.advance(2 * time.Second)
	h.clock.Now += time.Minute
	if h.step(&ClientClosed{Client: 1}); !h.closed[0] || h.closed[1] {
		t.Errorf("closed connections: %v", h.closed)
	}
}

// A forgotten node's first seed peer may be an empty node that is about to join the cluster.
func TestForgottenStandaloneNodeFoundsNoSecondCluster(t *testing.T) {
	t.Run("running", func(t *testing.T) { meetForgottenNode(t, false) })
	t.Run("restarted during the join", func(t *testing.T) { meetForgottenNode(t, true) })
}

func meetForgottenNode(t *testing.T, restart bool) {
	g := newStandaloneGroup(t, 5)
	g.converge(0, 1, 2, 3, 4)
	g.advance(3 * time.Second)
	shard, _ := g.nodes[0].node.State().Owner(0)
	primary := slices.IndexFunc(g.nodes, func(h *harness) bool { return h.node.ID() == shard.Primary })
	forgotten, empty := (primary+1)%5, (primary+2)%5
	g.awaitOK(primary, "SET a 1")
	g.advance(time.Second)
	g.mute[forgotten] = true
	g.advance(15 * time.Second)
	g.awaitOK(primary, "CLUSTER FORGET "+g.nodes[forgotten].node.ID().String())
	g.unmute(forgotten)
	g.advance(10 * time.Second)
	if h := g.nodes[forgotten]; len(h.node.State().Nodes()) != 1 || h.node.Space().Len() != 1 {
		t.Fatalf("it must be alone with its key: %v", h.node)
	}

	for i := range g.nodes {
		g.mute[i] = i != forgotten && i != empty
	}
	options := g.nodes[empty].node.options
	options.SeedPeers = []netip.AddrPort{busOf(primary)}
	g.wipe(empty, options)
	if restart {
		g.poll(time.Millisecond, 100*time.Second, "the forgotten node joins", g.nodes[forgotten].node.cluster.Joining)
		g.restart(forgotten)
	}
	g.advance(10 * time.Second)
	if state := g.nodes[forgotten].node.State(); state.AssignedSlots() > 0 {
		t.Fatalf("it serves its old keys: %v", state)
	}
	for i := range g.nodes {
		g.unmute(i)
	}
	g.advance(15 * time.Second)
	if cluster := g.nodes[empty].node.State().Cluster; cluster != g.nodes[primary].node.State().Cluster {
		t.Errorf("the empty node is in %v", g.nodes[empty].node.State())
	}
	if keys := g.nodes[forgotten].node.Space().Len(); keys != 1 {
		t.Errorf("the forgotten node has %d keys", keys)
	}
}
