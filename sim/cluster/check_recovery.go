package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: after a restart, a node's data log contains every synced record, and the node's data
// are exactly what they were when the log's last record was written.

// dataLosses tracks the nodes' data across restarts. The per-node slices are indexed by node.
type dataLosses struct {
	// ledgers has the ledger of the latest boot that finished loading.
	ledgers []*ledger
	// synced has the last record that the disk must keep: it was synced, found on opening the log,
	// or written before a kill without power loss.
	synced []uint64
	// pending has the losses that clients cannot see yet. They outlast further crashes.
	pending [][]pendingLoss
	// maybeUndone has the writes that a crash has undone unless their slot's migration commits. The
	// target received them whether or not they were logged.
	maybeUndone []undoneWrite
	// unasked has the unowned slots that a node was told to assign while it considered this node
	// failed.
	unasked []slots.Set
	// staleKeys are the keys that failed nodes had in such slots, until the new owner applies the
	// assignment.
	staleKeys []string
	// canceled has, by shard, the slots whose migration to it was canceled and that it has not
	// acquired since. Its keys in those slots are stale.
	canceled map[topology.ShardID]slots.Set
}

func newDataLosses(nodes int) dataLosses {
	return dataLosses{ledgers: make([]*ledger, nodes), synced: make([]uint64, nodes), pending: make([][]pendingLoss, nodes), unasked: make([]slots.Set, nodes),
		canceled: map[topology.ShardID]slots.Set{}}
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
	if old := c.nodes[d.index]; old != nil && old.data.log != nil && old.data.failure == nil && old.data.powerLosses == d.data.powerLosses {
		c.recordSynced(d, old.data.log.Last())
	}
}

// checkSynced checks that a newly opened data log has every synced record. A lying disk must keep
// only the records synced before the fault, and a wiped or corrupted one need keep none.
func (c *Cluster) checkSynced(d *driver, last uint64) error {
	if kept := c.data.synced[d.index]; last < kept && !c.diskDestroyed(d.index) {
		return fmt.Errorf("data log record %d of %s was durable, but the log now ends at %d and no disk fault explains the loss", kept, d.host.Name(), last)
	}
	return nil
}

// badDataError is the reason why a node refuses to start on its data.
type badDataError struct{ error }

// stopOnBadData stops a node that cannot load its data. That is a violation unless a fault may have
// damaged the disk.
func (c *Cluster) stopOnBadData(d *driver, reason error) {
	if !c.diskDamaged(d.index) {
		c.World.Fail(sim.Violation, "refused data", fmt.Sprintf("%s cannot load its data, and no disk fault explains it: %v", d.host.Name(), reason))
	}
	c.startErrors[d.index] = badDataError{reason}
	d.host.Crash(reason.Error())
}

// checkLoaded checks the data that a node has just loaded. It adds visible writes that the restart
// lost to the history as losses, and removes writes that no client can have seen.
func (c *Cluster) checkLoaded(d *driver) {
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
	d.ledger.before, d.ledger.checkpoints = before, []checkpoint{{last, 0}}
	boot, kept, base, err := before.match(last, d.ledger.bytes, d.node.Space())
	d.ledger.base = base
	switch {
	case err != nil:
	case boot == before && before.wasOff(kept):
		err = c.recordLostWrites(d, before, d.currentContents(), d.node.Undecided())
	case boot != before || kept < before.committed:
		err = c.recordLostWrites(d, before, base, slots.Set{})
	default:
		before.committed = kept
	}
	if err != nil {
		c.World.Fail(sim.Violation, "loaded data", fmt.Sprintf("%s restarted with its data log ending at record %d: %v", d.host.Name(), last, err))
		return
	}
	for _, deed := range before.unseen {
		if deed.offset > before.committed {
			c.recordUndone(d, deed)
		}
	}
}

// match finds the point in the ledgers at which the data log ended with record last. It returns
// that boot's ledger, the offset in it, and the data at that offset. It returns an error unless
// those data and the mutations in since together equal the node's data.
func (l *ledger) match(last uint64, since []byte, data *keyspace.Space) (boot *ledger, kept int, base model.Contents, err error) {
	err = fmt.Errorf("that record was never written")
	if boot = l.of(last); boot == nil {
		return nil, 0, nil, err
	}
	for _, end := range boot.candidates(last) {
		if base, err = boot.replay(end.offset); err != nil {
			return nil, 0, nil, err
		}
		fresh := ledger{base: base, bytes: since}
		if err = fresh.check(data); err == nil {
			return boot, end.offset, base, nil
		}
	}
	return nil, 0, nil, err
}
