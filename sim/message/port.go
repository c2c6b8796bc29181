// Package message sends whole messages between processes, over one stream for each peer. Use it
// for messages that do not fit into a datagram. It is part of Ember's supported API.
//
// A message arrives intact and at most once. Messages to a peer arrive in order while its stream
// lasts. When a stream breaks, the messages in it are lost and the next one opens a new stream, so
// a protocol must retry as it would with datagrams.
//
// On the wire, each message follows its length in four big-endian bytes. The first message on a
// stream is the opener's port, in two big-endian bytes.
package message

import (
	"encoding/binary"
	"fmt"
	"net/netip"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// MaxSize is the size limit of a message, in bytes.
const MaxSize = 1 << 20

// A Port sends and receives messages for one process.
type Port struct {
	// Rejected counts the streams that were closed because they carried something else than
	// messages.
	Rejected uint64

	bus     transport.Bus
	number  uint16
	streams map[transport.StreamID]*stream
	peers   map[transport.Address]route
	frame   []byte
}

type stream struct {
	// peer is the address at which the other end listens. Its port is 0 until it is known.
	peer    transport.Address
	pending []byte // the start of a message
}

// route holds the two newest streams of a peer. The previous one stays open, because both ends may
// have opened a stream at the same time, and each then sends on the other's.
type route struct{ current, previous transport.StreamID }

// Listen returns a Port that is bound to a port of the host.
func Listen(h *sim.Host, port uint16) *Port {
	return &Port{bus: h.Listen(port), number: port, streams: map[transport.StreamID]*stream{}, peers: map[transport.Address]route{}}
}

// Send sends a message to the Port at an address. It panics if the message exceeds MaxSize.
func (p *Port) Send(to transport.Address, message []byte) {
	if len(message) > MaxSize {
		panic(fmt.Sprintf("message: %d bytes exceed the limit of %d", len(message), MaxSize))
	}
	p.frame = p.frame[:0]
	if p.peers[to].current == 0 {
		id := p.bus.OpenStream(to)
		p.streams[id], p.peers[to] = &stream{peer: to}, route{current: id}
		p.frame = binary.BigEndian.AppendUint16(append(p.frame, 0, 0, 0, 2), p.bus.LocalAddress().Port())
	}
	p.frame = append(binary.BigEndian.AppendUint32(p.frame, uint32(len(message))), message...)
	p.bus.SendStream(p.peers[to].current, p.frame)
}

// Handle processes an event and reports whether it belongs to the Port. It calls receive for each
// message that the event completes. The message is valid only during that call.
func (p *Port) Handle(e sim.Event, receive func(from transport.Address, message []byte)) bool {
	if e.Port != p.number {
		return false
	}
	switch e.Kind {
	case sim.EventStreamOpened:
		if e.Inbound {
			p.streams[e.Stream] = &stream{peer: netip.AddrPortFrom(e.From.Addr(), 0)}
		}
	case sim.EventStreamData:
		if s := p.streams[e.Stream]; s != nil {
			p.read(e.Stream, s, e.Data, receive)
		}
	case sim.EventStreamClosed:
		p.forget(e.Stream)
	default:
		return false
	}
	return true
}

// read delivers the messages that data completes.
func (p *Port) read(id transport.StreamID, s *stream, data []byte, receive func(transport.Address, []byte)) {
	s.pending = append(s.pending, data...)
	for len(s.pending) >= 4 {
		size := binary.BigEndian.Uint32(s.pending)
		if size > MaxSize || s.peer.Port() == 0 && size != 2 {
			p.Rejected++
			p.close(id)
			return
		}
		if len(s.pending)-4 < int(size) {
			return
		}
		message := s.pending[4 : 4+size : 4+size]
		s.pending = s.pending[4+size:]
		if s.peer.Port() != 0 {
			receive(s.peer, message)
			continue
		}
		// Prefer the new stream, because the peer may have restarted without closing the old one.
		s.peer = netip.AddrPortFrom(s.peer.Addr(), binary.BigEndian.Uint16(message))
		p.close(p.peers[s.peer].previous)
		p.peers[s.peer] = route{current: id, previous: p.peers[s.peer].current}
	}
}

func (p *Port) close(id transport.StreamID) {
	if p.streams[id] != nil {
		p.bus.CloseStream(id)
		p.forget(id)
	}
}

func (p *Port) forget(id transport.StreamID) {
	s := p.streams[id]
	if s == nil {
		return
	}
	delete(p.streams, id)
	switch r := p.peers[s.peer]; {
	case r.previous == id:
		p.peers[s.peer] = route{current: r.current}
	case r.current == id && r.previous != 0:
		p.peers[s.peer] = route{current: r.previous}
	case r.current == id:
		delete(p.peers, s.peer)
	}
}
