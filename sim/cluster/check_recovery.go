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

// dataLosses are what is known of the nodes' data logs over their lives, by index of the node.
type dataLosses struct {
	// ledgers are those of the latest life that has loaded its data.
	ledgers []*ledger
	// secured is the last record that the node's disk has to keep: by a sync, by showing it when
	// the log was opened, or since only a process has died.
	secured []uint64
	// unseen are the losses that clients cannot see yet. A node that crashes again before they can
	// still has them.
	unseen [][]unseenLoss
	// doubtful are commands that a crash has undone, if the slot stays: it is going to another
	// node, with all that was there, written down or not.
	doubtful []doubtfulDeed
	// unasked are the slots without an owner that somebody was told to assign while it took the
	// node for dead.
	unasked []slots.Set
	// voided are the keys that nodes had of such slots when they were assigned, until the new owner
	// hears of that.
	voided []string
	// unstaged are, by shard, the slots whose move to it has been given up, and that it has not got
	// since: whatever its nodes have or had of them is void.
	unstaged map[topology.ShardID]slots.Set
}

func newDataLosses(nodes int) dataLosses {
	return dataLosses{ledgers: make([]*ledger, nodes), secured: make([]uint64, nodes), unseen: make([][]unseenLoss, nodes), unasked: make([]slots.Set, nodes),
		unstaged: map[topology.ShardID]slots.Set{}}
}

// promised notes that a sync has ended, with all up to a record. The word of a disk that may lie by
// then counts for nothing.
func (c *Cluster) promised(d *driver, record uint64) {
	if !c.hit(d.index) {
		c.data.secured[d.index] = record
	}
}

// outlived notes what the disk must have if only the process of the node's latest life has died:
// all that was written.
func (c *Cluster) outlived(d *driver) {
	if old := c.nodes[d.index]; old != nil && old.data.log != nil && old.data.failure == nil && old.data.powerLosses == d.data.powerLosses {
		c.promised(d, old.data.log.Last())
	}
}

// checkPromised checks that a data log which was opened has all that its disk had promised to keep.
// Of a disk that lies only what came before is sure, of one that rots or is exchanged nothing.
func (c *Cluster) checkPromised(d *driver, last uint64) error {
	if kept := c.data.secured[d.index]; last < kept && !c.ruined(d.index) {
		return fmt.Errorf("record %d of the data log of %s was durable, and the log ends with %d, though no fault that could take it has hit the disk", kept, d.host.Name(), last)
	}
	return nil
}

// refusedData is why a node does not start on its data.
type refusedData struct{ error }

// refuse ends a node that cannot read its data. Only a fault that can have destroyed them excuses
// that.
func (c *Cluster) refuse(d *driver, reason error) {
	if !c.hit(d.index) {
		c.World.Fail(sim.Violation, "refused data", fmt.Sprintf("%s refuses its data, though no fault that could damage them has hit the disk: %v", d.host.Name(), reason))
	}
	c.refusals[d.index] = refusedData{reason}
	d.host.Crash(reason.Error())
}

// loaded checks the data that a node has just loaded: they must be those that it had when the last
// record of its log was written, whichever that is, and it must be one that the disk has promised
// to keep, or a later one. What clients may have seen of later changes is gone by that, which the
// checker of their history is told; what nobody can have seen never was.
func (c *Cluster) loaded(d *driver) {
	last := d.data.persisted
	if err := c.checkPromised(d, last); err != nil {
		c.World.Fail(sim.Violation, "durable data", err.Error())
		return
	}
	c.promised(d, last)
	before := c.data.ledgers[d.index]
	if before == nil {
		before = &ledger{trail: trail{stops: []waypoint{{}}}}
	}
	c.data.ledgers[d.index] = &d.ledger
	d.ledger.before, d.ledger.stops = before, []waypoint{{last, 0}}
	life, kept, base, err := before.match(last, d.ledger.bytes, d.node.Space())
	d.ledger.base = base
	switch {
	case err != nil:
	case life == before && before.wasOff(kept):
		err = c.forget(d, before, d.holds(), d.node.Undecided())
	case life != before || kept < before.committed:
		err = c.forget(d, before, base, slots.Set{})
	default:
		before.committed = kept
	}
	if err != nil {
		c.World.Fail(sim.Violation, "loaded data", fmt.Sprintf("%s starts with record %d of its data log: %v", d.host.Name(), last, err))
		return
	}
	for _, deed := range before.deeds {
		if deed.effects > before.committed {
			c.undone(d, deed)
		}
	}
}

// match finds out how much of its ledgers a node has found again, whose log ends with a record and
// which has had some effects since: of which life, how much of that one, and what that comes to.
// The error says how its data differ.
func (l *ledger) match(last uint64, since []byte, data *keyspace.Space) (life *ledger, kept int, base model.Contents, err error) {
	err = fmt.Errorf("there has never been such a record")
	if life = l.of(last); life == nil {
		return nil, 0, nil, err
	}
	for _, end := range life.found(last) {
		if base, err = life.replay(end.effects); err != nil {
			return nil, 0, nil, err
		}
		fresh := ledger{base: base, bytes: since}
		if err = fresh.check(data); err == nil {
			return life, end.effects, base, nil
		}
	}
	return nil, 0, nil, err
}
