package cluster

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// flushingErrand is the first word of an input that has a client say FLUSHALL to the node that serves a key:
//
//	1.5s input client-1 flush {t0}a
//
// For the checker each key that the node had is deleted then.
const flushingErrand = "flush"

func parseFlushing(args []string) (errand, error) {
	if len(args) != 2 {
		return nil, fmt.Errorf("%s takes a key", flushingErrand)
	}
	return &aside{args: []string{"FLUSHALL"}, key: args[1]}, nil
}

// flushing is what a node had when its keys, or those of a slot, were deleted last.
type flushing struct {
	before contents
	at     int // of the ledger
}

// flushed notes the keys that a client has deleted by no name, of which the effect is the latest in the ledger.
func (d *driver) flushed(effect *keyspace.Effect) {
	f := &d.flushing
	if f.before == nil {
		f.before = d.ledger.base.clone()
	}
	if err := f.before.replay(d.ledger.bytes[f.at:d.ledger.latest]); err != nil {
		panic("cluster: " + err.Error())
	}
	f.at = d.ledger.latest
	for _, key := range slices.Sorted(maps.Keys(f.before)) {
		slot := slots.Of([]byte(key))
		mine := effect.Kind == keyspace.FlushAll || effect.Slot == slot
		if mine && d.mayServe(slot) && !d.node.Sends(slot, []byte(key)) && !d.copies(slot, key) { // else another node serves it
			d.did(d.cluster.history.own(d.cluster.World.Now(), []string{"DEL", key}))
			d.cluster.handovers.flushes(d, slot, key)
		}
	}
}

// partner returns the node with which this one shares the keys of a slot that moves key by key, and whether that is the slot's source. It is nil if there is
// none.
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

// copies reports whether a slot comes to the node key by key, and the key is still its source's: whatever the node has of it is a copy.
func (d *driver) copies(slot slots.Slot, key string) bool {
	source, isSource := d.partner(slot)
	return source != nil && isSource && source.has(slot, key)
}

// lostOnItsWay notes a key that goes from the source of its slot, since the target has taken it, if the target's keys were deleted meanwhile.
func (d *driver) lostOnItsWay(slot slots.Slot, key string) {
	if !d.has(slot, key) {
		return // the copy of a collection that comes back begins with a deletion
	}
	if target, isSource := d.partner(slot); target != nil && !isSource && !target.has(slot, key) {
		d.did(d.cluster.history.own(d.cluster.World.Now(), []string{"DEL", key}))
	}
}

// primaryOf returns the latest life of a shard's primary, nil if there is none.
func (c *Cluster) primaryOf(shard topology.ShardID) *driver {
	state := c.reference()
	if state == nil {
		return nil
	}
	owner, _ := state.Shard(shard)
	if index := slices.Index(c.ids, owner.Primary); index >= 0 && c.nodes[index] != nil && c.nodes[index].node != nil {
		return c.nodes[index]
	}
	return nil
}
