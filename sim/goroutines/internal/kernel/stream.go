//go:build linux && (amd64 || arm64)

package kernel

import (
	"errors"
	"slices"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/netsim"
	"golang.org/x/sys/unix"
)

const (
	// window is the number of bytes that can be written and not yet read.
	window = 1 << 20
	// dialPort is the port in the simulated network from which all streams are opened.
	dialPort = 1
	// sentAtOnce is how many bytes in flight have left the sender, so a reset cannot stop them.
	sentAtOnce = 64 << 10
)

// A stream is one end of a connection. The simulated network carries the bytes, but it has neither
// flow control nor half-close, so the two ends share the counters for those in memory. A half-close
// travels as one byte that the sender has not counted, and thus arrives after the data.
type stream struct {
	// bus is nil in a pair, and once the network has closed the stream.
	bus transport.Bus
	id  transport.StreamID
	// peer is the other end. A dialer learns it when the other process has seen the connection.
	peer *socket
	// foreign is set if the other end is a step function. The stream then has no peer, no window
	// and no half-close.
	foreign bool

	input    []byte // has arrived, and has not been read
	inFlight int    // bytes from this end that have not arrived
	unread   int    // bytes from this end that have not been read
	blocked  bool   // a write has found the window full

	// aborts is set if a close resets the connection, which discards the last bytes in flight.
	aborts    bool
	discarded int

	sentEnd, receivedEnd bool
	// peerClosed is set when the other end has closed. As in TCP, one more write succeeds.
	peerClosed bool
	// refused is set by the other end if nothing listens there, and abandoned by this end if it is
	// closed during the handshake. The simulated network completes the handshake in both cases.
	refused, abandoned bool
	failure            unix.Errno
}

func (p *process) dial(s *socket) {
	p.choosePort(s)
	s.stream.bus = p.bus(dialPort)
	s.stream.id = s.stream.bus.OpenStream(p.route(s.remote))
	p.streams[s.stream.id], p.kernel.dialers[s.stream.id] = s, s
}

// streamChanged handles an event of a stream.
func (p *process) streamChanged(e *sim.Event) {
	if e.Kind == sim.EventStreamOpened && e.Inbound {
		p.streamArrived(e)
		return
	}
	s := p.streams[e.Stream]
	if s == nil {
		return
	}
	switch {
	case e.Kind == sim.EventStreamData:
		s.arrive(e.Data)
	case e.Kind == sim.EventStreamClosed:
		s.streamClosed(e.Reason)
		delete(p.streams, e.Stream)
	case s.stream.refused:
		s.stream.failure = unix.ECONNREFUSED
	default:
		s.connected = true
		isPeer := func(m *machine) bool { return m.host.Address() == p.route(s.remote).Addr() }
		s.stream.foreign = s.stream.peer == nil && !slices.ContainsFunc(p.kernel.machines, isPeer)
	}
	s.notify()
}

// streamArrived adds a connection to the backlog of its listener.
func (p *process) streamArrived(e *sim.Event) {
	dialer := p.kernel.dialers[netsim.PeerStream(e.Stream)]
	delete(p.kernel.dialers, netsim.PeerStream(e.Stream))
	if dialer == nil { // a step function
		p.bus(e.Port).CloseStream(e.Stream)
		return
	}
	listener := p.receiver(dialer.remote, false)
	if listener == nil || dialer.stream.abandoned {
		dialer.stream.refused = true
		p.bus(e.Port).CloseStream(e.Stream)
		return
	}
	s := p.newSocket(0)
	s.local, s.remote, s.connected = dialer.remote, dialer.local, true
	s.stream = stream{bus: p.bus(e.Port), id: e.Stream, peer: dialer}
	dialer.stream.peer = s
	p.streams[e.Stream] = s
	listener.backlog = append(listener.backlog, s)
	listener.notify()
}

func (s *socket) arrive(data []byte) {
	if s.stream.foreign {
		s.stream.input = append(s.stream.input, data...)
		return
	}
	sender := &s.stream.peer.stream
	counted := min(len(data), sender.inFlight)
	kept := min(counted, max(sender.inFlight-sender.discarded, 0))
	sender.inFlight -= counted
	s.stream.input = append(s.stream.input, data[:kept]...)
	if counted < len(data) && sender.discarded == 0 {
		s.stream.receivedEnd = true
	}
}

func (s *socket) streamClosed(reason error) {
	s.stream.bus = nil
	switch {
	case errors.Is(reason, transport.ErrTimeout):
		s.stream.failure = unix.ETIMEDOUT
	case !s.connected:
		s.stream.failure = unix.ECONNREFUSED
	case reason != nil, !s.isPair() && s.stream.peer != nil && s.stream.peer.stream.aborts:
		s.stream.failure = unix.ECONNRESET
	default:
		s.stream.receivedEnd, s.stream.peerClosed = true, true
	}
}

func (s *socket) isPair() bool { return !s.local.IsValid() }

// read returns all available bytes up to size, because edge-triggered readers take a short read to
// mean that there are no more.
func (s *socket) read(size int, peek bool) ([]byte, unix.Errno) {
	st := &s.stream
	switch {
	case len(st.input) > 0:
	case st.receivedEnd:
		return nil, 0
	case st.failure != 0:
		return nil, st.failure
	case !s.connected:
		return nil, unix.ENOTCONN
	default:
		return nil, unix.EAGAIN
	}
	data := st.input[:min(size, len(st.input))]
	if peek {
		return data, 0
	}
	st.input = st.input[len(data):]
	if st.foreign {
		return data, 0
	}
	sender := &st.peer.stream
	sender.unread -= len(data)
	if sender.blocked && sender.unread <= window/2 {
		sender.blocked = false
		st.peer.notify()
	}
	return data, 0
}

func (p *process) writeStream(s *socket, data []byte) (int, unix.Errno) {
	st := &s.stream
	switch {
	case st.failure != 0:
		return 0, st.failure
	case !s.connected || st.sentEnd || st.peerClosed && s.isPair():
		return 0, unix.EPIPE
	case st.peerClosed:
		st.failure = unix.EPIPE
		return min(len(data), window), 0
	case st.foreign:
		s.transmit(slices.Clone(data))
		return len(data), 0
	}
	n := min(len(data), window-st.unread)
	st.blocked = st.blocked || n < len(data)
	if n == 0 && len(data) > 0 {
		return 0, unix.EAGAIN
	}
	st.unread += n
	st.inFlight += n
	s.transmit(slices.Clone(data[:n]))
	return n, 0
}

func (s *socket) transmit(data []byte) {
	switch st := &s.stream; {
	case s.isPair():
		st.peer.arrive(data)
		st.peer.notify()
	case st.bus != nil:
		st.bus.SendStream(st.id, data)
	}
}

func (p *process) shutDown(s *socket, how int) unix.Errno {
	if !s.connected {
		return unix.ENOTCONN
	}
	if how != unix.SHUT_WR {
		s.stream.receivedEnd = true
	}
	if how != unix.SHUT_RD && !s.stream.sentEnd {
		s.stream.sentEnd = true
		if !s.stream.foreign {
			s.transmit([]byte{0})
		}
	}
	s.notify()
	return 0
}

func (p *process) closeStream(s *socket) {
	switch st := &s.stream; {
	case s.isPair():
		st.peer.streamClosed(nil)
		st.peer.notify()
	case st.bus != nil:
		st.abandoned = !s.connected
		if st.aborts = st.aborts || len(st.input) > 0; st.aborts {
			st.discarded = max(st.inFlight-sentAtOnce, 0)
		}
		delete(p.streams, st.id)
		st.bus.CloseStream(st.id)
	}
}
