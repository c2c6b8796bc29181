package story

import (
	"cmp"
	"net/netip"
	"time"
	"unicode"

	"github.com/ember-cluster/ember/internal/story/timeline"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/netsim"
)

// A Kind says what a [Call] is.
type Kind int

// The kinds of call.
const (
	Statement Kind = iota // of SQL
	Wait                  // of a statement for a lock
	Fault                 // that has struck a connection
	Delay                 // of a statement, which lets transactions overlap
	command               // of Redis or another protocol
	request               // of HTTP
	summary               // of calls that are left out
)

// A Call is something that one host has asked of another, or that has happened to their connection.
type Call struct {
	Kind     Kind
	At       time.Duration
	From, To string // hosts
	// Connection names the caller's connection to a database, such as "api#2".
	Connection string
	// Text has the result after an arrow, except for a request.
	Text string
	// Cause is the request for which the call was made, or nil.
	Cause *Call
	// Transaction numbers the transactions of the connection from 1, and is 0 outside of one.
	Transaction int
	// Changes is set if the call has committed a write, or may have changed something else.
	Changes bool

	number   int      // in the log, from 1
	boot     int      // of From
	exchange exchange // of a request

	// The other fields are set when the story is told.
	label   string // of a request without a cause, if it has caused calls
	suspect bool   // it has failed, or it conflicts
	// conflicts is set if it has a value that the failure is about, or is one side of a race.
	conflicts bool
	link      timeline.Link
	repeats   int // the number of equal calls that are left out
}

const arrow = " → "

// root returns the first request in the chain of causes, or c itself.
func (c *Call) root() *Call {
	for c.Cause != nil {
		c = c.Cause
	}
	return c
}

func (c *Call) caller() string { return cmp.Or(c.Connection, c.From) }

// A Log collects the calls of a traced run.
type Log struct {
	// Resolve returns the host for an alias in a URL, or "".
	Resolve func(name string) string
	// Replied, which may be nil, receives the status of each reply of a handler, even if the run is
	// not traced.
	Replied func(server *sim.Host, status int)

	calls []*Call
	// connections has each by the stream of the side that has written first, and dialers by that
	// side's address.
	connections map[transport.StreamID]*connection
	dialers     map[netip.AddrPort]*connection
}

type connection struct {
	cause   *Call    // of the latest write
	request *content // the latest, or nil unless it speaks plain HTTP
	redis   redisConnection
}

// Add adds a call that happens now, and returns its number.
func (l *Log) Add(world *sim.World, c *Call) int {
	c.At = world.Now()
	if h := world.Host(c.From); h != nil {
		c.boot = h.Boots()
	}
	l.calls = append(l.calls, c)
	c.number = len(l.calls)
	return c.number
}

// running returns the request with a number while its handler runs, or else nil. A goroutine that
// outlives the handler may be a worker that serves other requests by now.
func (l *Log) running(number int) *Call {
	if number == 0 || l.calls[number-1].exchange.server.isKnown {
		return nil
	}
	return l.calls[number-1]
}

// Sent reads a write to a TCP connection. cause is the number of the request that has led to it.
func (l *Log) Sent(h *sim.Host, cause int, stream transport.StreamID, from, to netip.AddrPort, data []byte) {
	if c := l.connections[netsim.PeerStream(stream)]; c != nil {
		if from.Port() == redisPort {
			l.readRedisReplies(h, &c.redis, data)
		}
		return
	}
	if l.connections == nil {
		l.connections, l.dialers = map[transport.StreamID]*connection{}, map[netip.AddrPort]*connection{}
	}
	c := cmp.Or(l.connections[stream], &connection{})
	l.connections[stream], l.dialers[from] = c, c
	c.cause = l.running(cause)
	c.keepRequest(data)
	if to.Port() == redisPort {
		l.readRedisCommands(h, c, hostAt(h, to), data)
	}
}

// CauseOf returns the cause of the latest bytes that were sent to a server's stream, or nil.
func (l *Log) CauseOf(stream transport.StreamID) *Call {
	if c := l.connections[netsim.PeerStream(stream)]; c != nil {
		return c.cause
	}
	return nil
}

// hostAt returns the name of the host that h reaches at an address.
func hostAt(h *sim.Host, address netip.AddrPort) string {
	for _, other := range h.World().Hosts() {
		if other.Address() == address.Addr().Unmap() {
			return other.Name()
		}
	}
	return h.Name()
}

// Shorten returns at most width characters of a text, none of which a terminal would interpret.
func Shorten(text string, width int) string {
	var out []rune
	for _, r := range text {
		if len(out) == width {
			return string(out[:width-1]) + "…"
		}
		if !unicode.IsPrint(r) {
			r = ' '
		}
		out = append(out, r)
	}
	return string(out)
}
