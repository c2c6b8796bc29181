package postgres

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/netsim"
)

// A session is a client's connection and its backend. Either may outlive the other.
type session struct {
	client  string // the name of its host
	name    string // the client's host, and a number once it has had a backend
	stream  transport.StreamID
	isCut   bool     // the stream is closed
	backend *backend // nil before the first message is complete, and after it has exited
	// story is nil unless the run is traced.
	story     *transcript
	narration narration

	// queued is what the client has sent and the backend gets at deliverAt. unchecked is the start
	// of a message that is not complete.
	queued, unchecked []byte
	deliverAt         time.Duration
	awaitsCommit      bool // of another session, which brings deliverAt forward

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

// receive handles bytes from the client.
func (r *relay) receive(s *session, data []byte) {
	if s.backend == nil {
		s.queued = append(s.queued, data...)
		r.greet(s)
		return
	}
	s.queued, s.unchecked = append(s.queued, data...), append(s.unchecked, data...)
	for m := range messages(&s.unchecked) {
		if s.story != nil {
			s.story.readRequest(m)
		}
		sql := sqlOf(m)
		if sql != "" && !slices.Contains(r.Queriers, s.client) {
			r.Queriers = append(r.Queriers, s.client)
		}
		if name := findUnrepeatable(sql); name != "" {
			r.refuse(name, s.name)
		}
	}
	if s.deliverAt != sim.Never {
		return
	}
	s.deliverAt = r.soon()
	switch {
	case r.strikes(PointSlow):
		s.deliverAt += r.random().Duration(0, longestDelay)
	case r.strikes(PointOverlap):
		s.deliverAt += r.random().Duration(0, longestOverlap)
		s.awaitsCommit = true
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
	case code == tlsRequest || code == gssRequest:
		r.bus.SendStream(s.stream, []byte("N"))
	case code == cancelRequest:
		r.startBackend(s, first)
	case r.host.Now() < r.readyAt:
		refusal := fatalMessage("57P03", "the database system is starting up")
		r.tell(s, &turn{output: refusal})
		r.reply(s, refusal)
		r.cut(s)
	default:
		r.startBackend(s, startupMessage(code, r.redirect(s, f.bytes(size-8))))
	}
	if len(rest) > 0 && !s.isCut {
		r.receive(s, rest)
	}
}

// redirect returns a client's parameters, with the database and a role that the server has.
func (r *relay) redirect(s *session, f fields) (parameters []string) {
	var role, name string
	for key := f.text(); key != ""; key = f.text() {
		switch value := f.text(); key {
		case "user":
			role = value
		case "database":
			name = value
		case "replication":
			r.refuse("replication", s.name)
		default:
			parameters = append(parameters, key, value)
		}
	}
	if role == "" { // the server refuses that
		return parameters
	}
	name = cmp.Or(name, role)
	r.databaseName = cmp.Or(r.databaseName, name)
	if name != r.databaseName && !r.SharesDatabase {
		r.refuse(CheckSecondDatabase, s.name+" with "+name+" after "+r.databaseName)
	}
	if !slices.Contains(r.Server.roles, role) {
		role = superuser
	}
	return append(parameters, "user", role, "database", database)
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
	r.reply(s, t.output)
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
	switch {
	case s.isCut || len(output) == 0:
	case len(output) > netsim.DefaultStreamProfile().Buffer:
		r.refuse(checkLargeReply, s.name)
	default:
		r.bus.SendStream(s.stream, output)
	}
}

// beginCommit lets a commit take the time of a sync, during which its transaction keeps its locks.
func (r *relay) beginCommit(s *session) {
	s.wakeAt = r.host.Now() + r.host.DiskLatency()
	switch {
	case s.isCut:
	case r.strikes(PointBreakBefore):
		r.note(s, KindConnection, "loses its connection"+s.story.running()+", and the commit does not take effect")
		r.cut(s)
		r.terminate(s)
	case r.strikes(PointBreakAfter):
		r.note(s, KindConnection, "loses its connection"+s.story.running()+", but the server goes on with the commit")
		r.cut(s)
	}
}
