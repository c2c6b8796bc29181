// Package recovery checks the data that a node finds after a restart, and those in its dumps and
// backups.
package recovery

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: after a restart, a node's data log contains every synced record, and the node's data
// are exactly what they were when the log's last record was written.

// directory is what the checks know about a node's files across its boots.
type directory struct {
	// writer is the boot that has used the files last, or nil if they are new or restored.
	writer *facts.Node
	// trail is that of the latest boot that finished loading, and copied its value when an
	// operator last copied the directory.
	trail, copied *trail
	// dump is the last dump that the node has saved, or nil.
	dump *dumpFile
	// synced is the last record that the disk must keep: it was synced, found on opening the log,
	// or written before a kill without power loss.
	synced uint64
}

// replace records that the data log is now the one of an earlier trail, or empty. The node must
// load exactly what that log holds.
func (d *directory) replace(by *trail) {
	d.writer = nil
	d.trail = by
	d.synced = 0
}

// boot checks one boot of a node.
type boot struct {
	*monitor.Monitor
	directory *directory
	trail     trail
	// logged is set while the data log has every mutation outside its open record. It is a
	// replica's only at the end of a step, because a later record says which entries have been
	// applied.
	logged bool
	// nextDump is the dump that is being saved, and loadedDump the one that this boot has started
	// from.
	nextDump, loadedDump *dumpFile
	// changed is the ledger's length after the last mutation that a dump must have.
	changed int
}

// Watch subscribes the package's checks to a run.
func Watch(cluster *monitor.Cluster) {
	directories := make([]directory, len(cluster.Hosts))
	cluster.Watched.Subscribe(func(m *monitor.Monitor) {
		b := &boot{Monitor: m, directory: &directories[m.Index], trail: trail{Ledger: m.Ledger, disk: &m.Disk}}
		b.watchTrail()
		b.watchLoading()
		b.watchDumps()
	})
	cluster.Copied.Subscribe(func(index int) { directories[index].copied = directories[index].trail })
	cluster.Restored.Subscribe(func(r facts.Restore) { directories[r.Node].replace(directories[r.Node].copied) })
	cluster.Retired.Subscribe(func(index int) { directories[index].replace(nil) })
	watchBackups(cluster)
}

// watchTrail keeps the trail of the boot's data log.
func (b *boot) watchTrail() {
	b.StepBegins.Subscribe(b.recordPersisted)
	b.SettingsChange.Subscribe(b.recordSettings)
	b.LogResumes.Call(func() {
		b.trail.truncate(b.Disk.Opened)
		b.logged = false
	})
	b.Applies.Call(b.recordMidStep)
	b.Recorded.Subscribe(b.recordCommand)
	b.StepEnds.Call(b.recordStepEnd)
}

// recordCommand records the command or the entry to which a mutation belongs, if it has one.
func (b *boot) recordCommand(m *facts.Mutation) {
	by := command{at: m.At}
	switch repl := b.Replication(); {
	case b.IsReplica() && !repl.Incomplete():
		by = command{b.Run.Now(), repl.Applied(), b.DataLog().Last()}
	case m.At == 0 || b.MovesKeys() || b.IsReplica():
		return
	}
	b.trail.commands = append(b.trail.commands, commandPart{by, m.From})
}

// recordPersisted records a step's event if it reports records of the data log as written or
// synced.
func (b *boot) recordPersisted(step *facts.Step) {
	e, ok := step.Event.(*core.Persisted)
	if !ok || e.Log != core.DataLog {
		return
	}
	if !e.Written {
		b.recordSynced(e.Position)
	}
	if b.Driver.Fsync() == settings.FsyncAlways && !b.Driver.LogFailed(core.DataLog) {
		b.trail.commit(e.Position)
	}
}

// recordSettings is called before the settings change. The earlier commands of the step may have
// been answered without an fsync.
func (b *boot) recordSettings(changed *settings.Settings) {
	if !b.KeepsData() {
		return
	}
	if !b.Driver.Loads() && b.Driver.Fsync() != settings.FsyncAlways {
		b.trail.committed = b.Ledger.Len()
	}
	if !changed.AppendOnly {
		b.trail.turnOff()
		b.logged = false
	}
}

// recordMidStep adds a checkpoint before a mutation if a record has ended within the step.
func (b *boot) recordMidStep() {
	b.logged = b.logged && !b.IsReplica() && b.LogWorks()
	if !b.logged {
		return
	}
	if position, ok := b.DataLog().Whole(); ok {
		b.trail.add(position, true)
	}
}

