package embertest

import (
	"errors"
	"io"
	"net/netip"
	"strconv"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
	"github.com/ember-cluster/ember/transport"
)

// A receiver gets what arrives for the application's connections, which have numbers.
type receiver interface {
	opened(conn int)
	// received must copy data.
	received(conn int, data []byte)
	// closed takes the reason of sim.EventStreamClosed.
	closed(conn int, reason error)
}

// The inputs of a gateway. Their arguments are the name, the connection's number and an operand.
const (
	inputOpen  = "open"  // the operand is the address
	inputWrite = "write" // the operand is the bytes
	inputClose = "close"
)

// gateway follows the conversation on each connection of a machine of the application, in order to
// lose replies and to record requests. For an application in a bubble it is the machine's process,
// and carries out the socket calls that reach it as inputs.
type gateway struct {
	world    *world
	host     *sim.Host
	receiver receiver
	byNumber map[int]*stream
	byID     map[transport.StreamID]*stream
	requests []*request
	// dialing is the bus on which the input inputOpen opens its stream.
	dialing transport.Bus
}

// stream is the simulated end of a connection.
type stream struct {
	conn int
	bus  transport.Bus
	id   transport.StreamID
	node string
	// unparsed is the start of an incomplete request, and undelivered that of an incomplete reply.
	unparsed, undelivered []byte
	requests              resp.Parser
	replies               resp.ValueParser
	// pending has the requests that await a reply, oldest first.
	pending []*request
	// subscribed is set once the client has sent a subscription command.
	subscribed bool
	// opaque is set once replies can no longer be matched to requests, as after MONITOR.
	opaque bool
}

func newGateway(w *world, h *sim.Host, r receiver) *gateway {
	g := &gateway{world: w, host: h, receiver: r, byNumber: map[int]*stream{}, byID: map[transport.StreamID]*stream{}}
	for _, earlier := range w.requests {
		if earlier.host != h.Name() {
			continue
		}
		if earlier.Outcome == view.Pending {
			earlier.end(earlier.Call, view.Unknown, "no reply: the application crashed")
		}
		g.requests = append(g.requests, earlier)
	}
	return g
}

// gateways returns the machines of an application in a bubble.
func gateways(r receiver) application {
	return func(w *world, h *sim.Host) sim.Process {
		g := newGateway(w, h, r)
		g.dialing = h.Listen(1)
		return g
	}
}

// NextDeadline implements sim.Process.
func (g *gateway) NextDeadline() time.Duration { return sim.Never }

// Handle implements sim.Process.
func (g *gateway) Handle(e sim.Event) {
	if e.Kind == sim.EventInput {
		g.handleInput(e.Args[0], e.Args[1], e.Args[2])
		return
	}
	s := g.byID[e.Stream]
	switch {
	case s == nil:
	case e.Kind == sim.EventStreamOpened:
		g.receiver.opened(s.conn)
	case e.Kind == sim.EventStreamData:
		g.receive(s, e.Data)
	case e.Kind == sim.EventStreamClosed:
		g.receiver.received(s.conn, s.undelivered)
		g.receiver.closed(s.conn, e.Reason)
		g.forget(s, "no reply: the connection broke")
	}
}

// socketError returns the error that the operating system would give for a closed stream.
func socketError(reason error) error {
	switch {
	case reason == nil:
		return io.EOF
	case errors.Is(reason, transport.ErrRefused):
		return syscall.ECONNREFUSED
	case errors.Is(reason, transport.ErrTimeout):
		return syscall.ETIMEDOUT
	}
	return syscall.ECONNRESET
}

func (g *gateway) handleInput(name, number, operand string) {
	conn, _ := strconv.Atoi(number) // written by the pump
	s := g.byNumber[conn]
	switch {
	case name == inputOpen:
		g.follow(conn, g.dialing, g.dialing.OpenStream(netip.MustParseAddrPort(operand)), operand)
	case s == nil: // the node has closed the connection
	case name == inputWrite:
		s.bus.SendStream(s.id, []byte(operand))
		g.recordRequests(s, operand)
	case name == inputClose:
		g.close(s)
	}
}

// follow begins to follow a stream that has been opened to addr.
func (g *gateway) follow(conn int, bus transport.Bus, id transport.StreamID, addr string) {
	s := &stream{conn: conn, bus: bus, id: id, node: g.world.hostName(addr), opaque: g.host.Name() == adminHost}
	s.requests.SetAuthenticated(true) // otherwise the parser accepts only short commands
	g.byNumber[conn], g.byID[id] = s, s
}

func (g *gateway) close(s *stream) {
	s.bus.CloseStream(s.id)
	g.forget(s, "no reply: the client closed the connection")
}

func (g *gateway) forget(s *stream, why string) {
	for _, r := range s.pending {
		r.end(g.world.Now(), view.Unknown, why)
	}
	delete(g.byNumber, s.conn)
	delete(g.byID, s.id)
}

func (g *gateway) recordRequests(s *stream, written string) {
	if s.opaque {
		return
	}
	s.unparsed = append(s.unparsed, written...)
	for !s.opaque {
		args, size, err := s.requests.Next(s.unparsed)
		if s.opaque = err != nil; size == 0 {
			return
		}
		if len(args) > 0 {
			r := newRequest(len(g.world.requests), g.host.Name(), s.node, g.world.Now(), args)
			g.world.requests, g.requests, s.pending = append(g.world.requests, r), append(g.requests, r), append(s.pending, r)
			s.subscribed, s.opaque = s.subscribed || isSubscription(r.name), changesReplyMode(args)
		}
		s.unparsed = s.unparsed[size:]
	}
}

// receive passes complete replies to the application, up to one that is to be lost.
func (g *gateway) receive(s *stream, data []byte) {
	s.undelivered = append(s.undelivered, data...)
	for len(s.undelivered) > 0 {
		size := len(s.undelivered)
		if !s.opaque {
			reply, n, err := s.replies.Next(s.undelivered)
			if s.opaque = err != nil; s.opaque {
				continue
			}
			if size = n; size == 0 {
				return
			}
			if g.recordReply(s, &reply) {
				g.receiver.closed(s.conn, transport.ErrReset)
				s.bus.CloseStream(s.id)
				g.forget(s, "no reply: the connection broke")
				return
			}
		}
		g.receiver.received(s.conn, s.undelivered[:size])
		s.undelivered = s.undelivered[size:]
	}
}

// recordReply matches a reply to its request, and reports whether it is lost.
func (g *gateway) recordReply(s *stream, reply *resp.Value) (lost bool) {
	if len(s.pending) == 0 || !s.pending[0].answeredBy(reply, s.subscribed) {
		return false
	}
	r, now := s.pending[0], g.world.Now()
	s.pending = s.pending[1:]
	queued := reply.Kind == resp.KindSimple && string(reply.Str) == "QUEUED"
	switch {
	case reply.IsError():
		r.end(now, view.Answered, describeReply(reply))
		r.failed = true
	case !queued && g.world.losesReply(r):
		r.end(now, view.Unknown, "executed, but the reply was lost: "+describeReply(reply))
		r.lost = true
	default:
		r.end(now, view.Answered, describeReply(reply))
	}
	return r.lost
}

// Operations implements view.Requester.
func (g *gateway) Operations() int { return len(g.requests) }

// Operation implements view.Requester.
func (g *gateway) Operation(number int) view.Operation {
	r := g.requests[number]
	operation := r.Operation
	operation.Attempts = []view.Attempt{{At: r.Call, To: r.node}}
	return operation
}
