package cluster

import (
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// ownEffect notes what a node does to its data without a client, where that may be more than to
// delete what has come to its end.
func (d *driver) ownEffect(effect *keyspace.Effect) {
	if effect.Kind != keyspace.Delete {
		return
	}
	if d.node.MovesKeys() {
		d.lostOnItsWay(effect.Slot, string(effect.Key))
		return
	}
	loss := unseenLoss{slot: effect.Slot, key: string(effect.Key), by: d, effects: len(d.ledger.bytes)}
	bounded, undecided := d.cluster.Config.MaxMemory > 0, d.isUndecided(effect.Slot) || d.isInDoubt(&loss)
	// the node may have forgotten that the slot has left
	if bounded && !undecided && !d.node.Recalled() {
		given := d.mayHaveGiven()
		undecided = given.Contains(effect.Slot)
	}
	if bounded && undecided { // if the slot or the key goes to another node, that has the key
		d.cluster.lose(d.index, loss)
		// either may come to serve the slot
		if mark, marked := d.node.State().MarkOf(effect.Slot); marked {
			if source := d.cluster.primaryOf(mark.Source); source != nil && source != d {
				d.cluster.lose(source.index, loss)
			}
		}
	}
	if hidden := d.node.Space().Hidden(); hidden.Contains(effect.Slot) || d.copies(effect.Slot, string(effect.Key)) {
		return // the copy of a key that another node serves
	}
	h := d.cluster.history
	_, onItsWay := d.node.State().MarkOf(effect.Slot)
	given := d.gives()
	h.deletions = append(h.deletions, deletion{
		by: d, at: h.instant(d.cluster.World.Now()), effect: d.ledger.latest, wall: d.node.Wall(), shared: onItsWay || !given.Empty() || d.node.Replication() != nil,
	})
	if bounded && !undecided {
		d.did(d.cluster.history.own(d.cluster.World.Now(), []string{"DEL", string(effect.Key)}))
	}
}

// flushing is what a node had when its keys, or those of a slot, were deleted last.
type flushing struct {
	before model.Contents
	at     int // of the ledger
}

// flushed notes the keys that a client has deleted by no name, of which the effect is the latest in
// the ledger.
func (d *driver) flushed(effect *keyspace.Effect) {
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
		mine := effect.Kind == keyspace.FlushAll || effect.Slot == slot
		// else another node serves it
		if mine && d.mayServe(slot) && !d.node.Sends(slot, []byte(key)) && !d.copies(slot, key) {
			d.did(d.cluster.history.own(d.cluster.World.Now(), []string{"DEL", key}))
			d.cluster.handovers.flushes(d, slot, key)
		}
	}
}

// partner returns the node with which this one shares the keys of a slot that moves key by key, and
// whether that is the slot's source. It is nil if there is none.
func (d *driver) partner(slot slots.Slot) (other *driver, isSource bool) {
	mark, marked := d.node.State().MarkOf(slot)
	if !marked {
		return nil, false
	}
	if own, _ := d.node.State().ShardOf(d.node.ID()); mark.Source == own.ID {
		return d.cluster.primaryOf(mark.Target), false
	}
	return d.cluster.primaryOf(mark.Source), true
}

// has reports whether the node has a key, or a copy of it.
func (d *driver) has(slot slots.Slot, key string) bool {
	_, here := d.node.Space().Peek(slot, []byte(key))
	return here
}

// copies reports whether a slot comes to the node key by key, and the key is still its source's:
// whatever the node has of it is a copy.
func (d *driver) copies(slot slots.Slot, key string) bool {
	source, isSource := d.partner(slot)
	return source != nil && isSource && source.has(slot, key)
}

// lostOnItsWay notes a key that goes from the source of its slot, since the target has taken it, if
// the target's keys were deleted meanwhile.
func (d *driver) lostOnItsWay(slot slots.Slot, key string) {
	if !d.has(slot, key) {
		return // the copy of a collection that comes back begins with a deletion
	}
	if target, isSource := d.partner(slot); target != nil && !isSource && !target.has(slot, key) {
		d.did(d.cluster.history.own(d.cluster.World.Now(), []string{"DEL", key}))
	}
}
