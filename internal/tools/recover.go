package tools

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disk"
)

// recoverCommand is `embernode recover`, the last resort after the permanent loss of the raft
// quorum or damage to a node's directory.
type recoverCommand struct {
	Dirs    []string `arg:"" name:"dir" help:"Directories of the surviving nodes, which must be stopped. The first node becomes the only voter, with the newest configuration found in any of them."`
	Yes     bool     `name:"yes" help:"Make the changes. Without this flag, the command only prints its plan."`
	Damaged bool     `name:"damaged" help:"Recover the readable part of damaged logs. If only the data log is damaged, the cluster configuration is not changed. A node with a damaged node log does not count as a surviving voter."`
}

// errUnchanged ends a run without --yes.
var errUnchanged = errors.New("nothing was changed: add --yes to proceed")

// survivor is the state of a node, as read from its directory.
type survivor struct {
	dir       string
	directory *disk.Directory
	// damage is the damage to the node log, or nil if it is intact.
	damage error
	node   wire.NodeID
	boot   uint64
	state  *topology.State
	// recovered holds the readable records of the node log.
	recovered core.Recovered
}

// Recover runs `embernode recover` and returns the exit status.
func Recover(args []string, stdout, stderr io.Writer) int {
	var c recoverCommand
	return runSubcommand("recover", &c, args, stdout, stderr,
		"Recover a cluster that has permanently lost a majority of its raft voters, including their disks. "+
			"Committed configuration changes that none of the given nodes has applied are lost. With --damaged, recover a node whose directory is damaged.")
}

func (c *recoverCommand) run(out io.Writer) (err error) {
	var survivors []*survivor
	defer func() {
		for _, r := range survivors {
			if closing := r.directory.Close(); err == nil {
				err = closing
			}
		}
	}()
	for _, dir := range c.Dirs {
		r, err := openSurvivor(dir, c.Damaged)
		if err != nil {
			return err
		}
		survivors = append(survivors, r)
	}
	if c.Damaged {
		damaged, err := c.recoverKeys(out, survivors)
		if err != nil || damaged && !slices.ContainsFunc(survivors, func(r *survivor) bool { return r.damage != nil }) {
			return err
		}
	}
	newest, err := newestOf(survivors)
	if err != nil {
		return err
	}
	voter := survivors[0]
	next := newest.NextGeneration(voter.node).PromoteSurvivors(bootsOf(survivors))
	if err := next.Check(); err != nil {
		panic("embernode: the next generation is invalid: " + err.Error())
	}
	c.printPlan(out, survivors, newest, next)
	printShards(out, survivors, newest, next)
	if !c.Yes {
		return errUnchanged
	}
	if err := voter.write(next); err != nil {
		return wal.ExplainNodeLogError(voter.dir, 0, err)
	}
	fmt.Fprintf(out, `
DONE. %s is now the only voter, in generation %d.

Start it first, then the other surviving nodes, which adopt its configuration. Lost nodes stay in the
configuration until you remove them with CLUSTER FORGET, and adopt it too if they come back.
Then check INFO cluster on each primary for orphaned and missing slots (docs/cluster.md).
Never start a majority of the old voters where they cannot reach this node.
`, voter.node, next.Generation)
	return nil
}

// openSurvivor reads a directory without changing it. It fails if the node is running, because the
// directory is locked.
func openSurvivor(dir string, damaged bool) (*survivor, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no node in %s", dir) // disk.Open would create it
	}
	directory, err := disk.Open(dir)
	if err != nil {
		return nil, err
	}
	r := &survivor{dir: dir, directory: directory}
	if err := r.read(damaged); err != nil {
		_ = directory.Close() // nothing was written
		return nil, err
	}
	return r, nil
}

// read recovers the node's identity and configuration from the node log.
func (r *survivor) read(damaged bool) error {
	var recovered core.Recovered
	last, err := storage.ReadLog(r.directory, storage.LogOptions{Name: wal.NodeLogName, Recover: wal.CollectRecords(&recovered)})
	if err != nil {
		if _, ok := errors.AsType[*storage.DamageError](err); !ok || !damaged || len(recovered.Records) == 0 {
			return wal.ExplainNodeLogError(r.dir, len(recovered.Records), err)
		}
		r.damage = wal.DescribeError(r.dir, err)
	}
	recovered.Position = last
	if last == 0 {
		return fmt.Errorf("there is no node in %s", r.dir)
	}
	r.recovered = recovered
	node, err := r.start(core.DefaultOptions())
	if err != nil {
		return wal.ExplainNodeLogError(r.dir, len(recovered.Records), err)
	}
	r.node, r.boot, r.state = node.ID(), node.Boot()-1, node.State()
	if r.damage != nil {
		r.boot += wal.BootSkip
	}
	return nil
}

