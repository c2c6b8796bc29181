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

// handovers are what slots held that change hands with all their keys, when their owner ceased to
// serve them. The next one must begin with the same: no key is lost or comes back, and none has
// another value or another end.
type handovers struct {
	// vacated are the slots that nobody serves for that reason.
	vacated slots.Set
	left    map[slots.Slot]handover
}

// handover is what a slot held.
type handover struct {
	by   *driver
	at   time.Duration
	keys map[string]keptKey
	// wall is the time of day that the node went by.
	wall int64
}

// keptKey is what must stay the same of a key: a hash of its value, and when it ends, in Unix
// milliseconds.
type keptKey struct {
	value uint64
	end   int64
	// over says that the slot's former owner has deleted the key since, which had ended by that
	// one's clock.
	over bool
}

// leave notes what a node has of slots that it does not serve any more, until the configuration
// says whose they are.
func (h *handovers) leave(d *driver, set slots.Set) {
	if set.Empty() {
		return
	}
	if h.left == nil {
		h.left = map[slots.Slot]handover{}
	}
	h.vacated = h.vacated.Union(set)
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		h.left[slot] = handover{by: d, at: d.cluster.World.Now(), keys: keptKeys(d.node.Space(), slot), wall: d.node.Wall()}
	}
}

// deletes notes that a node has deleted a key of a slot that is still on its way from it.
func (h *handovers) deletes(d *driver, slot slots.Slot, key []byte) {
	if was := h.left[slot]; was.by == d {
		if kept, there := was.keys[string(key)]; there && model.Expired(kept.end, d.node.Wall()+1) {
			kept.over = true
			was.keys[string(key)] = kept
		}
	}
}

// flushes notes that a client has deleted a key which was waiting at a node for an owner of its
// slot.
func (h *handovers) flushes(d *driver, slot slots.Slot, key string) {
	if was := h.left[slot]; was.by == d {
		delete(was.keys, key)
	}
}

// restart forgets what the slots held that have become a node's before it started again. It may
// have lost keys of them, and may hand them on without having served them.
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

// arrive checks what a node has of slots that it serves from now on. Nothing is known of one that
// has started since: it may have lost what its disk had not promised to keep.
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
		are := keptKeys(d.node.Space(), slot)
		//unordered: each key is judged by itself
		// it has expired in the Step that froze the slot, behind what was sent last
		maps.DeleteFunc(are, func(key string, is keptKey) bool {
			_, known := was.keys[key]
			return !known && model.Expired(is.end, was.wall+1)
		})
		if err := d.compareKeys(was.keys, are); err != nil {
			return fmt.Errorf("slot %d comes from %s to %s, and %w", slot, was.by.host.Name(), d.host.Name(), err)
		}
	}
	return nil
}

// compareKeys returns what has changed on the way. What has ended, or finds no room, may be gone.
func (d *driver) compareKeys(were, are map[string]keptKey) error {
	for _, key := range slices.Sorted(maps.Keys(were)) {
		was := were[key]
		is, there := are[key]
		switch {
		case !there && !was.over && !model.Expired(was.end, d.node.Wall()+1) && d.cluster.Config.MaxMemory == 0:
			return fmt.Errorf("%q is lost", key)
		case there && is.end != was.end:
			return fmt.Errorf("%q, which was to end at %d, ends at %d", key, was.end, is.end)
		case there && is.value != was.value:
			return fmt.Errorf("%q has another value", key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(are)) {
		if _, known := were[key]; !known {
			return fmt.Errorf("%q was not there", key)
		}
	}
	return nil
}

// keptKeys returns the keys of a slot; nil if there are none.
func keptKeys(space *keyspace.Space, slot slots.Slot) map[string]keptKey {
	if space.Count(slot) == 0 {
		return nil
	}
	keys := make(map[string]keptKey, space.Count(slot))
	for key := range space.Keys(slot, math.MaxInt) {
		value, _ := space.Peek(slot, key)
		keys[string(key)] = keptKey{value: hashOf(value), end: value.ExpireAt()}
	}
	return keys
}

// hashOfText returns the hash of a text (FNV-1a).
func hashOfText(text []byte) uint64 {
	hash := fnv.New64a()
	hash.Write(text)
	return hash.Sum64()
}

// hashOf returns a hash of a value, which does not depend on how the node keeps it.
func hashOf(value keyspace.Value) uint64 {
	var first, second [keyspace.MaxIntegerLength]byte
	switch value.Type() {
	case keyspace.String:
		return hashOfText(value.Bytes(&first))
	case keyspace.Stream:
		return hashOfStream(value.Stream())
	}
	sum, number := uint64(value.Type()), uint64(0)
	for row := range value.Rows(0) {
		one := hashOfText(row.Text(&first))
		switch value.Type() {
		case keyspace.List: // of which alone the order matters
			number++
			one ^= number
		case keyspace.Hash:
			one ^= hashOfText(row.ValueText(&second)) << 1
		case keyspace.SortedSet:
			one ^= uint64(row.Score()) << 1
		}
		sum += one * (one | 1)
	}
	return sum
}

// hashOfStream returns a hash of all that a stream has and knows.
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

// checkStaging checks that the target of a move has had what its source has, if it has just
// compared that. The node would begin anew by itself, and no client would notice; but it looks at
// the values of only so many keys as the simulator's slots have.
func (c *Cluster) checkStaging(d *driver) error {
	if c.marks.Hits(marks.MigrationDiffers) > 0 {
		return fmt.Errorf("%s has staged other keys than the source of their slots has", d.host.Name())
	}
	return nil
}
