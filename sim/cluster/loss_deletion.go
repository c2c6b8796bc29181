package cluster

import (
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// recordNodeDeletion records a deletion that no command caused. Expiry is part of the checker's
// model, but an eviction must be added to the history.
func (d *driver) recordNodeDeletion(mutation *keyspace.Mutation) {
	if mutation.Kind != keyspace.Delete {
		return
	}
	if d.node.MovesKeys() {
		d.recordLostInMigration(mutation.Slot, string(mutation.Key))
		return
	}
	loss := pendingLoss{slot: mutation.Slot, key: string(mutation.Key), by: d, offset: len(d.ledger.bytes)}
	bounded, undecided := d.cluster.Config.MaxMemory > 0, d.isUndecided(mutation.Slot) || d.isInDoubt(&loss)
	// the node may have forgotten that the slot has migrated
	if bounded && !undecided && !d.node.BootRegistered() {
		given := d.possiblyMigrated()
		undecided = given.Contains(mutation.Slot)
	}
	if bounded && undecided { // if the slot or the key migrates, the other node still has the key
		d.cluster.addPendingLoss(d.index, loss)
		// either node may end up serving the slot
		if open, isOpen := d.node.State().OpenSlotOf(mutation.Slot); isOpen {
			if source := d.cluster.primaryOf(open.Source); source != nil && source != d {
				d.cluster.addPendingLoss(source.index, loss)
			}
		}
	}
	if hidden := d.node.Space().Hidden(); hidden.Contains(mutation.Slot) || d.isCopy(mutation.Slot, string(mutation.Key)) {
		return // only a copy of a key that another node serves
	}
	h := d.cluster.history
	_, isOpen := d.node.State().OpenSlotOf(mutation.Slot)
	given := d.outgoingSlots()
	h.deletions = append(h.deletions, deletion{
		by: d, at: h.instant(d.cluster.World.Now()), offset: d.ledger.latest, wall: d.node.Wall(), shared: isOpen || !given.Empty() || d.node.Replication() != nil,
	})
	if bounded && !undecided {
		d.recordNodeWrite(d.cluster.history.addNodeOperation(d.cluster.World.Now(), []string{"DEL", string(mutation.Key)}))
	}
}

// flushState caches the node's data just before its latest flush.
type flushState struct {
	before model.Contents
	at     int // offset in the ledger
}

// recordFlush adds a deletion to the history for each key that a flush removed. The flush must be
// the ledger's latest mutation.
func (d *driver) recordFlush(mutation *keyspace.Mutation) {
	f := &d.flushing
	if f.before == nil {
		f.before = d.ledger.base.Clone()
	}
	if err := f.before.Replay(d.ledger.bytes[f.at:d.ledger.latest]); err != nil {
		panic("cluster: " + err.Error())
	}
	f.at = d.ledger.latest
	for _, key := range slices.Sorted(maps.Keys(f.before)) {
		slot := slots.Of([]byte(key))
		mine := mutation.Kind == keyspace.FlushAll || mutation.Slot == slot
		// otherwise another node serves the key
		if mine && d.mayServe(slot) && !d.node.Sends(slot, []byte(key)) && !d.isCopy(slot, key) {
			d.recordNodeWrite(d.cluster.history.addNodeOperation(d.cluster.World.Now(), []string{"DEL", key}))
			d.cluster.handovers.flushes(d, slot, key)
		}
	}
}

// partner returns the other node of a slot's key-by-key migration, or nil, and whether that node is
// the source.
func (d *driver) partner(slot slots.Slot) (other *driver, isSource bool) {
	open, isOpen := d.node.State().OpenSlotOf(slot)
	if !isOpen {
		return nil, false
	}
	if own, _ := d.node.State().ShardOf(d.node.ID()); open.Source == own.ID {
		return d.cluster.primaryOf(open.Target), false
	}
	return d.cluster.primaryOf(open.Source), true
}

// has reports whether the node has a key, or a copy of it.
func (d *driver) has(slot slots.Slot, key string) bool {
	_, here := d.node.Space().Peek(slot, []byte(key))
	return here
}

// isCopy reports whether the node is importing the slot and the source still has the key, so that
// the node has at most a copy.
func (d *driver) isCopy(slot slots.Slot, key string) bool {
	source, isSource := d.partner(slot)
	return source != nil && isSource && source.has(slot, key)
}

// recordLostInMigration is called when the source deletes a key that the target has accepted. It
// records a deletion if the target has been flushed in the meantime.
func (d *driver) recordLostInMigration(slot slots.Slot, key string) {
	if !d.has(slot, key) {
		return // the transfer of a returning collection begins with a deletion
	}
	if target, isSource := d.partner(slot); target != nil && !isSource && !target.has(slot, key) {
		d.recordNodeWrite(d.cluster.history.addNodeOperation(d.cluster.World.Now(), []string{"DEL", key}))
	}
}
