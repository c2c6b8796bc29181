package migration

import (
	"math"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: no key under the expiry floor goes to another shard, and no key expires while it is
// handed over.

// expiredKeys checks that one boot deletes the keys that it has reported as expired.
type expiredKeys struct {
	*monitor.Monitor
	// floor is the node's expiry floor after its last step.
	floor int64
	// idle has, for each open slot, the floor when the node last had no keys of it in transit.
	idle map[slots.Slot]int64
}

// checkDeleted checks the keys that a node hands over to another shard in this step.
func (b *expiredKeys) checkDeleted() {
	earlier := b.floor
	b.floor = b.Space().Floor()
	if b.floor != 0 && b.Loading() {
		b.floor = 0
	}
	if b.floor == 0 {
		clear(b.idle)
		return
	}
	machine := b.Migration()
	for _, open := range b.State().OpenSlots() {
		if !machine.HeldKeys.Contains(open.Slot) && !b.ReturnsKeys(open.Slot) {
			b.idle[open.Slot] = b.floor
		}
	}
	for i := range b.Sent {
		if keys := &b.Sent[i]; keys.Kind == tap.Keys && keys.Code != tap.Purging && keys.Offset > 0 {
			b.checkSlotDeleted(keys.Slot, min(b.idle[keys.Slot], b.floor))
		}
	}
	if b.Hit(marks.MigrationFrozen) && len(b.State().Migrations()) == 1 {
		frozen := machine.Frozen.Intersect(b.Space().Occupied())
		for slot, ok := frozen.Next(0); ok; slot, ok = frozen.Next(slot + 1) {
			b.checkSlotDeleted(slot, min(earlier, b.floor))
		}
	}
}

func (b *expiredKeys) checkSlotDeleted(slot slots.Slot, floor int64) {
	space := b.Space()
	for key := range space.Keys(slot, math.MaxInt) {
		if value, _ := space.Peek(slot, key); value.AnyExpired(floor) && !b.Writes.Of(slot, string(key)).Arrived {
			b.Failf("expiry floor", "hands over slot %d, whose key %q it has reported as expired but not deleted",
				slot, key)
		}
	}
}

// checkPinned checks that a source lets no key expire that its target may already own. Eviction may
// still take such a key.
func (b *boot) checkPinned(mutation *keyspace.Mutation, at monitor.WriteTime) {
	pinned := at.Expired && !at.Moved && b.MayHaveLeft(mutation.Slot, true)
	if pinned && !b.ExcusesUnder(spec.Expiry, spec.OutOfMemory.If(b.Settings.MaxMemory > 0)) {
		b.Failf("expiry floor", "lets the key %q expire, although its migration can commit at any moment", mutation.Key)
	}
}
