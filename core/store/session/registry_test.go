package session

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/internal/ordered"
)

// outbox records the pushes to each session.
type outbox map[int64]string

func (o outbox) Lend(message []byte) []byte        { return []byte(string(message)) }
func (o outbox) Push(to *Session, borrowed []byte) { o[to.ID] += string(borrowed) }

func equal(pattern string, name []byte) bool { return strings.HasPrefix(string(name), pattern) }

// machine compares a registry with plain sets.
type machine struct {
	registry *Registry
	pushed   outbox
	sessions []*Session
	lastID   int64
	// listening, watching and caching hold "id kind name", "id key" and "id key".
	listening, watching, caching map[string]bool
}

func (m *machine) open() {
	m.lastID++
	s := &Session{ID: m.lastID, Protocol: 3}
	m.sessions = append(m.sessions, s)
	m.registry.Open(s)
}

func (m *machine) close(s *Session) {
	m.registry.Close(s)
	for i := range m.sessions {
		if m.sessions[i] == s {
			m.sessions = append(m.sessions[:i], m.sessions[i+1:]...)
			break
		}
	}
	for _, set := range []map[string]bool{m.listening, m.watching, m.caching} {
		for entry := range set {
			if strings.HasPrefix(entry, fmt.Sprint(s.ID, " ")) {
				delete(set, entry)
			}
		}
	}
}

func (m *machine) step(rt *rapid.T) {
	if len(m.sessions) == 0 || rapid.IntRange(0, 9).Draw(rt, "open") == 0 {
		m.open()
		return
	}
	s := rapid.SampledFrom(m.sessions).Draw(rt, "session")
	name := rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(rt, "name")
	kind := Kind(rapid.IntRange(0, int(kinds)-1).Draw(rt, "kind"))
	listening, entry := fmt.Sprint(s.ID, " ", kind, " ", name), fmt.Sprint(s.ID, " ", name)
	switch rapid.IntRange(0, 8).Draw(rt, "action") {
	case 0:
		if m.registry.Subscribe(s, kind, name) == m.listening[listening] {
			rt.Fatalf("subscription of %s", listening)
		}
		m.listening[listening] = true
	case 1:
		if m.registry.Unsubscribe(s, kind, name) != m.listening[listening] {
			rt.Fatalf("unsubscription of %s", listening)
		}
		delete(m.listening, listening)
	case 2:
		m.publish(rt, kind, name)
	case 3:
		m.registry.Watch(s, name, true)
		m.watching[entry] = !s.Transaction.Changed
	case 4:
		m.registry.Unwatch(s)
		for key := range m.watching {
			if strings.HasPrefix(key, fmt.Sprint(s.ID, " ")) {
				delete(m.watching, key)
			}
		}
	case 5:
		m.registry.StartTracking(s, Tracking{}, nil)
	case 6:
		if s.Tracking.On {
			m.registry.Remember(s, []byte(name))
			m.caching[entry] = true
		}
	case 7:
		m.change(rt, name)
	case 8:
		m.close(s)
	}
}

func (m *machine) publish(rt *rapid.T, kind Kind, name string) {
	want := 0
	for _, s := range m.sessions {
		for _, k := range []Kind{Channel, Pattern, ShardChannel} {
			if m.listening[fmt.Sprint(s.ID, " ", k, " ", name)] && (k == ShardChannel) == (kind == ShardChannel) {
				want++
			}
		}
	}
	var delivered int
	if kind == ShardChannel {
		delivered = m.registry.PublishShard([]byte(name), []byte("x"))
	} else {
		delivered = m.registry.Publish([]byte(name), []byte("x"), equal)
	}
	if delivered != want {
		rt.Fatalf("%d deliveries, want %d", delivered, want)
	}
}

