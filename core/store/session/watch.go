package session

import (
	"iter"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/internal/ordered"
)

// watchers are the sessions that watch a key.
type watchers struct {
	key string
	// watches are keyed by session ID. Invariant: not empty.
	watches ordered.Map[int64, watch]
}

// watch records that a session watches a key.
type watch struct {
	session *Session
	// present is set if the key existed and had not expired at the time of WATCH. Until
	// Transaction.Changed is set, the key has not been written since.
	present bool
}

// Watch makes s watch a key. present says whether the key exists and has not expired.
func (r *Registry) Watch(s *Session, key string, present bool) {
	if s.Transaction.Changed {
		return // the transaction already fails
	}
	table, ok := ordered.Get(&r.watches, key)
	if !ok {
		table = r.newWatchers()
		table.key = key
		ordered.Add(&r.watches, key, table)
	} else if ordered.Has(&table.watches, s.ID) {
		return
	}
	ordered.Add(&table.watches, s.ID, watch{session: s, present: present})
	s.watched = append(s.watched, table)
	r.retain(s, len(key)+entryOverhead)
}

// allWatches iterates over the keys that the session watches, oldest first.
func (s *Session) allWatches() iter.Seq2[string, watch] {
	return func(yield func(string, watch) bool) {
		for _, table := range s.watched {
			if w, _ := ordered.Get(&table.watches, s.ID); !yield(table.key, w) {
				return
			}
		}
	}
}

// maxSpareWatchers bounds Registry.spareWatchers.
const maxSpareWatchers = 64

// newWatchers returns an empty table. It reuses one if it can, because most watches last for a
// single round trip.
func (r *Registry) newWatchers() *watchers {
	last := len(r.spareWatchers) - 1
	if last < 0 {
		return &watchers{}
	}
	table := r.spareWatchers[last]
	r.spareWatchers = slices.Delete(r.spareWatchers, last, last+1)
	return table
}

// WatchedKeys returns the number of keys that the client watches.
func (s *Session) WatchedKeys() int { return len(s.watched) }

// Unwatch removes all watches of s and clears Transaction.Changed.
func (r *Registry) Unwatch(s *Session) {
	s.Transaction.Changed = false
	r.dropWatches(s)
}

// dropWatches removes s from the watch table.
func (r *Registry) dropWatches(s *Session) {
	for _, table := range s.watched {
		r.retain(s, -len(table.key)-entryOverhead)
		ordered.Remove(&table.watches, s.ID)
		if ordered.Len(&table.watches) == 0 {
			ordered.Remove(&r.watches, table.key)
			table.key = ""
			if len(r.spareWatchers) < maxSpareWatchers {
				r.spareWatchers = append(r.spareWatchers, table)
			}
		}
	}
	s.watched = nil
}

// EndTransaction clears the state of MULTI and WATCH.
func (r *Registry) EndTransaction(s *Session) {
	r.Unwatch(s)
	s.Transaction = Transaction{}
}

// WatchedKeysPresent reports whether the watched keys that existed at WATCH still exist. It catches
// a key that has expired but has not been deleted yet.
func (s *Session) WatchedKeysPresent(present func(key string) bool) bool {
	for key, w := range s.allWatches() {
		if w.present && !present(key) {
			return false
		}
	}
	return true
}

// KeysObserved reports whether any session watches or tracks keys, so that changes must be reported
// to Changed.
func (r *Registry) KeysObserved() bool { return ordered.Len(&r.watches) > 0 || r.tracking.active() }

// Changed reports a change of a key to the registry. deleted is set if the key was deleted.
func (r *Registry) Changed(key []byte, deleted bool) { r.ChangedAs(key, key, deleted) }

// ChangedAs is Changed for a key that is watched under a name that includes its database. Tracking
// goes by the key alone, as in Redis, because an invalidation message has no database.
func (r *Registry) ChangedAs(name, key []byte, deleted bool) {
	if ordered.Len(&r.watches) > 0 {
		r.markWatchers(name, deleted)
	}
	if r.tracking.active() {
		r.invalidate(key)
	}
}

// markWatchers fails the transactions that watch a key. It also drops their watches, which are no
// longer needed, so that further writes to a hot key cost nothing.
func (r *Registry) markWatchers(key []byte, deleted bool) {
	table, ok := ordered.Get(&r.watches, string(key))
	if !ok {
		return
	}
	for _, id := range ordered.Keys(&table.watches) {
		w, _ := ordered.Get(&table.watches, id)
		if deleted && !w.present {
			continue // the key had already expired at WATCH, so nothing has changed
		}
		w.session.Transaction.Changed = true
		r.dropWatches(w.session)
	}
}

// Flushed reports that the keys for which gone is true were deleted. It also invalidates all client
// caches.
func (r *Registry) Flushed(gone func(key string) bool) {
	r.markSessions(func(key string, present bool) bool { return present && gone(key) })
	r.ForgetCaches()
}

// SlotFlushed reports that the keys of a hash slot were deleted, in cluster mode. A session in
// broadcast mode must drop its whole cache, because the registry does not know its keys.
func (r *Registry) SlotFlushed(slot slots.Slot) {
	r.markSessions(func(key string, present bool) bool { return present && slots.Of([]byte(key)) == slot })
	r.ForgetSlot(slot)
	for _, s := range ordered.All(&r.tracking.clients) {
		if s.Tracking.Broadcast {
			r.notifyOfFlush(s)
		}
	}
}

// Disowned reports that the keys for which elsewhere is true will from now on be created on another
// node. This node would not see that, so transactions that rely on their absence must fail.
func (r *Registry) Disowned(elsewhere func(key string) bool) {
	r.markSessions(func(key string, present bool) bool { return !present && elsewhere(key) })
}

// Relinquished reports that another node may from now on change the keys for which elsewhere is
// true. This node might not see that, so every transaction that watches one must fail.
func (r *Registry) Relinquished(elsewhere func(key string) bool) {
	r.markSessions(func(key string, _ bool) bool { return elsewhere(key) })
}

// markSessions fails the transactions that watch a key for which among is true.
func (r *Registry) markSessions(among func(key string, present bool) bool) {
	if ordered.Len(&r.watches) == 0 {
		return
	}
	for _, s := range ordered.All(&r.sessions) {
		if s.Watches(among) {
			s.Transaction.Changed = true
			r.dropWatches(s)
		}
	}
}

// Watches reports whether among is true for any watched key. among receives the key and whether it
// existed at WATCH.
func (s *Session) Watches(among func(key string, present bool) bool) bool {
	for key, w := range s.allWatches() {
		if among(key, w.present) {
			return true
		}
	}
	return false
}
