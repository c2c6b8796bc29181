package postgres

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/tlsserver"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/netsim"
)

// A session is a client's connection and its backend. Either may outlive the other.
type session struct {
	client  string // the name of its host
	name    string // the client's host, and a number once it has had a backend
	role    string
	stream  transport.StreamID
	tls     *tlsserver.Conn // nil unless the client has asked for it
	isCut   bool            // the stream is closed
	backend *backend        // nil before the first message is complete, and after it has exited
	// story is nil unless the run is traced.
	story *transcript
	// cause is the request for which the client has sent its latest statement, until that and its
	// transaction have ended.
	cause *story.Call
	// isRolledBack is set once the story has told that the transaction is lost.
	isRolledBack bool

	uninspected         []byte // the start of a reply
	isIdleInTransaction bool
	idleSince           time.Duration

	// queued is what the client has sent and the backend gets at deliverAt. unchecked is the start
	// of a message that is not complete.
	queued, unchecked []byte
	deliverAt         time.Duration
	awaitsCommit      bool // of another session, which brings deliverAt forward
	pace              pace // of what is queued

	wakeAt    time.Duration // for a signal, or to finish a commit
	timeoutAt time.Duration
	// isCommitting is set while the commit waits for the disk. Nothing else wakes the backend then.
	isCommitting bool
}

// due returns the time of the backend's next turn.
func (s *session) due() time.Duration {
	switch {
	case s.backend == nil:
		return sim.Never
	case s.isCommitting:
		return s.wakeAt
	}
	return min(s.deliverAt, s.wakeAt, s.timeoutAt)
}

// decrypt handles bytes from the client's connection.
func (r *relay) decrypt(s *session, received []byte) {
	if s.tls == nil {
		r.receive(s, received)
		return
	}
	data, handshake, err := s.tls.Receive(received)
	if len(handshake) > 0 {
		r.bus.SendStream(s.stream, handshake)
	}
	if len(data) > 0 {
		r.receive(s, data)
	}
	if err != nil {
		r.note(s, story.Fault, "loses its connection, because "+err.Error())
		r.cut(s)
	}
}

// receive handles bytes of PostgreSQL's protocol.
func (r *relay) receive(s *session, data []byte) {
	if s.backend == nil {
		s.queued = append(s.queued, data...)
		s.cause = r.Log.CauseOf(s.stream)
		r.greet(s)
		return
	}
	s.queued, s.unchecked = append(s.queued, data...), append(s.unchecked, data...)
	s.isIdleInTransaction = false
	arrived := slices.Collect(messages(&s.unchecked))
	for _, m := range arrived {
		if s.story != nil && m.kind != 'X' { // any goroutine may close the connection
			s.cause = r.Log.CauseOf(s.stream)
			s.story.readRequest(m)
		}
		sql := sqlOf(m)
		if sql != "" && !slices.Contains(r.Queriers, s.client) {
			r.Queriers = append(r.Queriers, s.client)
		}
		if name := findUnrepeatable(sql); name != "" {
			r.refuse(name, s.name)
		}
		r.prepareFor(s, sql)
	}
	if s.deliverAt == sim.Never {
		r.schedule(s, arrived)
	}
}

// sqlOf returns the text of a Query or a Parse, or else "".
func sqlOf(m message) string {
	switch m.kind {
	case 'P':
		m.body.text() // the statement's name
		return m.body.text()
	case 'Q':
		return m.body.text()
	}
	return ""
}

// greet handles the first message of a connection, once that is complete.
func (r *relay) greet(s *session) {
	f := fields(s.queued)
	size := int(f.number(4))
	switch {
	case len(s.queued) < 4:
		return
	case size < 8 || size > longestStartup:
		r.cut(s)
		return
	case len(s.queued) < size:
		return
	}
	first, rest := s.queued[:size], s.queued[size:]
	s.queued = nil
	switch code := int(f.number(4)); {
	case code == tlsRequest && s.tls == nil && len(rest) == 0:
		r.reply(s, []byte("S"))
		s.tls = &tlsserver.Conn{Certificate: r.Certificate}
	case code == tlsRequest || code == gssRequest:
		r.reply(s, []byte("N"))
	case code == cancelRequest:
		r.startBackend(s, first)
	case r.host.Now() < r.readyAt:
		refusal := fatalMessage("57P03", "the database system is starting up")
		r.tell(s, &turn{output: refusal})
		r.inspect(s, refusal)
		r.reply(s, refusal)
		r.cut(s)
	default:
		r.startBackend(s, r.admit(s, first))
	}
	if len(rest) > 0 && !s.isCut {
		r.receive(s, rest)
	}
}

