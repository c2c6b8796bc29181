package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// Invariant: with CLIENT TRACKING, a client receives the invalidation of a cached key after the
// replies to commands executed before the change, and before the replies to commands executed after
// it. It receives no invalidation for a key that it does not cache.

// checkCaches checks what clients have cached against what the nodes did.
func (c *Cluster) checkCaches() error {
	for _, e := range c.history.errands {
		if x, ok := e.errand.(*tracking); ok && x.log != nil {
			if err := x.check(c.Config.TrackedKeys > 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// cacheCheck goes through what a client saw, beside the effects of the node.
//
// The rule is this. What a client has read it may use from its cache until it is told that it has
// changed, or has changed it itself if that is not told. The node tells it so on the same
// connection, before it answers any command there that it executes after the change, and behind the
// answers to those that it has executed before. So, when an answer arrives, nothing that the client
// still caches may have been changed before the command which is answered; and no key is said to
// have changed that the client does not cache.
type cacheCheck struct {
	*tracking
	// crowded says that the node has room for few keys: it may declare a key changed because a read
	// has pushed it out, and that read may have been of this key too.
	crowded bool
	// cached counts for each key how often the client is to be told that it has changed.
	cached  map[string]int
	changed map[string]bool
	at      int    // of the node's ledger
	notes   []note // of the client's commands whose effects are still to come, or under way
}

func (x *tracking) check(crowded bool) error {
	w := &cacheCheck{tracking: x, crowded: crowded, cached: map[string]int{}, changed: map[string]bool{}, notes: x.log.notes}
	for _, event := range x.events {
		var err error
		if event.ordinal > 0 {
			err = w.answered(event)
		} else {
			err = w.told(event.told)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// answered takes an answer: everything that has changed before it must be known.
func (w *cacheCheck) answered(event cacheEvent) error {
	stop, found := w.log.noteOf(event.ordinal)
	if !found {
		return fmt.Errorf("%v has answered command %d of %s and not executed it", w.log.to, event.ordinal, w.log.name)
	}
	if len(w.cached) == 0 { // of what was before it needs no word
		w.at = stop.effects
	}
	if err := w.walk(stop, stop.effects, w.touched); err != nil {
		return err
	}
	for _, key := range w.keys {
		if w.changed[key] {
			return fmt.Errorf("%s caches %q, which has changed before its command %d, and %v has not said so",
				clientName(w.client), key, event.ordinal, w.log.to)
		}
	}
	// A read may find a key at its end and delete it: the client is told of that too, and has read
	// the key after it.
	err := w.walk(stop, stop.past, func(effect *keyspace.Effect, _ bool) {
		if !w.noLoop && w.cached[string(effect.Key)] > 0 {
			w.cached[string(effect.Key)]++
		}
	})
	for _, key := range event.read {
		w.cached[key] = max(w.cached[key], 1)
	}
	return err
}

// walk goes through the effects up to a place in the ledger, and tells of each whether it is the
// client's own.
func (w *cacheCheck) walk(stop note, end int, visit func(effect *keyspace.Effect, own bool)) error {
	for w.at < end {
		effect, size, err := keyspace.DecodeEffect(stop.by.ledger.bytes[w.at:])
		if err != nil {
			return fmt.Errorf("the ledger does not decode: %w", err)
		}
		for len(w.notes) > 0 && w.notes[0].past <= w.at {
			w.notes = w.notes[1:]
		}
		visit(&effect, len(w.notes) > 0 && w.notes[0].effects <= w.at)
		w.at += size
	}
	return nil
}

// touched notes that keys have changed which the client caches.
func (w *cacheCheck) touched(effect *keyspace.Effect, own bool) {
	switch {
	case effect.Kind == keyspace.FlushAll || effect.Kind == keyspace.FlushSlot:
		//unordered: a set comes of it
		for key := range w.cached {
			if effect.Kind == keyspace.FlushAll || slots.Of([]byte(key)) == effect.Slot {
				w.changed[key] = true
			}
		}
	// what it has written itself it does not cache, nor is it told when that changes
	case own && w.noLoop:
		delete(w.cached, string(effect.Key))
		delete(w.changed, string(effect.Key))
	case w.cached[string(effect.Key)] > 0:
		w.changed[string(effect.Key)] = true
	}
}

// told takes keys out of the cache.
func (w *cacheCheck) told(keys []string) error {
	if keys == nil {
		clear(w.cached)
		clear(w.changed)
	}
	for _, key := range keys {
		if w.cached[key] == 0 {
			if w.crowded {
				continue
			}
			return fmt.Errorf("%v tells %s that %q has changed, which it does not cache", w.log.to, clientName(w.client), key)
		}
		if w.cached[key]--; w.cached[key] == 0 {
			delete(w.cached, key)
		}
		delete(w.changed, key)
	}
	return nil
}
