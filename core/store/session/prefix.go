package session

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/internal/ordered"
)

// prefix is a key prefix that sessions track with CLIENT TRACKING … BCAST PREFIX.
type prefix struct {
	// sessions are keyed by ID. Invariant: not empty.
	sessions ordered.Map[int64, *Session]
	// changed maps each key that the current command changed to the session that changed it first,
	// or to nil if the node did. It is empty between commands.
	changed ordered.Map[string, *Session]
}

func (r *Registry) addPrefix(s *Session, name string) {
	if ordered.Has(&s.Tracking.prefixes, name) {
		return
	}
	p, ok := ordered.Get(&r.tracking.prefixes, name)
	if !ok {
		p = &prefix{}
		ordered.Put(&r.tracking.prefixes, name, p)
	}
	ordered.Put(&p.sessions, s.ID, s)
	ordered.Put(&s.Tracking.prefixes, name, p)
	r.retain(s, len(name)+entryOverhead)
}

func (r *Registry) dropPrefix(s *Session, name string) {
	p, _ := ordered.Get(&s.Tracking.prefixes, name)
	ordered.Remove(&p.sessions, s.ID)
	ordered.Remove(&s.Tracking.prefixes, name)
	if ordered.Len(&p.sessions) == 0 {
		ordered.Remove(&r.tracking.prefixes, name)
	}
	r.retain(s, -len(name)-entryOverhead)
}

// Prefixes returns the prefixes that the session tracks, sorted.
func (t *Tracking) Prefixes() []string {
	names := ordered.Keys(&t.prefixes)
	slices.Sort(names)
	return names
}

// recordForPrefixes records a changed key under each prefix that it matches.
func (r *Registry) recordForPrefixes(key []byte) {
	for name, p := range ordered.All(&r.tracking.prefixes) {
		if bytes.HasPrefix(key, []byte(name)) && !ordered.Has(&p.changed, string(key)) {
			ordered.Put(&p.changed, string(key), r.current)
			r.tracking.broadcast = true
		}
	}
}

// flushPrefixes sends the recorded invalidations, sorted by prefix and then by key.
func (r *Registry) flushPrefixes() {
	r.tracking.broadcast = false
	names := ordered.Keys(&r.tracking.prefixes)
	slices.Sort(names)
	for _, name := range names {
		p, _ := ordered.Get(&r.tracking.prefixes, name)
		if ordered.Len(&p.changed) == 0 {
			continue
		}
		for _, s := range ordered.All(&p.sessions) {
			if keys := p.keysFor(s); len(keys) > 0 {
				r.sendKeys(s, keys)
			}
		}
		ordered.Clear(&p.changed)
	}
}

// keysFor returns the changed keys to send to s, sorted. It omits those that its user may not read.
func (p *prefix) keysFor(s *Session) []string {
	var keys []string
	for key, by := range ordered.All(&p.changed) {
		suppressed := s.Tracking.NoLoop && by == s
		if !suppressed && (s.User == nil || s.User.MayRead(key)) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (r *Registry) sendKeys(s *Session, keys []string) {
	r.sendInvalidation(s, func(w *resp.Writer) {
		w.Array(len(keys))
		for _, key := range keys {
			w.BulkString(key)
		}
	})
}

// Overlapping finds a prefix in names that overlaps another prefix, which would make the session
// receive an invalidation twice. other is one of the session's existing prefixes if own is set, and
// otherwise a later element of names.
func (t *Tracking) Overlapping(names []string) (name, other string, own, found bool) {
	for i, name := range names {
		for existing := range ordered.All(&t.prefixes) {
			if overlap(name, existing) {
				return name, existing, true, true
			}
		}
		for _, later := range names[i+1:] {
			if overlap(name, later) {
				return name, later, false, true
			}
		}
	}
	return "", "", false, false
}

func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }
