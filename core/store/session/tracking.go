package session

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/internal/ordered"
)

// Tracking is a session's CLIENT TRACKING state, which makes it receive invalidations for the keys
// that it caches.
type Tracking struct {
	// On enables tracking: of the keys that the session reads or, with Broadcast, of all keys with
	// certain prefixes.
	On, Broadcast bool
	// OptIn tracks only reads that directly follow CLIENT CACHING YES. OptOut tracks all reads
	// except those that directly follow CLIENT CACHING NO.
	OptIn, OptOut bool
	// NoLoop suppresses invalidations for the session's own writes.
	NoLoop bool
	// Redirect is the ID of the session that receives the invalidations instead, or 0.
	Redirect int64
	// BrokenRedirect is set once an invalidation was due after that session had closed.
	BrokenRedirect bool
	// Caching is set by CLIENT CACHING for the next command or transaction. The node clears it.
	Caching bool

	// prefixes are the tracked prefixes in Broadcast mode.
	prefixes ordered.Map[string, *prefix]
	// keys are the keys of the table that the session has read, in no particular order.
	keys []*trackedKey
}

// trackingTable records which sessions cache which keys.
type trackingTable struct {
	// MaxKeys limits the number of keys (tracking-table-max-keys); 0 means no limit. Above it, the
	// oldest key is invalidated.
	MaxKeys  int
	clients  ordered.Map[int64, *Session]
	keys     ordered.Map[string, *trackedKey]
	items    int // the number of (key, session) pairs
	prefixes ordered.Map[string, *prefix]
	// bySlot has the first key of each hash slot. It is nil until ForgetSlot needs it, so that
	// reads pay for it only where slots move.
	bySlot *[slots.Count]*trackedKey
	// deferred holds invalidations for the current session, which must follow its reply.
	deferred []invalidation
	// broadcast is set if any prefix has unsent invalidations.
	broadcast bool
}

// DefaultTrackedKeys is Redis's default of tracking-table-max-keys.
const DefaultTrackedKeys = 1_000_000

// trackedKey is a key that at least one session caches.
type trackedKey struct {
	name string
	// readers are sorted by ID. Invariant: not empty while the key is in the table.
	readers []reader
	// room saves the allocation of readers while there is only one.
	room [1]reader
	// next is the next key of the same hash slot, and link is the pointer that leads to this key.
	next *trackedKey
	link **trackedKey
}

// reader is a session that caches a key. at is the key's index in its Tracking.keys.
type reader struct {
	session *Session
	at      int
}

// invalidation is an invalidation of one key, or of all keys.
type invalidation struct {
	key string
	all bool
}

func (t *trackingTable) active() bool { return ordered.Len(&t.clients) > 0 }

func (t *trackingTable) pending() bool { return len(t.deferred) > 0 || t.broadcast }

func (t *trackingTable) add(key *trackedKey) {
	ordered.Add(&t.keys, key.name, key)
	if t.bySlot != nil {
		t.linkToSlot(key)
	}
}

func (t *trackingTable) linkToSlot(key *trackedKey) {
	key.link = &t.bySlot[slots.Of([]byte(key.name))]
	key.next = *key.link
	if key.next != nil {
		key.next.link = &key.next
	}
	*key.link = key
}

func (t *trackingTable) remove(key *trackedKey) {
	ordered.Remove(&t.keys, key.name)
	if t.bySlot == nil {
		return
	}
	*key.link = key.next
	if key.next != nil {
		key.next.link = key.link
	}
}

// TrackingCounts returns the numbers of tracking sessions, tracked keys, (key, session) pairs and
// tracked prefixes.
func (r *Registry) TrackingCounts() (clients, keys, items, prefixes int) {
	t := &r.tracking
	return ordered.Len(&t.clients), ordered.Len(&t.keys), t.items, ordered.Len(&t.prefixes)
}

// SetMaxTrackedKeys limits the number of keys in the tracking table.
func (r *Registry) SetMaxTrackedKeys(keys int) {
	r.tracking.MaxKeys = keys
	r.trimTracked()
}

