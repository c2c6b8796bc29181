package postgres

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/view"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/netsim"
)

// Port is where the host listens.
const Port = 5432

// MarkCommit counts the commits of writes. A point that strikes hits the mark MarkPoint plus its
// name.
const MarkCommit, MarkPoint = "postgres commits", "postgres point "

// recoveryTime is how long a restarted server refuses connections.
const recoveryTime = 200 * time.Millisecond

// Unsupported is the verdict for what cannot repeat.
const Unsupported sim.Verdict = "unsupported"

// A Program is the [sim.Program] of a host that relays to a server. The server outlives the host's
// boots, as a disk does.
type Program struct {
	// If Server is nil, the host calls Start when the first client connects.
	Server *Server
	Start  func() (*Server, error)
	// Setup is that of the server's template.
	Setup Setup
	// Certificate is a result of tlsserver.NewCertificate.
	Certificate tls.Certificate
	// Log, which may be nil, receives the statements, if the run is traced.
	Log *story.Log
	// Failed, which may be nil, receives each error that the server sends to a host.
	Failed func(client, code, text string)
	// SharesDatabase leads all clients to one database, whichever they name.
	SharesDatabase bool
	// CrashPoint is the name of the crash point between a commit and its reply.
	CrashPoint string
	// Queriers receives the names of the hosts that have sent a statement.
	Queriers []string

	latest      *relay
	connections map[string]int // so far, by the name of the client's host
	names
}

// A relay is one boot of the host.
type relay struct {
	*Program
	host     *sim.Host
	bus      transport.Bus
	sessions []*session
	readyAt  time.Duration
	// clock is the latest reading of any backend, which the next turn must not precede.
	clock time.Duration
}

// Boot implements [sim.Program].
func (p *Program) Boot(h *sim.Host) sim.Process {
	h.World().Network().UseTCP(h.Address())
	r := &relay{Program: p, host: h, bus: h.Listen(Port)}
	if p.latest == nil {
		p.connections, p.database = map[string]int{}, p.Setup.Database
		p.Log = cmp.Or(p.Log, &story.Log{})
	} else {
		r.readyAt = h.Now() + recoveryTime
		for _, s := range p.latest.sessions {
			s.isCut = true
			r.terminate(s)
		}
	}
	p.latest = r
	return r
}

// Close ends the server and its connections.
func (p *Program) Close() error {
	if p.Server == nil {
		return nil
	}
	err := p.Server.Close()
	if p.latest == nil {
		return err
	}
	for _, s := range p.latest.sessions {
		if s.backend != nil {
			s.backend.close()
		}
	}
	return err
}

// Handle implements [sim.Process]. Any input shuts the server down, as SIGTERM does.
func (r *relay) Handle(e sim.Event) {
	switch e.Kind {
	case sim.EventStreamOpened:
		r.open(&e)
	case sim.EventStreamData:
		if s := r.connected(e.Stream); s != nil {
			r.decrypt(s, e.Data)
		}
	case sim.EventStreamClosed:
		if s := r.connected(e.Stream); s != nil {
			r.loseClient(s)
		}
	case sim.EventDeadline:
		if s := r.next(); s != nil && s.due() <= r.host.Now() {
			r.advance(s)
		}
	case sim.EventInput:
		for _, s := range r.sessions {
			r.terminate(s)
		}
		r.host.Crash("the server has shut down")
	}
	r.sessions = slices.DeleteFunc(r.sessions, func(s *session) bool { return s.isCut && s.backend == nil })
}

// NextDeadline implements [sim.Process].
func (r *relay) NextDeadline() time.Duration {
	if s := r.next(); s != nil {
		return s.due()
	}
	return sim.Never
}

// next returns the session whose turn comes first, or nil.
func (r *relay) next() (first *session) {
	for _, s := range r.sessions {
		if first == nil || s.due() < first.due() {
			first = s
		}
	}
	return first
}

// Facts implements [view.Subject].
func (r *relay) Facts(f *view.Facts) {
	for _, s := range r.sessions {
		switch {
		case s.backend == nil || s.story == nil:
		case s.story.blockers != "":
			f.Set(s.name, "waits for "+s.story.blockers, view.Worried)
		case s.story.inTransaction:
			f.Set(s.name, "in a transaction", view.Plain)
		}
	}
}

func (r *relay) connected(id transport.StreamID) *session {
	return r.find(func(s *session) bool { return s.stream == id && !s.isCut })
}

func (r *relay) withBackend(id int) *session {
	return r.find(func(s *session) bool { return s.backend != nil && s.backend.id == id })
}

func (r *relay) find(matches func(*session) bool) *session {
	if i := slices.IndexFunc(r.sessions, matches); i >= 0 {
		return r.sessions[i]
	}
	return nil
}

func (r *relay) open(e *sim.Event) {
	client := e.From.Addr().String()
	for _, h := range r.host.World().Hosts() {
		if h.Address() == e.From.Addr() {
			client = h.Name()
		}
	}
	s := &session{client: client, name: client, stream: e.Stream, deliverAt: sim.Never, wakeAt: sim.Never, timeoutAt: sim.Never}
	if r.host.Tracing() {
		s.story = newTranscript()
	}
	if r.Server == nil {
		var err error
		if r.Server, err = r.Start(); err != nil {
			r.crash(s, err)
			return
		}
	}
	r.sessions = append(r.sessions, s)
	// By Linux's default, the locks of a client that has lost power would stay for two hours.
	r.host.World().Network().SetTCP(e.Stream, netsim.TCP{
		KeepAliveIdle: 10 * time.Second, KeepAliveInterval: 2 * time.Second, KeepAliveCount: 5,
	})
}

// random returns numbers that depend on the time but not on earlier draws, so that shrinking can
// remove one statement without moving all later ones.
func (r *relay) random() *random.Stream { return r.host.Moments("postgres").At(r.host.World().Now()) }

// soon returns the time at which an idle server reacts. Its jitter orders the connections.
func (r *relay) soon() time.Duration {
	return r.host.Now() + 20*time.Microsecond + r.random().Exponential(150*time.Microsecond)
}

// wallClock returns the Unix time on a host, to the nanosecond.
func wallClock(h *sim.Host) time.Duration {
	return time.Duration(h.Wall())*time.Millisecond + h.World().Now()%time.Millisecond
}

func (r *relay) refuse(name, culprit string) {
	r.host.World().Fail(Unsupported, name, fmt.Sprintf("%s, for %s: %s", r.host.Name(), culprit, explainRefusal(name)))
}

// crash fails the run for an error of the real server. The details are not in the hash, because
// they have real times and paths.
func (r *relay) crash(s *session, err error) {
	world := r.host.World()
	switch {
	case world.Failure() != nil:
	case strings.Contains(err.Error(), "CPU time limit exceeded"): // the library sets it
		world.Fail(sim.Unknown, search.CheckBudget, "the server has used a minute of CPU time for "+s.name)
	default:
		world.Fail(sim.Crashed, "postgres", "the real server has failed while it served "+s.name)
		world.Failure().Stack = err.Error()
	}
}
