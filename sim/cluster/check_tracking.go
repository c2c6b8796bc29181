package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: with CLIENT TRACKING, a client receives the invalidation of a cached key after the
// replies to commands executed before the change, and before the replies to commands executed after
// it. It receives no invalidation for a key that it does not cache.

// checkCaches checks every caching client against its node's ledger.
func (c *Cluster) checkCaches() error {
	for _, e := range c.history.sideTasks {
		if x, ok := e.sideTask.(*tracking); ok && x.log != nil {
			if err := x.check(c.Config.TrackedKeys > 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// cacheCheck replays a client's events alongside the node's ledger. When a reply arrives, no key
// that the client still caches may have changed before that command. A key leaves the cache by an
// invalidation or, with NOLOOP, by the client's own write.
type cacheCheck struct {
	*tracking
	// smallTable is set if the node's tracking table is small. The node may then invalidate a key
	// because a read evicted it from the table, even a read of that same key.
	smallTable bool
	// cached counts the invalidations that the client may still receive for each key.
	cached    map[string]int
	changed   map[string]bool
	at        int               // offset in the node's ledger
	snapshots []commandSnapshot // of the client's commands whose mutations end after at
}

func (x *tracking) check(smallTable bool) error {
	w := &cacheCheck{tracking: x, smallTable: smallTable, cached: map[string]int{}, changed: map[string]bool{}, snapshots: x.log.snapshots}
	for _, event := range x.events {
		var err error
		if event.ordinal > 0 {
			err = w.answered(event)
		} else {
			err = w.invalidate(event.invalidated)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// answered handles a reply. All earlier changes must have been invalidated.
func (w *cacheCheck) answered(event cacheEvent) error {
	stop, found := w.log.snapshotOf(event.ordinal)
	if !found {
		return fmt.Errorf("%v answered command %d of %s without executing it", w.log.to, event.ordinal, w.log.name)
	}
	if len(w.cached) == 0 { // earlier changes need no invalidation
		w.at = stop.before
	}
	if err := w.walk(stop, stop.before, w.touched); err != nil {
		return err
	}
	for _, key := range w.keys {
		if w.changed[key] {
			return fmt.Errorf("%s caches %q, which changed before its command %d, but %v sent no invalidation",
				clientName(w.client), key, event.ordinal, w.log.to)
		}
	}
	// A read may delete an expired key. That causes an invalidation too, and the read counts as
	// coming after it.
	err := w.walk(stop, stop.after, func(mutation *keyspace.Mutation, _ bool) {
		if !w.noLoop && w.cached[string(mutation.Key)] > 0 {
			w.cached[string(mutation.Key)]++
		}
	})
	for _, key := range event.read {
		w.cached[key] = max(w.cached[key], 1)
	}
	return err
}

// walk visits the mutations up to the offset end, and tells visit which are the client's own.
func (w *cacheCheck) walk(stop commandSnapshot, end int, visit func(mutation *keyspace.Mutation, own bool)) error {
	for w.at < end {
		mutation, size, err := keyspace.DecodeMutation(stop.by.ledger.bytes[w.at:])
		if err != nil {
			return fmt.Errorf("decoding the ledger: %w", err)
		}
		for len(w.snapshots) > 0 && w.snapshots[0].after <= w.at {
			w.snapshots = w.snapshots[1:]
		}
		visit(&mutation, len(w.snapshots) > 0 && w.snapshots[0].before <= w.at)
		w.at += size
	}
	return nil
}

// touched records the cached keys that a mutation changes.
func (w *cacheCheck) touched(mutation *keyspace.Mutation, own bool) {
	switch {
	case mutation.Kind == keyspace.FlushAll || mutation.Kind == keyspace.FlushSlot:
		//unordered: the result is a set
		for key := range w.cached {
			if model.Flushes(mutation, key) {
				w.changed[key] = true
			}
		}
	case own && w.noLoop: // the client neither caches its own write nor gets an invalidation for it
		delete(w.cached, string(mutation.Key))
		delete(w.changed, string(mutation.Key))
	case w.cached[string(mutation.Key)] > 0:
		w.changed[string(mutation.Key)] = true
	}
}

// invalidate removes keys from the cache.
func (w *cacheCheck) invalidate(keys []string) error {
	if keys == nil {
		clear(w.cached)
		clear(w.changed)
	}
	for _, key := range keys {
		if w.cached[key] == 0 {
			if w.smallTable {
				continue
			}
			return fmt.Errorf("%v sent %s an invalidation for %q, which it does not cache", w.log.to, clientName(w.client), key)
		}
		if w.cached[key]--; w.cached[key] == 0 {
			delete(w.cached, key)
		}
		delete(w.changed, key)
	}
	return nil
}
