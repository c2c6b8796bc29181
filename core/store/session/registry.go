package session

import (
	"iter"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/internal/ordered"
)

// Outbox delivers pushes: all output to sessions other than the replies to their own commands.
type Outbox interface {
	// Lend copies a message into a buffer from which it can be pushed to any number of sessions.
	Lend(message []byte) []byte
	// Push sends a message returned by Lend. If the session's own command is running, the message
	// follows that command's reply.
	Push(to *Session, borrowed []byte)
}

// Registry holds the open sessions and the tables that refer to them.
type Registry struct {
	outbox   Outbox
	sessions ordered.Map[int64, *Session]
	// channels holds the subscriptions by kind.
	channels [kinds]ordered.Map[string, *channel]
	watches  ordered.Map[string, *watchers]
	monitors ordered.Map[int64, *Session]
	notified ordered.Map[int64, *Session]
	tracking trackingTable
	// spareWatchers are empty tables for reuse.
	spareWatchers []*watchers
	// current is the session whose command is running, or nil between commands.
	current *Session
	// writer2 and writer3 encode messages in RESP2 and RESP3.
	writer2, writer3 resp.Writer
	// retained is the sum of Session.retained over all sessions.
	retained int
	// subscribed is the number of sessions that have a subscription.
	subscribed int
	// Deliveries is the number of published messages pushed to subscribers.
	Deliveries uint64
}

// NewRegistry returns an empty registry.
func NewRegistry(outbox Outbox) *Registry {
	return &Registry{
		outbox: outbox, writer2: resp.Writer{Protocol: 2}, writer3: resp.Writer{Protocol: 3},
		tracking: trackingTable{MaxKeys: DefaultTrackedKeys},
	}
}

// Open adds a session. IDs must increase.
func (r *Registry) Open(s *Session) { ordered.Put(&r.sessions, s.ID, s) }

// Close removes a session from the registry and all of its tables.
func (r *Registry) Close(s *Session) {
	r.forget(s)
	ordered.Remove(&r.sessions, s.ID)
	s.closed = true
}

// Reset returns a session to the state of a new connection (RESET). It keeps the library name and
// version, because the client is the same. Authentication is left to the caller.
func (r *Registry) Reset(s *Session) {
	r.forget(s)
	s.Name = ""
	s.Protocol, s.Database = 2, 0
	s.ReadOnly, s.Asking, s.NoEvict, s.NoTouch = false, false, false, false
	s.Replies = ReplyOn
}

func (r *Registry) forget(s *Session) {
	r.EndTransaction(s)
	r.StopTracking(s)
	r.StopMonitor(s)
	r.SetNotices(s, false)
	for kind := range kinds {
		for s.subscriptions[kind].first != nil {
			r.cancel(kind, s.subscriptions[kind].first)
		}
	}
}

// Find returns the open session with an ID, or nil.
func (r *Registry) Find(id int64) *Session {
	s, _ := ordered.Get(&r.sessions, id)
	return s
}

// Len returns the number of open sessions.
func (r *Registry) Len() int { return ordered.Len(&r.sessions) }

// All iterates over the open sessions in ID order. Sessions must not be opened or closed during the
// iteration.
func (r *Registry) All() iter.Seq[*Session] { return each(&r.sessions) }

func each(sessions *ordered.Map[int64, *Session]) iter.Seq[*Session] {
	return func(yield func(*Session) bool) {
		for _, s := range ordered.All(sessions) {
			if !yield(s) {
				return
			}
		}
	}
}

// Retained returns the bytes that the tables hold for all sessions, excluding MULTI queues.
func (r *Registry) Retained() int { return r.retained }

// retain adjusts the bytes that the tables hold for a session. bytes is negative for a release.
func (r *Registry) retain(s *Session, bytes int) {
	s.retained += bytes
	r.retained += bytes
}

// Begin records that a command of s is about to run.
func (r *Registry) Begin(s *Session) { r.current = s }

// End records that the command or transaction has finished, and sends the invalidations that it
// deferred.
func (r *Registry) End() {
	if r.tracking.pending() {
		r.flushInvalidations()
	}
	r.current = nil
}

// Monitor makes s a monitor, which is sent every command.
func (r *Registry) Monitor(s *Session) {
	if s.closed {
		return
	}
	s.Monitor = true
	ordered.Put(&r.monitors, s.ID, s)
}

// StopMonitor undoes Monitor.
func (r *Registry) StopMonitor(s *Session) {
	s.Monitor = false
	ordered.Remove(&r.monitors, s.ID)
}

// Monitors returns the number of monitors.
func (r *Registry) Monitors() int { return ordered.Len(&r.monitors) }

// SetNotices records whether a session wants notices of failovers and migrations.
func (r *Registry) SetNotices(s *Session, on bool) {
	s.Notices = on && !s.closed
	if s.Notices {
		ordered.Put(&r.notified, s.ID, s)
	} else {
		ordered.Remove(&r.notified, s.ID)
	}
}

// WantNotices reports whether any session wants notices.
func (r *Registry) WantNotices() bool { return ordered.Len(&r.notified) > 0 }

// Notified iterates over the sessions that want notices, under the same conditions as All.
func (r *Registry) Notified() iter.Seq[*Session] { return each(&r.notified) }

// AllowsFastPath reports whether no session is a monitor or tracks keys.
func (r *Registry) AllowsFastPath() bool {
	return ordered.Len(&r.monitors) == 0 && !r.tracking.active()
}

// Show sends a line, given without its line ending, to all monitors.
func (r *Registry) Show(line string) {
	r.writer2.Buf = r.writer2.Buf[:0]
	r.writer2.Simple(line)
	borrowed := r.outbox.Lend(r.writer2.Buf)
	for _, s := range ordered.All(&r.monitors) {
		r.outbox.Push(s, borrowed)
	}
}

// message is a push that is encoded on demand, at most once for each protocol version.
type message struct {
	registry             *Registry
	borrowed2, borrowed3 []byte
}

// push sends the message in the session's protocol version. write encodes it. It is not a field,
// because the closure would then be allocated.
func (m *message) push(to *Session, write func(*resp.Writer)) {
	borrowed, writer := &m.borrowed2, &m.registry.writer2
	if to.Protocol == 3 {
		borrowed, writer = &m.borrowed3, &m.registry.writer3
	}
	if *borrowed == nil {
		writer.Buf = writer.Buf[:0]
		write(writer)
		*borrowed = m.registry.outbox.Lend(writer.Buf)
		if cap(writer.Buf) > maxKeptWriter {
			writer.Buf = nil
		}
	}
	m.registry.outbox.Push(to, *borrowed)
}

// maxKeptWriter is the largest buffer that a writer keeps after a message.
const maxKeptWriter = 1 << 20