func (b *boot) recordStepEnd() {
	if b.Driver.Fsync() == "" || b.Driver.Loads() {
		return
	}
	asked := b.Driver.DataFiles().Asked
	b.logged = b.LogHasData() && !b.Disk.Log.Written.Gap
	b.trail.truncate(asked) // a log that is turned off drops the records of that step
	b.trail.add(asked, b.logged)
	if b.logged {
		b.trail.resume(asked)
	}
	if b.Driver.Fsync() != settings.FsyncAlways { // replies do not wait for the log
		b.trail.committed = b.Ledger.Len()
	}
}

func (b *boot) watchLoading() {
	if b.KeepsData() {
		b.recordKilled(b.directory.writer)
	} else {
		b.recordSynced(0) // the node ignores a log from an earlier boot
	}
	b.directory.writer = b.Node
	b.StepReturns.Subscribe(func(step *facts.Step) {
		if step.EndsLoading() {
			b.checkLoaded()
		}
	})
	b.DataLogRepaired.Subscribe(func(last uint64) {
		b.Violates("durable data", b.checkSynced(last))
		b.recordSynced(last)
		b.trail.commit(last)
	})
	b.Revived.Subscribe(func(r *facts.Revival) {
		if err := b.checkRevived(r); err != nil {
			b.Report("crash points", fmt.Errorf("after %s: %w", r.Crash, err))
		}
	})
}

// recordSynced records that the data log is durable up to record, unless the disk may be lying by
// now.
func (b *boot) recordSynced(record uint64) {
	if !b.DiskDamaged() {
		b.directory.synced = record
	}
}

// recordKilled records that the disk must have every written record if the previous boot ended
// without a power loss.
func (b *boot) recordKilled(old *facts.Node) {
	wasWritten := old != nil && old.Driver.DataFiles().Open && !old.Driver.LogFailed(core.DataLog)
	if wasWritten && old.Driver.DataFiles().PowerLosses == b.Driver.DataFiles().PowerLosses {
		b.recordSynced(old.Driver.LastRecord(core.DataLog))
	}
}

// checkSynced checks that a newly opened data log has every synced record. A lying disk must keep
// only the records synced before the fault, and a wiped or corrupted one need keep none.
func (b *boot) checkSynced(last uint64) error {
	if kept := b.directory.synced; !b.Excuses(spec.DurableData) && last < kept {
		return fmt.Errorf("data log record %d of %s was durable, but the log now ends at %d and no disk fault explains the loss",
			kept, b.Name, last)
	}
	return nil
}

// checkLoaded checks the data that a node has just loaded. It records whether they lack writes that
// clients may have seen.
func (b *boot) checkLoaded() {
	if b.Driver.SavesDumps() {
		b.checkLoadedDump()
		return
	}
	last := b.Driver.DataFiles().Persisted
	if err := b.checkSynced(last); err != nil {
		b.Violates("durable data", err)
		return
	}
	b.recordSynced(last)
	before := b.directory.trail
	if before == nil {
		before = &trail{Ledger: &facts.Ledger{}, disk: &monitor.DiskAccount{}, checkpoints: []checkpoint{{}}}
	}
	b.directory.trail = &b.trail
	b.trail.before = before
	b.trail.checkpoints = []checkpoint{{record: last}}
	from, err := before.match(last, b.Ledger.Bytes, b.Space())
	b.Ledger.Base = from.data
	loaded := monitor.LoadedData{Shorter: from.offset < before.committed}
	switch {
	case err != nil:
		b.Failf("loaded data", "restarted with its data log ending at record %d: %v", last, err)
		return
	case from.trail != before:
		loaded.Damage = spec.LostDisk
	case before.wasOff(last, from.offset):
		loaded.Damage = spec.LostMemory
	}
	b.Loaded.Emit(loaded)
}

// checkRevived checks that, wherever the power fails, the node recovers with its identity, its
// configuration, an unused boot number, and the data as of the last record on disk.
func (b *boot) checkRevived(r *facts.Revival) error {
	switch id, used := b.Run.IDs[b.Index], b.Run.UsedBoots[b.Index]; {
	case r.ID != id:
		return fmt.Errorf("the node recovers with ID %v instead of %v", r.ID, id)
	case r.Boot <= used:
		return fmt.Errorf("the node recovers as boot %d after it already used boot %d", r.Boot, used)
	case r.State.Version <= r.Initial.Version && r.State.String() != r.Initial.String():
		return fmt.Errorf("the node recovers with the configuration\n%v instead of\n%v", r.State, r.Initial)
	case r.Data == nil:
		return nil
	}
	if err := b.checkSynced(r.Last); err != nil {
		return err
	}
	if _, err := b.trail.match(r.Last, r.Ledger.Bytes, r.Data); err != nil {
		return fmt.Errorf("with its data log ending at record %d: %w", r.Last, err)
	}
	return nil
}