func (r *relay) startBackend(s *session, first []byte) {
	r.connections[s.name]++
	s.name += fmt.Sprint("#", r.connections[s.name])
	b, err := r.Server.connect()
	if err != nil {
		r.crash(s, err)
		r.cut(s)
		return
	}
	s.backend, b.input = b, slices.Clone(first)
	r.giveTurn(s, false)
}

// loseClient lets the backend read the end of the stream. As on a real server, it first finishes
// what it has received.
func (r *relay) loseClient(s *session) {
	s.isCut = true
	s.deliverAt = min(s.deliverAt, r.soon())
}

// cut closes the client's connection.
func (r *relay) cut(s *session) {
	if !s.isCut {
		r.bus.CloseStream(s.stream)
		r.loseClient(s)
	}
}

// advance gives a session the turn that is due.
func (r *relay) advance(s *session) {
	if s.deliverAt <= r.host.Now() {
		s.backend.input, s.backend.inputEnded = append(s.backend.input, s.queued...), s.isCut
		s.queued, s.deliverAt, s.awaitsCommit = nil, sim.Never, false
	}
	r.giveTurn(s, false)
}

// terminate ends a backend, which rolls its transaction back.
func (r *relay) terminate(s *session) {
	for s.backend != nil { // it may commit the removal of its temporary tables on the way
		r.giveTurn(s, true)
	}
	r.cut(s)
}

// giveTurn runs a backend, and passes on what it has done. It updates the session before it sends,
// because a power loss can strike there.
func (r *relay) giveTurn(s *session, terminates bool) {
	now := r.host.Now()
	o := order{now: max(now, r.clock), wallOffset: wallClock(r.host) - now, explains: s.story != nil, terminates: terminates}
	if s.deliverAt == sim.Never {
		o.pace, s.pace = s.pace, pace{}
	}
	t, err := s.backend.run(o)
	if err != nil {
		r.crash(s, r.Server.explainCrash(err))
		t = turn{end: exits}
	}
	if t.refused != "" {
		r.refuse(t.refused, s.name)
	}
	r.clock = max(r.clock, t.now)
	s.wakeAt, s.timeoutAt, s.isCommitting = sim.Never, t.deadline, t.end == commits
	if t.end == exits {
		s.backend.close()
		s.backend = nil
	}
	r.wakeOthers(&t)
	if terminates && s.isCut {
		t.output = nil // the notice of the shutdown
	}
	r.tell(s, &t)
	if t.committed {
		r.host.Mark(MarkCommit)
		r.host.CrashPoint(r.CrashPoint)
	}
	r.sendResult(s, t.output, r.inspect(s, t.output))
	if s.story != nil && s.story.isIdle() {
		s.cause = nil
	}
	switch {
	case t.end == exits:
		r.cut(s)
	case t.end == commits && !terminates:
		r.beginCommit(s)
	}
}

func (r *relay) wakeOthers(t *turn) {
	for _, s := range r.sessions {
		if s.backend != nil && !s.isCommitting && slices.Contains(t.signaled, s.backend.id) {
			s.wakeAt = min(s.wakeAt, r.soon())
		}
		if s.awaitsCommit && t.committed {
			s.deliverAt = min(s.deliverAt, r.soon())
		}
	}
}

func (r *relay) reply(s *session, output []byte) {
	if s.tls != nil && len(output) > 0 {
		output = s.tls.Seal(output)
	}
	switch {
	case s.isCut || len(output) == 0:
	case len(output) > netsim.DefaultStreamProfile().Buffer:
		r.refuse(checkLargeReply, s.name)
	default:
		r.bus.SendStream(s.stream, output)
	}
}
