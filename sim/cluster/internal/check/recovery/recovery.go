// Package recovery checks the data that a node finds after a restart, and those in its dumps and
// backups.
package recovery

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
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
	// ledger is that of the latest boot that finished loading, and copied its value when an
	// operator last copied the directory.
	ledger, copied *ledger
	// dump is the last dump that the node has saved, or nil.
	dump *dumpFile
	// synced is the last record that the disk must keep: it was synced, found on opening the log,
	// or written before a kill without power loss.
	synced uint64
}

// replace records that the data log is now the one of an earlier ledger, or empty. The node must
// load exactly what that log holds.
func (d *directory) replace(by *ledger) {
	d.writer = nil
	d.ledger = by
	d.synced = 0
}

// boot checks one boot of a node.
type boot struct {
	*monitor.Monitor
	directory *directory
	ledger    ledger
	// nextDump is the dump that is being saved, and loadedDump the one that this boot has started
	// from.
	nextDump, loadedDump *dumpFile
}

// Watch subscribes the package's checks to a run.
func Watch(cluster *monitor.Cluster) {
	directories := make([]directory, len(cluster.Hosts))
	cluster.Watched.Subscribe(func(m *monitor.Monitor) {
		b := &boot{Monitor: m, directory: &directories[m.Index], ledger: ledger{Ledger: m.Ledger}}
		b.watchTrail()
		b.watchLoading()
		b.watchDumps()
	})
	cluster.Copied.Subscribe(func(index int) { directories[index].copied = directories[index].ledger })
	cluster.Restored.Subscribe(func(r facts.Restore) { directories[r.Node].replace(directories[r.Node].copied) })
	cluster.Retired.Subscribe(func(index int) { directories[index].replace(nil) })
	watchBackups(cluster)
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
		b.ledger.commit(last)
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
	before := b.directory.ledger
	if before == nil {
		before = &ledger{Ledger: &facts.Ledger{}, logTrail: logTrail{checkpoints: []checkpoint{{}}}}
	}
	b.directory.ledger = &b.ledger
	b.ledger.before = before
	b.ledger.checkpoints = []checkpoint{{last, 0}}
	boot, kept, base, err := before.match(last, b.ledger.Bytes, b.Space(), checkBetweenCommands)
	b.ledger.Base = base
	loaded := monitor.LoadedData{Shorter: kept < before.committed}
	switch {
	case err != nil:
		b.Run.Failf("loaded data", "%s restarted with its data log ending at record %d: %v",
			b.Name, last, err)
		return
	case boot != before:
		loaded.Damage = spec.LostDisk
	case before.wasOff(kept), before.matchesBeforeOff(last, b.ledger.Bytes, b.Space()):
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
	if _, _, _, err := b.ledger.match(r.Last, r.Ledger.Bytes, r.Data); err != nil {
		return fmt.Errorf("with its data log ending at record %d: %w", r.Last, err)
	}
	return nil
}
