package story

import (
	"cmp"
	"net/netip"
	"time"
	"unicode"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/story/timeline"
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
	// Decode, which may be nil, finds the calls in the writes of a connection.
	Decode func(writes []Write) []Exchange

	calls []*Call
	// flows has the connections and the flows of datagrams, the oldest first.
	flows []*connection
	// connections has each by its client's stream, and dialers by its client's address.
	connections map[transport.StreamID]*connection
	dialers     map[netip.AddrPort]*connection
	datagrams   map[[2]netip.AddrPort]*connection
	kept        int // bytes in the writes
}

// A connection is one of TCP, or the datagrams from one address to another.
type connection struct {
	client, server string         // hosts
	address        netip.AddrPort // of the server
	isDatagrams    bool
	writes         []Write
	// isReported is set if the log gets its calls in another way than from the writes.
	isReported bool

	cause   *Call    // of the client's latest write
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

// Sent reads a write to a TCP connection, or a datagram if stream is 0. cause is the number of the
// request that has led to it. The caller must not change data afterwards.
func (l *Log) Sent(h *sim.Host, cause int, stream transport.StreamID, from, to netip.AddrPort, data []byte) {
	const mostKept = 64 << 20
	isReply := stream != clientStream(stream)
	c := l.connectionOf(h, stream, from, to)
	write := Write{At: h.World().Now(), IsReply: isReply, Size: len(data)}
	if l.kept += len(data); l.kept <= mostKept && !c.isDatagrams {
		write.Data = data
	}
	c.writes = append(c.writes, write)
	isRedis := c.address.Port() == redisPort && !c.isDatagrams
	c.isReported = c.isReported || isRedis
	if isReply {
		if isRedis {
			l.readRedisReplies(h, &c.redis, data)
		}
		return
	}
	c.cause = l.running(cause)
	c.keepRequest(data)
	if isRedis {
		l.readRedisCommands(h, c, c.server, data)
	}
}

// clientStream returns the ID that a stream has at the end that has dialed.
func clientStream(stream transport.StreamID) transport.StreamID {
	return min(stream, netsim.PeerStream(stream))
}

// connectionOf returns the connection of a write. Either end may write first.
func (l *Log) connectionOf(h *sim.Host, stream transport.StreamID, from, to netip.AddrPort) *connection {
	if l.connections == nil {
		l.connections, l.dialers = map[transport.StreamID]*connection{}, map[netip.AddrPort]*connection{}
		l.datagrams = map[[2]netip.AddrPort]*connection{}
	}
	if stream != clientStream(stream) {
		from, to = to, from
	}
	ends := [2]netip.AddrPort{from, to}
	c := l.connections[clientStream(stream)]
	if stream == 0 {
		c = l.datagrams[ends]
	}
	if c != nil {
		return c
	}
	c = &connection{client: hostAt(h, from), server: hostAt(h, to), address: to, isDatagrams: stream == 0}
	l.flows = append(l.flows, c)
	if c.isDatagrams {
		l.datagrams[ends] = c
	} else {
		l.connections[clientStream(stream)], l.dialers[from] = c, c
	}
	return c
}

// CauseOf returns the cause of the latest bytes that were sent to a server's stream, or nil. That
// server then adds the calls of the stream itself.
func (l *Log) CauseOf(stream transport.StreamID) *Call {
	c := l.connections[clientStream(stream)]
	if c == nil {
		return nil
	}
	c.isReported = true
	return c.cause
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
