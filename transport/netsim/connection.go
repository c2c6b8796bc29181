package netsim

import (
	"math"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// opener and acceptor are the two sides of a connection.
const (
	opener   = 0
	acceptor = 1
)

const (
	// firstEphemeral and lastEphemeral bound the source ports of streams, as on Linux.
	firstEphemeral = 32768
	lastEphemeral  = 60999
	// closedStream is the ID that OpenStream returns on a closed endpoint. No stream ever has it.
	closedStream transport.StreamID = math.MaxUint64
)

// An endState is the state of a connection in one side's operating system.
//
//	idle ──onConnect──► open (acceptor)
//	opening ──onAccept──► open (opener)
//	opening, open ──CloseStream──► closing ──onClosed──► closed
//	opening, open ──onReset, onTimeout, end of the flow──► broken ──StreamClosed──► closed
type endState uint8

const (
	endIdle    endState = iota // acceptor, before the SYN arrives
	endOpening                 // opener, before the reply arrives
	endOpen
	endClosing // closed by its process, which gets only StreamClosed from now on
	endBroken  // failed; its process has not been notified yet
	endClosed
)

// An end is one side of a connection.
type end struct {
	state    endState
	host     int32
	endpoint *Endpoint         // nil while idle or closed
	peer     transport.Address // the peer's address as this side sees it
	// announced is set once the process has received StreamOpened.
	announced bool
	tcp       *tcpEnd // nil unless the end behaves like a socket of Linux
}

// gone reports whether this side has no process to report to.
func (e *end) gone() bool { return e.state == endClosed || e.state == endIdle }

// active reports whether the process can still send and receive data.
func (e *end) active() bool { return e.state == endOpen || e.state == endOpening }

// A connection is both ends of a stream and the bytes in flight.
type connection struct {
	// generation counts the connections that have used this index. Stream IDs include it, so they
	// are never reused.
	generation uint32
	ends       [2]end
	flows      [2]flow // flows[side] carries what ends[side] sends
	// vanished is set if one side has gone without a reset or its reset was lost, so that the other
	// side may have to discover it.
	vanished bool
	next     int32 // next in the free list
}

// used reports whether the entry holds a connection.
func (c *connection) used() bool { return c.ends[opener].state != endIdle }

func streamID(number int32, generation uint32, side int) transport.StreamID {
	return transport.StreamID(uint64(generation)<<32 | uint64(number)<<1 | uint64(side))
}

// PeerStream returns the ID that a stream has at its other end.
func PeerStream(id transport.StreamID) transport.StreamID { return id ^ 1 }

// find returns the connection and side for one of an endpoint's stream IDs.
func (n *Network) find(e *Endpoint, id transport.StreamID) (number int32, side int, ok bool) {
	number, side, ok = n.locate(id)
	return number, side, ok && n.connections[number].ends[side].endpoint == e
}

// locate returns the connection and side for a stream ID, unless that connection has been freed.
func (n *Network) locate(id transport.StreamID) (number int32, side int, ok bool) {
	index := uint64(id) & math.MaxUint32 >> 1
	if index >= uint64(len(n.connections)) {
		return 0, 0, false
	}
	return int32(index), int(id & 1), n.connections[index].generation == uint32(id>>32)
}

// openStream starts a connection.
func (n *Network) openStream(e *Endpoint, to transport.Address) transport.StreamID {
	n.counters.Streams++
	number := n.newConnection()
	c := &n.connections[number]
	source := n.hosts[e.host]
	if source.ephemeral++; source.ephemeral > lastEphemeral {
		source.ephemeral = firstEphemeral
	}
	target := n.directory.find(netip.AddrPortFrom(to.Addr(), 0))
	c.ends[opener] = end{state: endOpening, host: e.host, endpoint: e, peer: to, tcp: n.newTCP(e.host)}
	from := netip.AddrPortFrom(e.address.Addr(), source.ephemeral)
	c.ends[acceptor] = end{state: endIdle, host: target, peer: from}
	now := n.scheduler.Now()
	switch {
	case target < 0 && source.tcp:
		// There is no such host, so each SYN is lost. SetTCP may still change how many are sent.
		n.schedule(now, event{kind: onConnect, host: e.host, connection: number, generation: c.generation, since: now})
	case target < 0:
		n.scheduleLocal(now+n.connectTimeout(&c.ends[opener]), onTimeout, number, opener, transport.ErrTimeout)
	default:
		n.scheduleControl(now, onConnect, number, acceptor)
	}
	return streamID(number, c.generation, opener)
}

func (n *Network) newConnection() int32 {
	number := n.freeConnection
	if number < 0 {
		n.connections = append(n.connections, connection{generation: 1})
		return int32(len(n.connections) - 1)
	}
	n.freeConnection = n.connections[number].next
	return number
}

// free releases a connection's entry once neither side has a process to report to.
func (n *Network) free(number int32) {
	c := &n.connections[number]
	if !c.used() || !c.ends[opener].gone() || !c.ends[acceptor].gone() {
		return
	}
	c.generation++ // invalidates the connection's pending events
	c.ends = [2]end{}
	c.flows[opener].reset()
	c.flows[acceptor].reset()
	c.vanished = false
	c.next = n.freeConnection
	n.freeConnection = number
}

// scheduleControl sends a TCP control packet to a side.
func (n *Network) scheduleControl(now time.Duration, kind eventKind, number int32, side int) {
	c := &n.connections[number]
	l := n.link(c.ends[1-side].host, c.ends[side].host)
	at := l.segment(now, 0)
	n.schedule(at, event{
		kind: kind, side: uint8(side), host: c.ends[side].host, connection: number,
		generation: c.generation, since: now, link: l,
	})
}

// scheduleLocal schedules an event at one side that does not cross a link.
func (n *Network) scheduleLocal(at time.Duration, kind eventKind, number int32, side int, reason error) {
	c := &n.connections[number]
	n.schedule(at, event{
		kind: kind, side: uint8(side), host: c.ends[side].host, connection: number,
		generation: c.generation, reason: reason,
	})
}
