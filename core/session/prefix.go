package session

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
)

// prefix is a key prefix that sessions track with CLIENT TRACKING … BCAST PREFIX.
type prefix struct {
	// sessions are keyed by ID. Invariant: not empty.
	sessions ordered[int64, *Session]
	// changed maps each key that the current command changed to the session that changed it first,
	// or to nil if the node did. It is empty between commands.
	changed ordered[string, *Session]
}

func (r *Registry) addPrefix(s *Session, name string) {
	if s.Tracking.prefixes.has(name) {
		return
	}
	p, ok := r.tracking.prefixes.get(name)
	if !ok {
		p = &prefix{}
		r.tracking.prefixes.put(name, p)
	}
	p.sessions.put(s.ID, s)
	s.Tracking.prefixes.put(name, p)
	r.retain(s, len(name)+entryOverhead)
}

func (r *Registry) dropPrefix(s *Session, name string) {
	p, _ := s.Tracking.prefixes.get(name)
	p.sessions.remove(s.ID)
	s.Tracking.prefixes.remove(name)
	if p.sessions.len() == 0 {
		r.tracking.prefixes.remove(name)
	}
	r.retain(s, -len(name)-entryOverhead)
}

// Prefixes returns the prefixes that the session tracks, sorted.
func (t *Tracking) Prefixes() []string {
	names := t.prefixes.keys()
	slices.Sort(names)
	return names
}

// recordForPrefixes records a changed key under each prefix that it matches.
func (r *Registry) recordForPrefixes(key []byte) {
	for name, p := range r.tracking.prefixes.all() {
		if bytes.HasPrefix(key, []byte(name)) && !p.changed.has(string(key)) {
			p.changed.put(string(key), r.current)
			r.tracking.broadcast = true
		}
	}
}

// flushPrefixes sends the recorded invalidations, sorted by prefix and then by key.
func (r *Registry) flushPrefixes() {
	r.tracking.broadcast = false
	names := r.tracking.prefixes.keys()
	slices.Sort(names)
	for _, name := range names {
		p, _ := r.tracking.prefixes.get(name)
		if p.changed.len() == 0 {
			continue
		}
		for _, s := range p.sessions.all() {
			if keys := p.keysFor(s); len(keys) > 0 {
				r.sendKeys(s, keys)
			}
		}
		p.changed.clear()
	}
}

// keysFor returns the changed keys to send to s, sorted. It omits those that its user may not read.
func (p *prefix) keysFor(s *Session) []string {
	var keys []string
	for key, by := range p.changed.all() {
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
		for existing := range t.prefixes.all() {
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