// start starts the node in memory so that it applies its log. Its effects are discarded.
func (r *survivor) start(options core.Options) (*core.Node, error) {
	options.Announce = core.Announce{ClientPort: 1, BusPort: 1}
	options.Random = random.New(rand.Uint64())
	node, err := core.New(options, r.recovered)
	if err == nil {
		node.Step(core.Clock{}, &core.Start{})
	}
	return node, err
}

// newestOf returns the newest configuration of the survivors. It fails unless they belong to one
// cluster that has lost its quorum.
func newestOf(survivors []*survivor) (*topology.State, error) {
	newest := survivors[0].state
	for _, r := range survivors[1:] {
		if r.state.Cluster != newest.Cluster {
			return nil, fmt.Errorf("%s and %s belong to different clusters", survivors[0].dir, r.dir)
		}
		if r.state.Stamp().Newer(newest.Stamp()) {
			newest = r.state
		}
	}
	if _, member := newest.Node(survivors[0].node); !member {
		return nil, fmt.Errorf("the node in %s was removed from its cluster", survivors[0].dir)
	}
	left := 0
	for _, voter := range newest.Voters() {
		if slices.ContainsFunc(survivors, func(r *survivor) bool { return r.node == voter && r.damage == nil }) {
			left++
		}
	}
	if all := len(newest.Voters()); 2*left > all {
		return nil, fmt.Errorf("no recovery is needed: %d of %d voters survive, which is a majority: start them", left, all)
	}
	return newest, nil
}

// bootsOf returns the latest boots of the survivors that can start: those with an intact node log,
// and the first, whose log is rewritten.
func bootsOf(survivors []*survivor) (boots []topology.InSyncReplica) {
	for i, r := range survivors {
		if i == 0 || r.damage == nil {
			boots = append(boots, topology.InSyncReplica{Node: r.node, Boot: r.boot})
		}
	}
	return boots
}

// write makes state the node's configuration, with the node as the only voter. It truncates a
// damaged log to its readable part.
func (r *survivor) write(state *topology.State) (err error) {
	log, err := storage.OpenLog(r.directory, storage.LogOptions{Name: wal.NodeLogName, Salt: wal.NewSalt(), CutDamage: r.damage != nil})
	if err != nil {
		return err
	}
	defer func() {
		if closing := log.Close(); err == nil {
			err = closing
		}
	}()
	for _, record := range core.FoundingLog(r.node, r.boot, state) {
		if _, err := log.Append(record); err != nil {
			return err
		}
	}
	_, err = log.Sync()
	return err
}

func (c *recoverCommand) printPlan(out io.Writer, survivors []*survivor, newest, next *topology.State) {
	fmt.Fprintf(out, "FORCING A NEW CONFIGURATION FOR CLUSTER %s\n\n", newest.Cluster)
	for _, r := range survivors {
		fmt.Fprintf(out, "  %s has version %d of generation %d: node %s\n", r.dir, r.state.Version, r.state.Generation, r.node)
		if r.damage != nil {
			fmt.Fprintf(out, `    That is only the readable part, because %v.
    If the other nodes still have a quorum, start a new node in an empty directory instead, and remove this one with CLUSTER FORGET.
`, r.damage)
		}
	}
	var voters []string
	for _, voter := range newest.Voters() {
		voters = append(voters, voter.String())
	}
	fmt.Fprintf(out, `
  voters before   %s
  voter now       %s
  generation      %d, version %d (before: %d, version %d)

Do this only if a majority of the voters is PERMANENTLY lost. Changes committed after version %[6]d are lost.
If those voters are still running somewhere, the result is a split brain: two clusters with the same ID.
`, strings.Join(voters, " "), survivors[0].node, next.Generation, next.Version, newest.Generation, newest.Version)
}

// printShards describes the shards whose primary is not among the survivors.
func printShards(out io.Writer, survivors []*survivor, newest, next *topology.State) {
	for _, was := range newest.Shards() {
		owned := newest.SlotsOf(was.ID)
		if owned.Empty() || slices.ContainsFunc(survivors, func(r *survivor) bool { return r.node == was.Primary }) {
			continue
		}
		shard, _ := next.Shard(was.ID)
		switch {
		case shard.Primary == was.Primary:
			fmt.Fprintf(out, `
Slots %v have no member among these directories. They stay down until one starts.
If all are lost, give up the keys: CLUSTER DELSLOTSRANGE, then ADDSLOTSRANGE on a surviving primary.
`, owned)
		case slices.Contains(was.InSync, shard.Primary):
			fmt.Fprintf(out, "\nSlots %v: the in-sync replica %s replaces the primary %s.\n", owned, shard.Primary, was.Primary)
		default:
			fmt.Fprintf(out, `
Slots %v: the replica %s replaces the primary %s.
It was NOT IN SYNC, so acknowledged writes may be lost, unless that primary is running when it starts.
`, owned, shard.Primary, was.Primary)
		}
	}
}