// StartTracking enables or reconfigures tracking. It uses only those fields of settings that are
// options of CLIENT TRACKING.
func (r *Registry) StartTracking(s *Session, settings Tracking, prefixes []string) {
	if s.closed {
		return
	}
	t := &s.Tracking
	ordered.Put(&r.tracking.clients, s.ID, s)
	t.On = true
	t.Broadcast, t.OptIn, t.OptOut, t.NoLoop = settings.Broadcast, settings.OptIn, settings.OptOut, settings.NoLoop
	t.Redirect, t.BrokenRedirect = settings.Redirect, false
	for _, name := range prefixes {
		r.addPrefix(s, name)
	}
}

// StopTracking disables tracking and removes the session from the table.
func (r *Registry) StopTracking(s *Session) {
	if !s.Tracking.On {
		return
	}
	for _, key := range s.Tracking.keys {
		r.dropTracked(key, s)
	}
	for _, name := range ordered.Keys(&s.Tracking.prefixes) {
		r.dropPrefix(s, name)
	}
	ordered.Remove(&r.tracking.clients, s.ID)
	s.Tracking = Tracking{}
}

// Remember records that s has read a key and must be notified of its next change.
func (r *Registry) Remember(s *Session, name []byte) {
	key, ok := ordered.Get(&r.tracking.keys, string(name))
	if !ok {
		key = &trackedKey{name: string(name)}
		key.readers = key.room[:0]
		r.tracking.add(key)
	}
	at, found := key.find(s)
	if found {
		return
	}
	key.readers = slices.Insert(key.readers, at, reader{session: s, at: len(s.Tracking.keys)})
	if cap(key.readers) > len(key.room) {
		key.room[0] = reader{} // it would outlive its session
	}
	r.tracking.items++
	s.Tracking.keys = append(s.Tracking.keys, key)
	r.trimTracked()
}

// Remembers reports whether the current command's reads are tracked, given the options and CLIENT
// CACHING.
func (t *Tracking) Remembers() bool {
	return t.On && !t.Broadcast && !(t.OptIn && !t.Caching) && !(t.OptOut && t.Caching)
}

func (k *trackedKey) find(s *Session) (at int, found bool) {
	return slices.BinarySearchFunc(k.readers, s.ID, func(r reader, id int64) int { return cmp.Compare(r.session.ID, id) })
}

// dropTracked removes one session from a key. The caller must drop the session's keys.
func (r *Registry) dropTracked(key *trackedKey, s *Session) {
	at, _ := key.find(s)
	key.readers = slices.Delete(key.readers, at, at+1)
	r.tracking.items--
	if len(key.readers) == 0 {
		r.tracking.remove(key)
	}
}

// removeTracked removes a key from the table and returns its readers.
func (r *Registry) removeTracked(key *trackedKey) []reader {
	r.tracking.remove(key)
	r.tracking.items -= len(key.readers)
	for _, reader := range key.readers {
		reader.session.forgetKey(reader.at)
	}
	return key.readers
}

// forgetKey removes an element of Tracking.keys by moving the last one to its place.
func (s *Session) forgetKey(at int) {
	keys := s.Tracking.keys
	last := len(keys) - 1
	own, _ := keys[last].find(s)
	keys[last].readers[own].at = at
	keys[at] = keys[last]
	keys[last] = nil
	s.Tracking.keys = keys[:last]
}

// trimTracked invalidates the oldest keys until the table is within its limit.
func (r *Registry) trimTracked() {
	t := &r.tracking
	for t.MaxKeys > 0 && ordered.Len(&t.keys) > t.MaxKeys {
		_, key, _ := ordered.Oldest(&t.keys)
		r.evict(key)
	}
}

// evict invalidates a key that has not changed, so NOLOOP spares no reader.
func (r *Registry) evict(key *trackedKey) {
	r.notifyTracking(r.removeTracked(key), key.name, nil)
}

// invalidate notifies the sessions that cache a key.
func (r *Registry) invalidate(name []byte) {
	r.recordForPrefixes(name)
	if key, ok := ordered.Get(&r.tracking.keys, string(name)); ok {
		r.notifyTracking(r.removeTracked(key), key.name, r.current)
	}
}

// notifyTracking sends an invalidation to readers. The current session gets it after its reply. by
// is the session that changed the key.
func (r *Registry) notifyTracking(readers []reader, name string, by *Session) {
	for _, reader := range readers {
		switch s := reader.session; {
		case s.Tracking.NoLoop && s == by:
		case s == r.current:
			r.tracking.deferred = append(r.tracking.deferred, invalidation{key: name})
		default:
			r.sendKey(s, name)
		}
	}
}

