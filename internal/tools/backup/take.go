package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/tools/directory"
	"github.com/ember-cluster/ember/internal/tools/progress"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
)

// TakeCommand is `embernode backup-cluster`. It asks each primary for a snapshot of the
// slots that the backup still lacks. A primary includes only those that it serves at that instant
// and names them, so the slot map is merely a hint, and the command repeats until none is missing.
type TakeCommand struct {
	Target          string `arg:"" name:"target" help:"New or empty directory for the backup."`
	remote.Contacts `embed:""`

	Slots   string        `name:"slots" default:"0-16383" placeholder:"RANGES" help:"Only these slots, as in \"0-99 200\". Default: all."`
	Timeout time.Duration `name:"timeout" default:"1m" placeholder:"DURATION" help:"How long to wait for unserved slots. Default: 1m."`
	Partial bool          `name:"partial" help:"After --timeout, leave out the slots that no node serves. The exit status is then 2."`
	Keep    uint          `name:"keep" placeholder:"COUNT" help:"Add the backup to a series in the target, and keep this many."`
	// leftOut are the slots that Partial has left out.
	leftOut slots.Set
}

// partialStatus is the exit status of a backup from which --partial has left out slots.
const partialStatus = 2

// Take runs `embernode backup-cluster` and returns the exit status.
func Take(args []string, stdout, stderr io.Writer) int {
	var c TakeCommand
	status := subcommand.Run("backup-cluster", &c, args, stdout, stderr,
		"Back up the keys and functions of a running cluster over the network. The backup contains every write acknowledged before this "+
			"command started. Slots may migrate and shards may fail over meanwhile.")
	if status == 0 && !c.leftOut.Empty() {
		return partialStatus
	}
	return status
}

// openSlotTimeout is how long a backup waits for a key-by-key migration to end, before it takes
// the slot in two parts.
const openSlotTimeout = 2 * time.Second

// clusterBackup is a backup in progress.
type clusterBackup struct {
	*TakeCommand
	nodes    *remote.Connections
	out      *progress.Output
	manifest manifest
	missing  slots.Set
	// downloads counts the snapshots requested, to name their files.
	downloads int
	// obstacle is the last outage that kept a node from sending a snapshot.
	obstacle error
}

// Run takes the backup.
func (c *TakeCommand) Run(out io.Writer) (err error) {
	wanted, err := parseSlotsFlag(c.Slots)
	if err != nil {
		return err
	}
	if c.Keep > 0 {
		c.Target = nextInSeries(c.Target)
	}
	if err := directory.CheckEmpty(c.Target); err != nil {
		return err
	}
	nodes, err := c.FindCluster()
	if err != nil {
		return err
	}
	defer nodes.Close()
	b := &clusterBackup{TakeCommand: c, nodes: nodes, out: &progress.Output{Out: out}, missing: wanted}
	b.manifest = manifest{Format: manifestFormat, Started: time.Now().UTC()}
	primaries, err := b.nodes.Primaries()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(c.Target, 0o777); err != nil {
		return err
	}
	if err = b.collect(primaries); err == nil {
		b.addPassword()
		b.addShared()
		c.leftOut = b.missing
		b.manifest.Finished, b.manifest.Slots = time.Now().UTC(), wanted.Subtract(c.leftOut).String()
		excludesOutage := slices.ContainsFunc(primaries, func(m *remote.Member) bool {
			return m.Disconnected && !m.Slots.Subtract(wanted).Empty()
		})
		if excludesOutage || !c.leftOut.Empty() {
			b.manifest.Format = partialFormat
		}
		err = cmp.Or(b.manifest.checkCoverage(), b.manifest.write(c.Target))
	}
	if err != nil {
		for i := range b.downloads {
			b.discard(&snapshot{backupFile: backupFile{Name: snapshotName(i + 1)}})
		}
		return err
	}
	fmt.Fprintf(out, "Backed up %v, to %s in %.1f s.\n", &b.manifest, c.Target, time.Since(b.manifest.Started).Seconds())
	if b.manifest.Format == partialFormat {
		lacking := slots.All().Subtract(b.manifest.covered())
		fmt.Fprintf(out, "The backup is PARTIAL: it lacks the slots %s. Keep the last whole backup.\n", lacking)
	}
	if c.Keep > 0 {
		return pruneSeries(out, c.Target, &b.manifest, c.Keep)
	}
	return nil
}

func parseSlotsFlag(text string) (slots.Set, error) {
	set, err := slots.ParseSet(text)
	if err != nil || set.Empty() {
		return set, fmt.Errorf("--slots: %q is not a list of slots and ranges from 0 to %d", text, slots.Count-1)
	}
	return set, nil
}

func snapshotName(number int) string { return fmt.Sprintf("keys-%03d.rdb", number) }

