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
	Dirs    []string `arg:"" name:"dir" help:"Directories of nodes that are left, and are stopped. The first one's node becomes the only voter; the newest configuration of all of them is taken."`
	Yes     bool     `name:"yes" help:"Do it. Without this the command only tells what it would do."`
	Damaged bool     `name:"damaged" help:"Take what is left of directories that are damaged. If that is the keys, nothing else is changed. Nodes whose own state is damaged do not count as voters that are left."`
}

// errUnchanged ends a run without --yes.
var errUnchanged = errors.New("nothing was changed: give --yes to do this")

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

// bootSkip is added to a boot number that may be out of date, because a node must never reuse one.
// It is assumed to exceed the number of unrecorded boots.
const bootSkip = 1000

// Recover runs `embernode recover` and returns the exit status.
func Recover(args []string, stdout, stderr io.Writer) int {
	var c recoverCommand
	return runSubcommand("recover", &c, args, stdout, stderr,
		"Let a cluster go on whose voters are lost for good: a majority of them, with their disks. "+
			"What they had decided and none of the given nodes has applied is lost. With --damaged, let a node go on whose directory is damaged.")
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
	next := newest.NextGeneration(voter.node)
	if err := next.Check(); err != nil {
		panic("embernode: the next generation is broken: " + err.Error())
	}
	c.printPlan(out, survivors, newest, next)
	if !c.Yes {
		return errUnchanged
	}
	if err := voter.write(next); err != nil {
		return wal.ExplainNodeLogError(voter.dir, 0, err)
	}
	fmt.Fprintf(out, `
DONE. %s decides alone now, in generation %d.

Start it, and then the others that are left: they follow it. Nodes that are lost stay in the configuration until they are
forgotten (CLUSTER FORGET). If they come back they follow too; but never start a majority of the earlier voters apart from this node.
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
		r.boot += bootSkip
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
			return nil, fmt.Errorf("%s and %s are of two clusters", survivors[0].dir, r.dir)
		}
		if r.state.Stamp().Newer(newest.Stamp()) {
			newest = r.state
		}
	}
	if _, member := newest.Node(survivors[0].node); !member {
		return nil, fmt.Errorf("the node in %s has been forgotten by its cluster", survivors[0].dir)
	}
	left := 0
	for _, voter := range newest.Voters() {
		if slices.ContainsFunc(survivors, func(r *survivor) bool { return r.node == voter && r.damage == nil }) {
			left++
		}
	}
	if all := len(newest.Voters()); 2*left > all {
		return nil, fmt.Errorf("nothing is lost: %d of %d voters are here, which is a majority: start them", left, all)
	}
	return newest, nil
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
	fmt.Fprintf(out, "THE CONFIGURATION OF CLUSTER %s IS BEGUN ANEW\n\n", newest.Cluster)
	for _, r := range survivors {
		fmt.Fprintf(out, "  %s has version %d of generation %d: node %s\n", r.dir, r.state.Version, r.state.Generation, r.node)
		if r.damage != nil {
			fmt.Fprintf(out, `    That is what is left, for %v.
    If the other nodes can decide without this one, start a new node in an empty directory instead, and have them forget this one.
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

Only do this if a majority of the voters is lost FOR GOOD. What they had decided beyond version %[6]d is lost; and if they
live on somewhere, there are two clusters that both believe to be this one.
`, strings.Join(voters, " "), survivors[0].node, next.Generation, next.Version, newest.Generation, newest.Version)
}
