//go:build linux && (amd64 || arm64)

package sockets

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"golang.org/x/sys/unix"
)

// datagramOverhead is about what Linux charges to a receive buffer for a datagram, besides its
// data.
const datagramOverhead = 832

type datagram struct {
	data []byte
	from socketAddress

	// The other fields are only for UDP.

	to           netip.AddrPort
	trafficClass byte
	hops         int   // the TTL
	arrived      int64 // the wall clock, in Unix nanoseconds
}

// A datagramQueue is the receive buffer of a UDP socket or a Unix datagram socket.
type datagramQueue struct {
	waiting []datagram
	charged int // bytes of the receive buffer in use

	peer    *Socket   // to which a Unix socket is connected
	senders []*Socket // Unix sockets that wait for room in this queue
}

func (s *Socket) isFull() bool { return s.datagrams.charged >= s.receiveBuffer }

// enqueue drops the datagram if the receive buffer is full.
func (s *Socket) enqueue(d datagram) {
	if s.isFull() {
		return
	}
	s.datagrams.waiting = append(s.datagrams.waiting, d)
	s.datagrams.charged += len(d.data) + datagramOverhead
	s.source.Notify(poll.Readable)
}

func (s *Socket) receiveDatagram(peek bool) (datagram, unix.Errno) {
	q := &s.datagrams
	switch {
	case s.failure != 0:
		return datagram{}, s.takeFailure()
	case len(q.waiting) > 0:
	case s.stream.receivedEnd && !s.nonblocking:
		return datagram{from: s.remote}, 0
	default:
		return datagram{}, unix.EAGAIN
	}
	d := q.waiting[0]
	if !peek {
		q.waiting = q.waiting[1:]
		q.charged -= len(d.data) + datagramOverhead
		q.wakeSenders()
	}
	return d, 0
}

func (q *datagramQueue) nextSize() int {
	if len(q.waiting) == 0 {
		return 0
	}
	return len(q.waiting[0].data)
}

func (q *datagramQueue) addSender(s *Socket) {
	if !slices.Contains(q.senders, s) {
		q.senders = append(q.senders, s)
	}
}

func (q *datagramQueue) wakeSenders() {
	for _, s := range q.senders {
		s.source.Notify(poll.Writable)
	}
	q.senders = nil
}

// datagramEvents also arranges that s is notified if it is not writable now.
func (s *Socket) datagramEvents() uint32 {
	peer := s.datagrams.peer
	hasRoom := peer == nil || peer.closed || !peer.isFull()
	if !hasRoom {
		peer.datagrams.addSender(s)
	}
	return poll.EventsIf(len(s.datagrams.waiting) > 0 || s.stream.receivedEnd, poll.Readable) | poll.EventsIf(hasRoom, poll.Writable)
}