// collect takes snapshots until no slot is missing, or --partial lets it give up on the rest.
func (b *clusterBackup) collect(primaries []*remote.Member) error {
	b.out.Begin("downloading", progress.UnknownTotal, progress.InBytes) // a node streams its snapshot
	defer b.out.End()
	for progress := time.Now(); ; <-time.After(remote.PollInterval) {
		before := b.missing
		err := b.takeWholeSlots(primaries)
		if err == nil && time.Since(progress) > min(openSlotTimeout, b.Timeout/2) {
			err = b.takeOpenSlots(primaries)
		}
		switch {
		case err != nil || b.missing.Empty():
			return err
		case b.missing != before:
			progress, b.obstacle = time.Now(), nil
		case time.Since(progress) <= b.Timeout:
		case b.Partial && len(b.manifest.Files) > 0:
			return nil
		default:
			return b.explainTimeout()
		}
		if newer, err := b.nodes.Primaries(); err == nil { // otherwise another node is asked next
			primaries = newer
		}
	}
}

func (b *clusterBackup) explainTimeout() error {
	cause := cmp.Or(b.obstacle, errors.New("they are unassigned"))
	err := fmt.Errorf("no node has served slots %s for %v: %w", remote.Brief(b.missing), b.Timeout, cause)
	if len(b.manifest.Files) > 0 {
		return fmt.Errorf("%w. --partial backs up the other slots", err)
	}
	return err
}

// takeWholeSlots asks all primaries at once, so that the snapshots are close in time.
func (b *clusterBackup) takeWholeSlots(primaries []*remote.Member) (failure error) {
	var requests []*snapshot
	var running sync.WaitGroup
	for _, m := range primaries {
		if wanted := m.Slots.Intersect(b.missing); !wanted.Empty() {
			s := b.newSnapshot(m)
			requests = append(requests, s)
			running.Go(func() { s.download(&b.Dialer, b.Target, "slots", wanted) })
		}
	}
	running.Wait()
	for _, s := range requests {
		if failure = cmp.Or(failure, b.check(s)); s.err == nil {
			b.add(s)
		}
	}
	return failure
}

// takeOpenSlots takes each missing slot that migrates key by key from its source, and then from its
// target.
func (b *clusterBackup) takeOpenSlots(primaries []*remote.Member) error {
	for _, source := range primaries {
		if !source.Slots.Overlaps(b.missing) {
			continue
		}
		reply, err := b.nodes.Call(source.Address, "CLUSTER", "NODES") // only the source lists them
		if err != nil {
			continue
		}
		for slot, id := range remote.MigratingSlots(string(reply.Str)) {
			if at := slices.IndexFunc(primaries, func(m *remote.Member) bool { return m.ID == id }); at >= 0 && b.missing.Contains(slot) {
				if err := b.takeOpenSlot(slot, source, primaries[at]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (b *clusterBackup) takeOpenSlot(slot slots.Slot, source, target *remote.Member) error {
	var one slots.Set
	one.Add(slot)
	first, second := b.newSnapshot(source), b.newSnapshot(target)
	first.download(&b.Dialer, b.Target, "open-slot", one)
	if err := b.check(first); first.err != nil {
		return err
	}
	second.download(&b.Dialer, b.Target, "open-slot", one)
	err := b.check(second)
	if second.err == nil && first.Part == sourcePart && second.Part == targetPart && first.opened == second.opened {
		b.add(first)
		b.add(second)
	} else { // the migration has ended meanwhile
		b.discard(first)
		b.discard(second)
	}
	return err
}

func (b *clusterBackup) newSnapshot(from *remote.Member) *snapshot {
	b.downloads++
	return &snapshot{backupFile: backupFile{Name: snapshotName(b.downloads), Node: from.Address}, progress: b.out}
}

// check discards a snapshot that has failed. It returns the error unless a retry may succeed.
func (b *clusterBackup) check(s *snapshot) error {
	if s.err == nil {
		if b.manifest.Cluster = cmp.Or(b.manifest.Cluster, s.cluster); sameCluster(s.cluster, b.manifest.Cluster) {
			return nil
		}
		s.err = fmt.Errorf("%s belongs to cluster %s, but other nodes to %s", s.Node, s.cluster, b.manifest.Cluster)
	}
	if b.discard(s); !s.outage {
		return s.err
	}
	b.obstacle = s.err
	return nil
}

func (b *clusterBackup) discard(s *snapshot) {
	_ = os.Remove(filepath.Join(b.Target, s.Name)) // it may not exist, and no manifest lists it
}

func (b *clusterBackup) add(s *snapshot) {
	b.manifest.Files = append(b.manifest.Files, s.backupFile)
	b.missing = b.missing.Subtract(s.slots)
	part := ""
	if s.Part != wholePart {
		part = " (" + s.Part + ")"
	}
	fmt.Fprintf(b.out, "%s: %d keys of slots %s%s from %s\n", s.Name, s.Keys, remote.Brief(s.slots), part, s.Node)
}
