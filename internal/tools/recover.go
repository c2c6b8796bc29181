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

// recoverCommand is `embernode recover`: the way out when the voters who decide on the configuration are lost for good, or what a node keeps is
// damaged.
type recoverCommand struct {
	Dirs []string `arg:"" name:"dir" help:"Directories of nodes that are left, and are stopped. The first one's node becomes the only voter; the newest configuration of all of them is taken."`
	Yes  bool     `name:"yes" help:"Do it. Without this the command only tells what it would do."`
	// Damaged takes what can be read of logs that a node refuses.
	Damaged bool `name:"damaged" help:"Take what is left of directories that are damaged. If that is the keys, nothing else is changed. Nodes whose own state is damaged do not count as voters that are left."`
}

// errUnchanged ends a command that has told what it would do.
var errUnchanged = errors.New("nothing was changed: give --yes to do this")

// remnant is what a directory has of a node.
type remnant struct {
	dir       string
	directory *disk.Directory
	// damage is why a node would not start on it, nil if it would.
	damage error
	node   wire.NodeID
	boot   uint64
	state  *topology.State
	// recovered is what its own log has.
	recovered core.Recovered
}

// lostStarts is more starts than a node can have had of which a damaged log knows nothing: it must not speak under their numbers again.
const lostStarts = 1000

// Recover runs `embernode recover` and returns the exit status.
func Recover(args []string, stdout, stderr io.Writer) int {
	var c recoverCommand
	return runSubcommand("recover", &c, args, stdout, stderr,
		"Let a cluster go on whose voters are lost for good: a majority of them, with their disks. "+
			"What they had decided and none of the given nodes has applied is lost. With --damaged, let a node go on whose directory is damaged.")
}

func (c *recoverCommand) run(out io.Writer) (err error) {
	var remnants []*remnant
	defer func() {
		for _, r := range remnants {
			if closing := r.directory.Close(); err == nil {
				err = closing
			}
		}
	}()
	for _, dir := range c.Dirs {
		r, err := openRemnant(dir, c.Damaged)
		if err != nil {
			return err
		}
		remnants = append(remnants, r)
	}
	if c.Damaged {
		damaged, err := c.recoverKeys(out, remnants)
		if err != nil || damaged && !slices.ContainsFunc(remnants, func(r *remnant) bool { return r.damage != nil }) {
			return err
		}
	}
	newest, err := newestOf(remnants)
	if err != nil {
		return err
	}
	voter := remnants[0]
	next := newest.NextGeneration(voter.node)
	if err := next.Check(); err != nil {
		panic("embernode: the next generation is broken: " + err.Error())
	}
	c.tellPlan(out, remnants, newest, next)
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

// openRemnant reads what a directory has, and changes nothing. A running node has its directory locked.
func openRemnant(dir string, damaged bool) (*remnant, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no node in %s", dir) // which to open it would make
	}
	directory, err := disk.Open(dir)
	if err != nil {
		return nil, err
	}
	r := &remnant{dir: dir, directory: directory}
	if err := r.read(damaged); err != nil {
		_ = directory.Close() // nothing was written
		return nil, err
	}
	return r, nil
}

// read learns from the log what its node would begin with.
func (r *remnant) read(damaged bool) error {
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
		r.boot += lostStarts
	}
	return nil
}

// start starts the node, which then knows what it has applied. It is heard by nobody: its effects are left.
func (r *remnant) start(options core.Options) (*core.Node, error) {
	options.Announce = core.Announce{ClientPort: 1, BusPort: 1}
	options.Random = random.New(rand.Uint64())
	node, err := core.New(options, r.recovered)
	if err == nil {
		node.Step(core.Clock{}, &core.Start{})
	}
	return node, err
}

// newestOf returns the newest configuration of all, if they are those of one cluster that cannot go on by itself.
func newestOf(remnants []*remnant) (*topology.State, error) {
	newest := remnants[0].state
	for _, r := range remnants[1:] {
		if r.state.Cluster != newest.Cluster {
			return nil, fmt.Errorf("%s and %s are of two clusters", remnants[0].dir, r.dir)
		}
		if r.state.Stamp().Newer(newest.Stamp()) {
			newest = r.state
		}
	}
	if _, member := newest.Node(remnants[0].node); !member {
		return nil, fmt.Errorf("the node in %s has been forgotten by its cluster", remnants[0].dir)
	}
	left := 0
	for _, voter := range newest.Voters() {
		if slices.ContainsFunc(remnants, func(r *remnant) bool { return r.node == voter && r.damage == nil }) {
			left++
		}
	}
	if all := len(newest.Voters()); 2*left > all {
		return nil, fmt.Errorf("nothing is lost: %d of %d voters are here, which is a majority: start them", left, all)
	}
	return newest, nil
}

// write makes a configuration the one that the node begins with, as the only voter. Of a damaged log it keeps what is whole.
func (r *remnant) write(state *topology.State) (err error) {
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

func (c *recoverCommand) tellPlan(out io.Writer, remnants []*remnant, newest, next *topology.State) {
	fmt.Fprintf(out, "THE CONFIGURATION OF CLUSTER %s IS BEGUN ANEW\n\n", newest.Cluster)
	for _, r := range remnants {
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
`, strings.Join(voters, " "), remnants[0].node, next.Generation, next.Version, newest.Generation, newest.Version)
}
