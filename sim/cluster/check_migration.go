package cluster

import (
	"fmt"
	"hash/fnv"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: after an atomic migration, the target starts with exactly the keys, values and expiry
// times that the source had when it stopped serving the slot.

// handovers holds the contents of migrating slots as of when their source stopped serving them.
type handovers struct {
	// vacated has the slots that the source has stopped serving and the target does not serve yet.
	vacated slots.Set
	left    map[slots.Slot]handover
}

// handover is the contents of one such slot.
type handover struct {
	by   *driver
	at   time.Duration
	keys map[string]keySummary
	// wall is the source's wall clock at that time.
	wall int64
}

// keySummary is what a migration must preserve of a key: the hash of its value, and its expiry time
// in Unix milliseconds.
type keySummary struct {
	value    uint64
	expireAt int64
	// expired is set if the source has since deleted the key as expired by its own clock.
	expired bool
}

// leave records the contents of slots that a node has stopped serving until their owner is
// committed.
func (h *handovers) leave(d *driver, set slots.Set) {
	if set.Empty() {
		return
	}
	if h.left == nil {
		h.left = map[slots.Slot]handover{}
	}
	h.vacated = h.vacated.Union(set)
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		h.left[slot] = handover{by: d, at: d.cluster.World.Now(), keys: summarizeKeys(d.node.Space(), slot), wall: d.node.Wall()}
	}
}

// deletes records that the source has deleted a key in a vacated slot.
func (h *handovers) deletes(d *driver, slot slots.Slot, key []byte) {
	if was := h.left[slot]; was.by == d {
		if kept, there := was.keys[string(key)]; there && model.Expired(kept.expireAt, d.node.Wall()+1) {
			kept.expired = true
			was.keys[string(key)] = kept
		}
	}
}

// flushes records that a client has flushed a key in a vacated slot.
func (h *handovers) flushes(d *driver, slot slots.Slot, key string) {
	if was := h.left[slot]; was.by == d {
		delete(was.keys, key)
	}
}

// restart forgets the vacated slots that a restarted node already owns. It may have lost keys in
// them, and may migrate them on without having served them.
func (h *handovers) restart(d *driver) {
	if h.vacated.Empty() || d.cluster.reference() == nil {
		return
	}
	state := d.cluster.newest()
	if own, _ := state.ShardOf(d.node.ID()); own.Primary == d.node.ID() {
		set := h.vacated.Intersect(state.SlotsOf(own.ID))
		h.vacated = h.vacated.Subtract(set)
		for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
			delete(h.left, slot)
		}
	}
}

// arrive checks the contents of slots that a node starts to serve. A node that has restarted since
// the handover is exempt, because it may have lost unsynced data.
func (h *handovers) arrive(d *driver, set slots.Set) error {
	if !set.Overlaps(h.vacated) {
		return nil
	}
	set = set.Intersect(h.vacated)
	h.vacated = h.vacated.Subtract(set)
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		was := h.left[slot]
		delete(h.left, slot)
		if was.by.index == d.index || d.began > was.at {
			continue
		}
		are := summarizeKeys(d.node.Space(), slot)
		//unordered: each key is tested independently
		// it expired in the step that froze the slot, after the last data were sent
		maps.DeleteFunc(are, func(key string, is keySummary) bool {
			_, known := was.keys[key]
			return !known && model.Expired(is.expireAt, was.wall+1)
		})
		if err := d.compareKeys(was.keys, are); err != nil {
			return fmt.Errorf("slot %d migrated from %s to %s, but %w", slot, was.by.host.Name(), d.host.Name(), err)
		}
	}
	return nil
}

// compareKeys returns an error if the migration changed a key. Expired or evicted keys may be
// missing.
func (d *driver) compareKeys(were, are map[string]keySummary) error {
	for _, key := range slices.Sorted(maps.Keys(were)) {
		was := were[key]
		is, there := are[key]
		switch {
		case !there && !was.expired && !model.Expired(was.expireAt, d.node.Wall()+1) && d.cluster.Config.MaxMemory == 0:
			return fmt.Errorf("key %q was lost", key)
		case there && is.expireAt != was.expireAt:
			return fmt.Errorf("the expiry time of key %q changed from %d to %d", key, was.expireAt, is.expireAt)
		case there && is.value != was.value:
			return fmt.Errorf("the value of key %q changed", key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(are)) {
		if _, known := were[key]; !known {
			return fmt.Errorf("key %q was not on the source", key)
		}
	}
	return nil
}

// summarizeKeys summarizes the keys in a slot. It returns nil if there are none.
func summarizeKeys(space *keyspace.Space, slot slots.Slot) map[string]keySummary {
	if space.Count(slot) == 0 {
		return nil
	}
	keys := make(map[string]keySummary, space.Count(slot))
	for key := range space.Keys(slot, math.MaxInt) {
		value, _ := space.Peek(slot, key)
		keys[string(key)] = keySummary{value: hashOf(value), expireAt: value.ExpireAt()}
	}
	return keys
}

// hashOfText returns the FNV-1a hash of text.
func hashOfText(text []byte) uint64 {
	hash := fnv.New64a()
	hash.Write(text)
	return hash.Sum64()
}

// hashOf returns a hash of a value that does not depend on its encoding.
func hashOf(value keyspace.Value) uint64 {
	var first, second [keyspace.MaxIntegerLength]byte
	switch value.Type() {
	case keyspace.String:
		return hashOfText(value.Bytes(&first))
	case keyspace.Stream:
		return hashOfStream(value.Stream())
	}
	sum, number := uint64(value.Type()), uint64(0)
	for spec := range value.Rows(0) {
		one := hashOfText(spec.Text(&first))
		switch value.Type() {
		case keyspace.List: // order matters only in a list
			number++
			one ^= number
		case keyspace.Hash:
			one ^= hashOfText(spec.ValueText(&second)) << 1
		case keyspace.SortedSet:
			one ^= uint64(spec.Score()) << 1
		}
		sum += one * (one | 1)
	}
	return sum
}

// hashOfStream returns a hash of a stream's entries, groups and metadata.
func hashOfStream(stream keyspace.StreamView) uint64 {
	hash := fnv.New64a()
	fmt.Fprint(hash, stream.StreamState)
	for entry := range stream.Entries(keyspace.StreamID{}, keyspace.MaxStreamID, false) {
		fmt.Fprint(hash, entry.ID)
		for element := range entry.Elements() {
			fmt.Fprintf(hash, "%q", element)
		}
	}
	for group := range stream.Groups(nil) {
		fmt.Fprintf(hash, "%q %v %d", group.Name, group.LastID, group.Read)
		for consumer := range group.Consumers(nil) {
			fmt.Fprintf(hash, "%q %d %d", consumer.Name, consumer.Seen, consumer.Active)
		}
		for pending := range group.Pending(keyspace.StreamID{}) {
			fmt.Fprintf(hash, "%v %q %d %d", pending.ID, pending.Consumer, pending.Delivered, pending.Deliveries)
		}
	}
	return hash.Sum64()
}

// checkStaging checks that a migration's target never finds its digest different from the source's.
// The target would restart the migration and no client would notice, but the digest covers the
// values only of slots as small as the simulator's.
func (c *Cluster) checkStaging(d *driver) error {
	if c.marks.Hits(marks.MigrationDiffers) > 0 {
		return fmt.Errorf("the keys that %s staged for a migration differ from the source's", d.host.Name())
	}
	return nil
}
