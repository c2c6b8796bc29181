package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: after a restart, a node's data log contains every synced record, and the node's data
// are exactly what they were when the log's last record was written.

// dataLosses tracks the nodes' data across restarts. The per-node slices are indexed by node.
type dataLosses struct {
	// ledgers has the ledger of the latest boot that finished loading.
	ledgers []*ledger
	// dumps has the last dump that the node has saved, or nil.
	dumps []*dumpFile
	// synced has the last record that the disk must keep: it was synced, found on opening the log,
	// or written before a kill without power loss.
	synced []uint64
	// unasked has the slots without an owner that another node was told to assign while it
	// considered this node failed, so that it could not ask whether this node has keys in them.
	unasked []slots.Set
	// givenUp has those of the slots in which such nodes had keys, until the new owner applies the
	// assignment.
	givenUp slots.Set
	// abandoned is the copy, if any, that a migration without labels has left in unassigned slots.
	abandoned abandonedCopy
}

func newDataLosses(nodes int) dataLosses {
	return dataLosses{
		ledgers: make([]*ledger, nodes), dumps: make([]*dumpFile, nodes), synced: make([]uint64, nodes), unasked: make([]slots.Set, nodes),
	}
}

// recordSynced records that the data log is durable up to record, unless the disk may be lying by
// now.
func (c *Cluster) recordSynced(d *driver, record uint64) {
	if !c.diskDamaged(d.index) {
		c.data.synced[d.index] = record
	}
}

// recordKilled records that the disk must have every written record if the previous boot ended
// without a power loss.
func (c *Cluster) recordKilled(d *driver) {
	old := c.nodes[d.index]
	if old != nil && old.data.log != nil && old.data.failure == nil && old.data.powerLosses == d.data.powerLosses {
		c.recordSynced(d, old.data.log.Last())
	}
}

// checkSynced checks that a newly opened data log has every synced record. A lying disk must keep
// only the records synced before the fault, and a wiped or corrupted one need keep none.
func (c *Cluster) checkSynced(d *driver, last uint64) error {
	if kept := c.data.synced[d.index]; !d.excuses(spec.DurableData) && last < kept {
		return fmt.Errorf("data log record %d of %s was durable, but the log now ends at %d and no disk fault explains the loss",
			kept, d.host.Name(), last)
	}
	return nil
}

// badDataError is the reason why a node refuses to start on its data.
type badDataError struct{ error }

// stopOnBadData stops a node that cannot load its data. That is a violation unless a fault may have
// damaged the disk.
func (c *Cluster) stopOnBadData(d *driver, reason error) {
	if !d.excuses(spec.SyncedData) {
		c.World.Fail(sim.Violation, "refused data", fmt.Sprintf("%s cannot load its data, and no disk fault explains it: %v",
			d.host.Name(), reason))
	}
	c.startErrors[d.index] = badDataError{reason}
	d.host.Crash(reason.Error())
}

// checkLoaded checks the data that a node has just loaded. It records whether they lack writes that
// clients may have seen.
func (c *Cluster) checkLoaded(d *driver) {
	if d.savesDumps() {
		c.checkLoadedDump(d)
		return
	}
	last := d.data.persisted
	if err := c.checkSynced(d, last); err != nil {
		c.World.Fail(sim.Violation, "durable data", err.Error())
		return
	}
	c.recordSynced(d, last)
	before := c.data.ledgers[d.index]
	if before == nil {
		before = &ledger{logTrail: logTrail{checkpoints: []checkpoint{{}}}}
	}
	c.data.ledgers[d.index] = &d.ledger
	d.ledger.before = before
	d.ledger.checkpoints = []checkpoint{{last, 0}}
	boot, kept, base, err := before.match(last, d.ledger.Bytes, d.node.Space(), checkBetweenCommands)
	d.ledger.Base = base
	switch {
	case err != nil:
		c.World.Fail(sim.Violation, "loaded data", fmt.Sprintf("%s restarted with its data log ending at record %d: %v",
			d.host.Name(), last, err))
		return
	case boot != before:
		d.recordLoss(spec.LostDisk)
	case before.wasOff(kept), before.matchesBeforeOff(last, d.ledger.Bytes, d.node.Space()):
		d.recordLoss(spec.LostMemory)
	}
	d.allowLossAlone(kept < before.committed)
}

// checkBetweenCommands returns an error if an offset of a ledger lies within the mutations of one
// command.
func checkBetweenCommands(l *ledger, offset int) error {
	after, _ := slices.BinarySearchFunc(l.commands, offset, func(p commandPart, offset int) int {
		return cmp.Compare(p.offset, offset)
	})
	if after > 0 &&
		slices.ContainsFunc(l.commands[after:], func(p commandPart) bool { return p.at == l.commands[after-1].at }) {
		return fmt.Errorf("it has only a part of the mutations of the command executed at %v", l.commands[after-1].at)
	}
	return nil
}

// match finds the point in the ledgers at which the data log ended with record last. It returns
// that boot's ledger, the offset in it, and the data at that offset. It returns an error unless
// those data and the mutations in since together equal the node's data, and the offset passes
// checks. Several offsets may have the same data.
func (l *ledger) match(last uint64, since []byte, data *keyspace.Space, checks ...func(*ledger, int) error) (boot *ledger, kept int, base model.Contents, err error) {
	err = fmt.Errorf("that record was never written")
	boot = l.of(last)
	if boot == nil {
		return nil, 0, nil, err
	}
	var rejected error
	for _, end := range boot.candidates(last) {
		base, err = boot.replay(end.offset)
		if err != nil {
			return nil, 0, nil, err
		}
		fresh := facts.Ledger{Base: base, Bytes: since}
		err = fresh.Compare(data)
		if err != nil {
			continue
		}
		for _, check := range checks {
			err = cmp.Or(err, check(boot, end.offset))
		}
		if err == nil {
			return boot, end.offset, base, nil
		}
		rejected = err
	}
	return nil, 0, nil, cmp.Or(rejected, err)
}

// matchesBeforeOff reports whether the node's data also equal those from before its log was turned
// off, in a gap that was still open at record last. The order of events is: the log is turned off,
// clients write, a later write such as FLUSHALL makes the data the same as before, and the node
// restarts. The data then look complete, but the node has lost those log entries.
func (l *ledger) matchesBeforeOff(last uint64, since []byte, data *keyspace.Space) bool {
	return slices.ContainsFunc(l.candidates(last), func(end checkpoint) bool {
		if !l.wasOff(end.offset) {
			return false
		}
		base, err := l.replay(end.offset)
		fresh := facts.Ledger{Base: base, Bytes: since}
		return err == nil && fresh.Compare(data) == nil
	})
}
