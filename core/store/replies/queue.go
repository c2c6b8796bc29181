package replies

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/session"
)

// Queue is the output state of one client.
type Queue struct {
	client  step.ClientID
	session *session.Session
	// Until is the log position that must be committed before the reply being written may be sent,
	// because a crash could still undo what it reveals. Replies keep their order, so it never
	// decreases while there is a log.
	Until uint64
	// Read is the time of the client's last read that must be confirmed as current before the reply
	// is sent, or 0. It comes from Gate.Reading and never decreases.
	Read time.Duration
	// waiting holds the parked replies, oldest first. While it is not empty, every later reply is
	// parked too.
	waiting []*Reply
	// size is the total number of bytes in waiting.
	size int
	// unread is the number of bytes pushed since the output last drained.
	unread int
	// held is the set of reasons for which the client's next commands must wait.
	held hold
	// fullAt is when the parked replies last came to exceed the limit.
	fullAt time.Duration
	// dropped is set once the client has disconnected. Another client may then have its ID.
	dropped bool
}

// hold is a set of reasons for backpressure.
type hold uint8

const (
	draining hold = 1 << iota // a burst of output has not drained yet
	full                      // the parked replies exceed the limit, or are the client's last
	probing                   // the driver has yet to show that the client is still there
)

// NewQueue returns the queue for a new client.
func NewQueue(client step.ClientID, s *session.Session) Queue {
	return Queue{client: client, session: s}
}

// Client returns the queue's client.
func (q *Queue) Client() step.ClientID { return q.client }

// Holds reports whether the client's next commands must wait until more output has been sent.
func (q *Queue) Holds() bool { return q.held != 0 }

// FullFor returns for how long the client's next commands have waited for its parked replies.
func (q *Queue) FullFor(now time.Duration) time.Duration {
	if q.held&full == 0 {
		return 0
	}
	return now - q.fullAt
}

// Draining reports whether a burst of output has yet to drain.
func (q *Queue) Draining() bool { return q.held&draining != 0 }

// Probing reports whether the client waits because of Out.Probe.
func (q *Queue) Probing() bool { return q.held&probing != 0 }

// Drained records that all output sent to the client has drained.
func (q *Queue) Drained() {
	q.held &^= draining | probing
	q.unread = 0
}

// End stops the execution of the client's commands. The parked replies are its last.
func (q *Queue) End() { q.held |= full }

// Drop discards the parked replies of a disconnected client.
func (q *Queue) Drop() {
	q.waiting = nil
	q.dropped = true
}

// Len returns the number of parked replies.
func (q *Queue) Len() int { return len(q.waiting) }

// Size returns the total size of the parked replies in bytes.
func (q *Queue) Size() int { return q.size }

// AwaitsAny reports whether awaited is true for the log position of any parked reply.
func (q *Queue) AwaitsAny(awaited func(position uint64) bool) bool {
	return slices.ContainsFunc(q.waiting, func(r *Reply) bool { return awaited(r.waitPosition) })
}

// Shows reports whether any parked reply reveals a read that needs confirmation.
func (q *Queue) Shows() bool {
	return slices.ContainsFunc(q.waiting, func(r *Reply) bool { return r.read > 0 || r.reads })
}

// Renumber translates the queue's log positions after the log has been renumbered.
func (q *Queue) Renumber(position func(old uint64) uint64) {
	q.Until = position(q.Until)
	for _, r := range q.waiting {
		r.waitPosition = position(r.waitPosition)
	}
}

// AnswerInParts completes a promised reply without copying. The first part becomes the reply
// itself, and the others are parked after it.
func (q *Queue) AnswerInParts(r *Reply, until uint64, parts [][]byte) {
	r.complete(until)
	if r.muted {
		return
	}
	r.bytes = parts[0]
	r.kept = true
	at := slices.Index(q.waiting, r) + 1
	for i, part := range parts[1:] {
		q.waiting = slices.Insert(q.waiting, at+i, &Reply{ready: true, kept: true, bytes: part})
	}
}

// Reply is a parked reply, or several consecutive ones.
type Reply struct {
	// ready is set once bytes is complete.
	ready bool
	// reads is set if read must be determined when the reply becomes ready.
	reads bool
	// timed is set if the reply waits only for the Gate.
	timed bool
	// kept is set for the parts of a large reply, which the driver need not copy.
	kept bool
	// push is set for an out-of-band message.
	push bool
	// waitPosition is the log position that must be committed first.
	waitPosition uint64
	// read is the time of the read that the reply reveals, like Queue.Read.
	read time.Duration
	// parkedAt is when the reply began to wait, if timed is set.
	parkedAt time.Duration
	bytes    []byte
	// short backs bytes if they fit, as the replies to most writes do.
	short [14]byte
	// muted is set if the client has turned the promised reply off with CLIENT REPLY.
	muted bool
	// answered is Out.Answered, for a promised reply.
	answered *bool
}

// Answer completes a promised reply, which depends on the log up to until.
func (r *Reply) Answer(bytes []byte, until uint64) {
	r.complete(until)
	if !r.muted {
		r.bytes = bytes
	}
}

func (r *Reply) complete(until uint64) {
	r.ready = true
	r.waitPosition = until
	if r.answered != nil {
		*r.answered = true
	}
}
