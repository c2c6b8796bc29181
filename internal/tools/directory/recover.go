package directory

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
	"github.com/ember-cluster/ember/storage"
)

// recoverCommand is `embernode recover`, the last resort after the permanent loss of the raft
// quorum or damage to a node's directory.
type recoverCommand struct {
	Dirs    []string `arg:"" name:"dir" help:"Directories of the surviving nodes, which must be stopped. The first node becomes the only voter, with the newest configuration found in any of them."`
	Yes     bool     `name:"yes" help:"Make the changes. Without this flag, the command only prints its plan."`
	Damaged bool     `name:"damaged" help:"Recover the readable part of damaged logs. If only the data log is damaged, the cluster configuration is not changed. A node with a damaged node log does not count as a surviving voter."`

	Export    bool     `name:"export" help:"Only print what each node, even a running one, knows of the cluster, for --survivors."`
	Survivors []string `name:"survivors" sep:"none" placeholder:"FILE" help:"Output of --export on other hosts; - is the standard input."`
}

// errUnchanged ends a run without --yes.
var errUnchanged = errors.New("nothing was changed: add --yes to proceed")

// errIntact keeps a repair that is run twice, or on the wrong host, from forcing a configuration.
var errIntact = errors.New("nothing is damaged, so nothing was changed. To recover from the loss of most voters, leave out --damaged")

// Recover runs `embernode recover` and returns the exit status.
func Recover(args []string, stdout, stderr io.Writer) int {
	var c recoverCommand
	return subcommand.Run("recover", &c, args, stdout, stderr,
		"Recover a cluster that has permanently lost a majority of its raft voters, including their disks. "+
			"Configuration changes that none of the given nodes has are lost. With --damaged, recover a node whose directory is damaged.")
}

func (c *recoverCommand) Run(out io.Writer) (err error) {
	if c.Export {
		return c.export(out)
	}
	var locked []*disk.Directory
	defer func() {
		for i, directory := range locked {
			err = cmp.Or(err, directory.Close(), returnToOwner(c.Dirs[i]))
		}
	}()
	var local []*nodeDirectory
	for _, dir := range c.Dirs {
		directory, err := lockNode(dir)
		if err != nil {
			return err
		}
		locked = append(locked, directory)
		r, err := readDirectory(dir, directory, storage.ReadLog, c.Damaged)
		if err != nil {
			return err
		}
		local = append(local, r)
	}
	return c.repair(out, local)
}

// lockNode opens a node's directory. It fails if the node is running.
func lockNode(dir string) (*disk.Directory, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no node in %s", dir) // disk.Open would create it
	}
	return disk.Open(dir)
}

// repair prints the plan for the directories, and carries it out if Yes is set.
func (c *recoverCommand) repair(out io.Writer, local []*nodeDirectory) error {
	exported, err := c.readSurvivors(local)
	if err != nil {
		return err
	}
	warnOfOldExports(out, exported)
	if c.Damaged {
		keysDamaged, err := c.recoverKeys(out, local)
		nodeLogDamaged := slices.ContainsFunc(local, func(r *nodeDirectory) bool { return r.Damage != "" })
		switch {
		case err != nil:
			return err
		case nodeLogDamaged || len(c.Survivors) > 0:
		case !keysDamaged:
			return errIntact
		case !c.Yes:
			return errUnchanged
		default:
			return nil
		}
	}
	var survivors []*survivor
	for _, r := range local {
		survivors = append(survivors, &r.survivor)
	}
	plan, err := planRecovery(append(survivors, exported...))
	if err != nil {
		return err
	}
	plan.print(out)
	if !c.Yes {
		return errUnchanged
	}
	voter := local[0]
	if err := voter.write(plan.next); err != nil {
		return wal.ExplainNodeLogError(voter.Source, 0, err)
	}
	fmt.Fprintf(out, `
DONE. %s is now the only voter, in generation %d.

Do not recover any other directory. Start this node first, then the other surviving nodes, which adopt its
configuration. Lost nodes stay in the configuration until you remove them with CLUSTER FORGET, and adopt it
too if they come back. Then check INFO cluster on each primary for orphaned and missing slots (docs/store/recovery.md).
Never start a majority of the old voters where they cannot reach this node.
`, voter.Node, plan.next.Generation)
	return nil
}

