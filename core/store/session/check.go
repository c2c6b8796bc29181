package session

import (
	"fmt"

	"github.com/ember-cluster/ember/core/store/internal/ordered"
)

// Check verifies that both directions of every table agree, and that no table refers to a closed
// session.
func (r *Registry) Check() error {
	for _, check := range []func() error{r.checkSessions, r.checkChannels, r.checkWatches, r.checkTracked, r.checkPrefixes} {
		if err := check(); err != nil {
			return err
		}
	}
	if r.current != nil || r.tracking.pending() {
		return fmt.Errorf("session: a command of session %v has not ended, or its invalidations are unsent", r.current)
	}
	return nil
}

// checkSessions checks the direction from sessions to tables.
func (r *Registry) checkSessions() error {
	retained, last := 0, int64(0)
	for id, s := range ordered.All(&r.sessions) {
		if s.ID != id || id <= last {
			return fmt.Errorf("session: session %d is stored under ID %d, after %d", s.ID, id, last)
		}
		last = id
		retained += s.retained
		if err := r.checkSession(s); err != nil {
			return err
		}
	}
	if retained != r.retained {
		return fmt.Errorf("session: the sessions retain %d bytes, counted %d", retained, r.retained)
	}
	return nil
}

func (r *Registry) checkSession(s *Session) error {
	retained := 0
	for kind := range kinds {
		for _, name := range s.SubscribedNames(kind) {
			retained += len(name) + entryOverhead
			if ch, _ := ordered.Get(&r.channels[kind], name); ch.find(s) == nil {
				return fmt.Errorf("session: %q of kind %d does not list its subscriber %d", name, kind, s.ID)
			}
		}
	}
	for _, table := range s.watched {
		retained += len(table.key) + entryOverhead
		if known, _ := ordered.Get(&r.watches, table.key); known != table || !ordered.Has(&table.watches, s.ID) {
			return fmt.Errorf("session: key %q does not list its watcher %d", table.key, s.ID)
		}
	}
	for name, p := range ordered.All(&s.Tracking.prefixes) {
		retained += len(name) + entryOverhead
		if known, _ := ordered.Get(&r.tracking.prefixes, name); known != p || !ordered.Has(&p.sessions, s.ID) {
			return fmt.Errorf("session: prefix %q does not list session %d", name, s.ID)
		}
	}
	if retained != s.retained {
		return fmt.Errorf("session: session %d retains %d bytes, counted %d", s.ID, retained, s.retained)
	}
	if s.Monitor != ordered.Has(&r.monitors, s.ID) || s.Tracking.On != ordered.Has(&r.tracking.clients, s.ID) {
		return fmt.Errorf("session: session %d disagrees with the monitor or tracking table", s.ID)
	}
	return s.checkTracked()
}

func (s *Session) checkTracked() error {
	for at, key := range s.Tracking.keys {
		if own, ok := key.find(s); !ok || key.readers[own].at != at {
			return fmt.Errorf("session: key %q does not list session %d, which tracks it at %d", key.name, s.ID, at)
		}
	}
	return nil
}

// checkChannels and the functions below check the direction from tables to sessions.
func (r *Registry) checkChannels() error {
	for kind := range kinds {
		surplus := 0
		for name, ch := range ordered.All(&r.channels[kind]) {
			if ch.len() == 0 {
				return fmt.Errorf("session: %q of kind %d has no subscribers", name, kind)
			}
			for s := range ch.subscribers() {
				if r.Find(s.ID) != s {
					return fmt.Errorf("session: session %d is gone, but is subscribed to %q of kind %d", s.ID, name, kind)
				}
				surplus++
			}
		}
		for s := range r.All() {
			surplus -= s.Subscriptions(kind)
		}
		if surplus != 0 {
			return fmt.Errorf("session: the channels of kind %d list %d more subscriptions than the sessions", kind, surplus)
		}
	}
	return nil
}

func (r *Registry) checkWatches() error {
	surplus := 0
	for key, table := range ordered.All(&r.watches) {
		if table.key != key || ordered.Len(&table.watches) == 0 {
			return fmt.Errorf("session: key %q has no watchers", key)
		}
		for id, w := range ordered.All(&table.watches) {
			if r.Find(id) != w.session || w.session.Transaction.Changed {
				return fmt.Errorf("session: session %d does not watch key %q", id, key)
			}
			surplus++
		}
	}
	for s := range r.All() {
		surplus -= len(s.watched)
	}
	if surplus != 0 {
		return fmt.Errorf("session: the keys list %d more watches than the sessions", surplus)
	}
	return nil
}

func (r *Registry) checkTracked() error {
	t := &r.tracking
	items, known := 0, 0
	for name, key := range ordered.All(&t.keys) {
		if key.name != name || len(key.readers) == 0 {
			return fmt.Errorf("session: key %q has no tracking sessions", name)
		}
		items += len(key.readers)
		for _, reader := range key.readers {
			if s := reader.session; r.Find(s.ID) != s || !s.Tracking.On {
				return fmt.Errorf("session: key %q is tracked by session %d, which is gone or does not track", name, s.ID)
			}
		}
	}
	for _, s := range ordered.All(&t.clients) {
		known += len(s.Tracking.keys)
	}
	keys := ordered.Len(&t.keys)
	if items != t.items || items != known || t.MaxKeys > 0 && keys > t.MaxKeys {
		return fmt.Errorf("session: %d tracked items, counted %d, known to sessions %d, %d keys", items, t.items, known, keys)
	}
	return nil
}

func (r *Registry) checkPrefixes() error {
	for name, p := range ordered.All(&r.tracking.prefixes) {
		if ordered.Len(&p.sessions) == 0 || ordered.Len(&p.changed) != 0 {
			return fmt.Errorf("session: prefix %q has %d sessions and %d changes", name, ordered.Len(&p.sessions), ordered.Len(&p.changed))
		}
		for id, s := range ordered.All(&p.sessions) {
			if r.Find(id) != s || !ordered.Has(&s.Tracking.prefixes, name) {
				return fmt.Errorf("session: session %d does not track prefix %q", id, name)
			}
		}
	}
	return nil
}