// CachesKeys reports whether any key that a session has read is tracked.
func (r *Registry) CachesKeys() bool { return ordered.Len(&r.tracking.keys) > 0 }

// ForgetSlot invalidates the keys of a hash slot that sessions have read.
func (r *Registry) ForgetSlot(slot slots.Slot) {
	t := &r.tracking
	if ordered.Len(&t.keys) == 0 {
		return
	}
	if t.bySlot == nil {
		t.bySlot = new([slots.Count]*trackedKey)
		for _, key := range ordered.All(&t.keys) {
			t.linkToSlot(key)
		}
	}
	for t.bySlot[slot] != nil {
		r.evict(t.bySlot[slot])
	}
}

// ForgetCaches invalidates the whole cache of every tracking session, even if no key was deleted.
func (r *Registry) ForgetCaches() {
	if r.tracking.active() {
		r.invalidateAll()
	}
}

// invalidateAll invalidates all keys for all tracking sessions.
func (r *Registry) invalidateAll() {
	for _, s := range ordered.All(&r.tracking.clients) {
		r.notifyOfFlush(s)
		s.Tracking.keys = nil
	}
	ordered.Clear(&r.tracking.keys)
	r.tracking.bySlot = nil
	r.tracking.items = 0
}

// notifyOfFlush invalidates the whole cache of s. The current session learns so after its reply.
func (r *Registry) notifyOfFlush(s *Session) {
	if s == r.current {
		r.tracking.deferred = append(r.tracking.deferred, invalidation{all: true})
	} else {
		r.sendFlush(s)
	}
}

// flushInvalidations sends the invalidations that were deferred to the end of the command.
func (r *Registry) flushInvalidations() {
	for _, change := range r.tracking.deferred {
		if change.all {
			r.sendFlush(r.current)
		} else {
			r.sendKey(r.current, change.key)
		}
	}
	clear(r.tracking.deferred)
	r.tracking.deferred = r.tracking.deferred[:0]
	if r.tracking.broadcast {
		r.flushPrefixes()
	}
}

func (r *Registry) sendKey(s *Session, name string) {
	r.sendInvalidation(s, func(w *resp.Writer) {
		w.Array(1)
		w.BulkString(name)
	})
}

// sendFlush invalidates all of a session's keys. The null is encoded in that session's protocol
// version, even if it is redirected to another session.
func (r *Registry) sendFlush(s *Session) {
	null := "$-1\r\n"
	if s.Protocol == 3 {
		null = "_\r\n"
	}
	r.sendInvalidation(s, func(w *resp.Writer) { w.Raw([]byte(null)) })
}

// trackingChannel is the channel on which a RESP2 connection receives redirected invalidations.
const trackingChannel = "__redis__:invalidate"

// sendInvalidation pushes an invalidation to s or to its redirect target. A RESP2 connection
// receives it only if it is a redirect target and has subscriptions.
func (r *Registry) sendInvalidation(s *Session, what func(*resp.Writer)) {
	to := s
	if s.Tracking.Redirect != 0 {
		if to = r.Find(s.Tracking.Redirect); to == nil {
			r.sendBrokenRedirect(s)
			return
		}
	}
	if to.Protocol != 3 && (s.Tracking.Redirect == 0 || !to.Subscribed()) {
		return
	}
	m := message{registry: r}
	m.push(to, func(w *resp.Writer) {
		if w.Protocol == 3 {
			w.Push(2)
			w.BulkString("invalidate")
		} else {
			w.Push(3)
			w.BulkString("message")
			w.BulkString(trackingChannel)
		}
		what(w)
	})
}

// sendBrokenRedirect notifies s that its redirect target has closed.
func (r *Registry) sendBrokenRedirect(s *Session) {
	s.Tracking.BrokenRedirect = true
	if s.Protocol != 3 {
		return
	}
	m := message{registry: r}
	m.push(s, func(w *resp.Writer) {
		w.Push(2)
		w.BulkString("tracking-redir-broken")
		w.Int(s.Tracking.Redirect)
	})
}