// readSurvivors returns the exported survivors, except those whose directories are at hand.
//
// It refuses a new voter that has an export other than the first. The same command on every host
// would otherwise make a cluster of each.
func (c *recoverCommand) readSurvivors(local []*nodeDirectory) (exported []*survivor, err error) {
	for _, path := range c.Survivors {
		more, err := readExportFile(path)
		if err != nil {
			return nil, err
		}
		exported = append(exported, more...)
	}
	if slices.IndexFunc(exported, func(r *survivor) bool { return r.Node == local[0].Node }) > 0 {
		return nil, fmt.Errorf("only one directory may be recovered, and the first export is that of %s. "+
			"Run this command there, or move the export of %s to the front", exported[0].Source, local[0].Source)
	}
	return slices.DeleteFunc(exported, func(r *survivor) bool {
		return slices.ContainsFunc(local, func(own *nodeDirectory) bool { return own.Node == r.Node })
	}), nil
}

// warnOfOldExports names the exports that may be left from an earlier recovery or a drill.
func warnOfOldExports(out io.Writer, exported []*survivor) {
	for _, r := range exported {
		if time.Since(r.Exported) > time.Hour {
			fmt.Fprintf(out, "WARNING: %s is more than an hour old. Export it again, or leave it out if that node is lost.\n\n", r.Source)
		}
	}
}

// recoveryPlan is the way from the survivors' logs to a new generation.
type recoveryPlan struct {
	// survivors begins with the new voter.
	survivors []*survivor
	// committed is the newest configuration that is known to be committed.
	committed *topology.State
	// later are the changes after it in the newest raft log. They may be committed too.
	later []loggedChange
	// newest is the configuration after them, and next is the first of the new generation.
	newest, next *topology.State
}

// planRecovery fails unless the survivors belong to one cluster that has lost its quorum.
func planRecovery(survivors []*survivor) (*recoveryPlan, error) {
	voter := survivors[0]
	p := &recoveryPlan{survivors: survivors, committed: voter.Committed.State}
	for _, r := range survivors[1:] {
		state := r.Committed.State
		if state.Cluster != p.committed.Cluster {
			return nil, fmt.Errorf("%s and %s belong to different clusters", voter.Source, r.Source)
		}
		if state.Stamp().Newer(p.committed.Stamp()) {
			p.committed = state
		}
	}
	p.addLaterChanges()
	if _, member := p.newest.Node(voter.Node); !member {
		return nil, fmt.Errorf("the node in %s was removed from its cluster", voter.Source)
	}
	if voters := p.committed.Voters(); p.majoritySurvives(voters) && p.raftHasQuorum() {
		left := p.surviving(voters)
		return nil, fmt.Errorf("no recovery is needed: %d of %d voters survive, which is a majority: start them", left, len(voters))
	}
	p.next = p.newest.NextGeneration(voter.Node).PromoteSurvivors(p.boots())
	if err := p.next.Check(); err != nil {
		panic("embernode: the next generation is invalid: " + err.Error())
	}
	return p, nil
}

// addLaterChanges sets later and newest. A log that does not lead through the committed
// configuration is too short, or has entries that another leader has replaced.
func (p *recoveryPlan) addLaterChanges() {
	p.newest = p.committed
	best := &raftLog{}
	for _, r := range p.survivors {
		// A log without later changes counts too, because it may have replaced those of another.
		isCurrent := r.Raft.Index > 0 && r.Committed.State.Generation == p.committed.Generation
		if isCurrent && r.Raft.newerThan(best) {
			best = &r.Raft
		}
	}
	if p.later = best.after(p.committed); len(p.later) > 0 {
		p.newest = best.End.State
	}
}