// change writes a key. Its watchers must be marked, and its trackers notified.
func (m *machine) change(rt *rapid.T, name string) {
	clear(m.pushed)
	m.registry.Changed([]byte(name), false)
	for _, s := range m.sessions {
		entry := fmt.Sprint(s.ID, " ", name)
		if m.watching[entry] && !s.Transaction.Changed {
			rt.Fatalf("session %d was not marked for %q", s.ID, name)
		}
		if delivered := strings.Contains(m.pushed[s.ID], "$1\r\n"+name); delivered != m.caching[entry] {
			rt.Fatalf("session %d received %q for %q", s.ID, m.pushed[s.ID], name)
		}
		delete(m.caching, entry)
		if s.Transaction.Changed {
			for key := range m.watching {
				if strings.HasPrefix(key, fmt.Sprint(s.ID, " ")) {
					delete(m.watching, key)
				}
			}
		}
	}
}

func TestRegistryAgreesWithSets(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		pushed := outbox{}
		m := &machine{
			registry: NewRegistry(pushed), pushed: pushed,
			listening: map[string]bool{}, watching: map[string]bool{}, caching: map[string]bool{},
		}
		for range rapid.IntRange(1, 200).Draw(rt, "steps") {
			m.step(rt)
			if err := m.registry.Check(); err != nil {
				rt.Fatal(err)
			}
			if listening := m.registry.retained; (listening == 0) != (len(m.listening)+m.watched() == 0) {
				rt.Fatalf("%d bytes are retained for %d subscriptions and %d watches", listening, len(m.listening), m.watched())
			}
		}
		for len(m.sessions) > 0 {
			m.close(m.sessions[0])
		}
		clients, keys, items, prefixes := m.registry.TrackingCounts()
		if m.registry.Retained()+clients+keys+items+prefixes != 0 {
			rt.Fatal("closed sessions left entries behind")
		}
	})
}

func (m *machine) watched() (count int) {
	for _, watching := range m.watching {
		if watching {
			count++
		}
	}
	return count
}

// Check finds every entry that only one direction of a table has.
func TestCheckFindsOneSidedEntries(t *testing.T) {
	for name, corrupt := range map[string]func(*Registry, *Session){
		"subscription missing in the session": func(r *Registry, s *Session) { s.subscriptions[Channel] = subscriptionList{} },
		"subscriber missing in the channel": func(r *Registry, s *Session) {
			ch, _ := ordered.Get(&r.channels[Channel], "a")
			ch.first.session = nil
		},
		"watch missing in the session":    func(r *Registry, s *Session) { s.watched = nil },
		"a watched key without a watcher": func(r *Registry, s *Session) { ordered.Remove(&r.watches, "k") },
		"a marked watcher":                func(r *Registry, s *Session) { s.Transaction.Changed = true },
		"a tracked key at another index":  func(r *Registry, s *Session) { s.Tracking.keys[0].readers[0].at++ },
		"a tracking that is not listed":   func(r *Registry, s *Session) { ordered.Remove(&r.tracking.clients, s.ID) },
		"prefix missing in the registry":  func(r *Registry, s *Session) { ordered.Remove(&r.tracking.prefixes, "p") },
		"a session that is gone":          func(r *Registry, s *Session) { ordered.Remove(&r.sessions, s.ID) },
		"a count that is wrong":           func(r *Registry, s *Session) { r.retained++ },
		"a monitor that is not listed":    func(r *Registry, s *Session) { s.Monitor = true },
		"a command that has not ended":    func(r *Registry, s *Session) { r.Begin(s) },
	} {
		r := NewRegistry(outbox{})
		s := &Session{ID: 1, Protocol: 3}
		r.Open(s)
		r.Subscribe(s, Channel, "a")
		r.Watch(s, "k", true)
		r.StartTracking(s, Tracking{}, []string{"p"})
		r.Remember(s, []byte("key"))
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
		corrupt(r, s)
		if r.Check() == nil {
			t.Errorf("%s: not found", name)
		}
	}
}

// Reading and writing a key repeatedly does not grow the session's key list.
func TestRemovedKeysAreReleased(t *testing.T) {
	r := NewRegistry(outbox{})
	s := &Session{ID: 1, Protocol: 3}
	r.Open(s)
	r.StartTracking(s, Tracking{}, nil)
	for range 1000 {
		r.Remember(s, []byte("key"))
		r.Changed([]byte("key"), false)
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
}