// raftHasQuorum reports whether the survivors can elect a leader. Raft's voters differ from the
// configuration's while the voters are being changed.
func (p *recoveryPlan) raftHasQuorum() bool {
	latest := &raftLog{}
	for _, r := range p.survivors {
		if r.Committed.State.Generation == p.committed.Generation && r.Raft.Commit > latest.Commit {
			latest = &r.Raft
		}
	}
	return p.majoritySurvives(latest.Voters) && (len(latest.Outgoing) == 0 || p.majoritySurvives(latest.Outgoing))
}

// majoritySurvives counts a voter that is restored from a backup only if all voters survive,
// because it does not vote otherwise.
func (p *recoveryPlan) majoritySurvives(voters []wire.NodeID) bool {
	voting := voters
	if p.surviving(voters) < len(voters) {
		voting = slices.DeleteFunc(slices.Clone(voters), func(voter wire.NodeID) bool {
			return slices.ContainsFunc(p.survivors, func(r *survivor) bool { return r.Node == voter && r.isBackup() })
		})
	}
	return 2*p.surviving(voting) > len(voters)
}

// surviving counts the voters that have an intact node log.
func (p *recoveryPlan) surviving(voters []wire.NodeID) (count int) {
	for _, voter := range voters {
		if slices.ContainsFunc(p.survivors, func(r *survivor) bool { return r.Node == voter && r.Damage == "" }) {
			count++
		}
	}
	return count
}

// boots returns the latest boots of the survivors that can start: those with an intact node log,
// and the first, whose log is rewritten.
func (p *recoveryPlan) boots() (boots []topology.InSyncReplica) {
	for i, r := range p.survivors {
		if i == 0 || r.Damage == "" {
			boots = append(boots, topology.InSyncReplica{Node: r.Node, Boot: r.Boot})
		}
	}
	return boots
}

func (p *recoveryPlan) print(out io.Writer) {
	fmt.Fprintf(out, "FORCING A NEW CONFIGURATION FOR CLUSTER %s\n\n", p.newest.Cluster.Public())
	for _, r := range p.survivors {
		state := r.Committed.State
		fmt.Fprintf(out, "  %s has version %d of generation %d: node %s\n", r.Source, state.Version, state.Generation, r.Node)
		if r.Damage != "" {
			fmt.Fprintf(out, `    That is only the readable part, because %v.
    If the other nodes still have a quorum, start a new node in an empty directory instead, and remove this one with CLUSTER FORGET.
`, r.Damage)
		}
	}
	if len(p.later) > 0 {
		fmt.Fprint(out, "\nThe raft log has later changes. They are kept, because they may have been committed:\n\n")
	}
	for _, change := range p.later {
		fmt.Fprintf(out, "  version %d: %s\n", change.Before.Version+1, change.Text)
	}
	var voters []string
	for _, voter := range p.committed.Voters() {
		voters = append(voters, voter.String())
	}
	fmt.Fprintf(out, `
  voters before   %s
  voter now       %s
  generation      %d, version %d (before: %d, version %d)

Do this only if a majority of the voters is PERMANENTLY lost. Changes committed after version %[6]d are lost.
If those voters are still running somewhere, the result is a split brain: two clusters with the same ID.
`, strings.Join(voters, " "), p.survivors[0].Node, p.next.Generation, p.next.Version, p.newest.Generation, p.newest.Version)
	p.printShards(out)
}

// printShards describes the shards whose primary is not among the survivors.
func (p *recoveryPlan) printShards(out io.Writer) {
	for _, was := range p.newest.Shards() {
		owned := p.newest.SlotsOf(was.ID)
		if owned.Empty() || slices.ContainsFunc(p.survivors, func(r *survivor) bool { return r.Node == was.Primary }) {
			continue
		}
		shard, _ := p.next.Shard(was.ID)
		switch {
		case shard.Primary == was.Primary:
			fmt.Fprintf(out, `
Slots %v have no member among these survivors. They stay down until one starts.
If all are lost, wait until they are flagged fail, and restore or give up the keys (docs/store/recovery.md).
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
