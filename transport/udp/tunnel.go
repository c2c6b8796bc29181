package udp

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// Tunnels configures a bus that accepts datagrams over TCP without TLS. No stream to such a bus may
// begin with the byte 0xED, by which it knows a tunnel.
type Tunnels struct {
	// Send makes the bus send its own datagrams so, instead of over UDP. Every peer must then have
	// Options.Tunnels. It has no effect while the bus sends with TLS.
	Send bool
	// Fallback makes it do so for each peer from which nothing has ever arrived over UDP, soon
	// after the first attempt. A few datagrams may then arrive twice.
	Fallback bool
	// SourcePort is like TLS.SourcePort.
	SourcePort uint16
}

// SetTunnels replaces Options.Tunnels. It panics if the bus was opened without them.
func (b *Bus) SetTunnels(options Tunnels) {
	if b.plainTunnels.Load() == nil {
		panic("udp: SetTunnels on a bus without Options.Tunnels")
	}
	b.plainTunnels.Store(&options)
}

func (b *Bus) sendsPlainTunnels() bool {
	options := b.plainTunnels.Load()
	return options != nil && options.Send
}

// plainTunnelMark is the first byte of a tunnel without TLS. With TLS, the handshake says what a
// connection is for.
const plainTunnelMark = 0xED

// tunnelSocket is the connection of a tunnel, which its own goroutine reads.
type tunnelSocket interface {
	socket
	net.Conn
}

// isTunnel reports whether a new socket carries datagrams.
func (b *Bus) isTunnel(s socket) bool {
	switch s := s.(type) {
	case *tlsSocket:
		return s.protocol == datagramProtocol
	case *netSocket:
		return b.plainTunnels.Load() != nil && len(s.first) > 0 && s.first[0] == plainTunnelMark
	}
	return false
}

// A tunnel is a TCP or TLS connection that carries datagrams to one peer. The first datagram opens
// it, and the next one after a failure opens it again.
//
//	sender:   source port (2 bytes), length (2 bytes), datagram, length, datagram, … ──►
//	          ◄── one byte for each datagram                                  : receiver
//
// The sender gives up a tunnel whose datagrams are not acknowledged within ConnectTimeout. TCP
// alone would retransmit ever more slowly, and keep a partition going long after it has healed.
type tunnel struct {
	bus   *Bus
	peer  transport.Address
	queue chan []byte

	// socket is nil until the handshake is complete.
	socket tunnelSocket
	// mutex orders the changes of the socket's read deadline.
	mutex sync.Mutex
	// waiting is set while an acknowledgement is due.
	waiting bool
	// acknowledged is set once the peer has confirmed a datagram.
	acknowledged atomic.Bool
}

const (
	// tunnelQueue is the number of datagrams that can wait for one tunnel.
	tunnelQueue = 128
	// tunnelIdle is how long a sender keeps a tunnel without datagrams. The receiver waits twice as
	// long.
	tunnelIdle = 5 * time.Minute
	// handshakePause is the time after a failed handshake in which the sender does not try again,
	// because a handshake costs both sides far more than a datagram.
	handshakePause = 500 * time.Millisecond
)

// tunnelDatagram queues a datagram for its peer's tunnel, and reports whether there was room.
func (b *Bus) tunnelDatagram(datagram outgoing) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	t := b.tunnels[datagram.to]
	if t == nil {
		if b.closed || len(b.tunnels) == b.options.MaxInbound {
			return false
		}
		t = &tunnel{bus: b, peer: datagram.to, queue: make(chan []byte, tunnelQueue)}
		b.tunnels[t.peer] = t
		b.running.Go(t.run)
	}
	select {
	case t.queue <- datagram.data:
		return true
	default:
		return false
	}
}

// run is the tunnel's goroutine.
func (t *tunnel) run() {
	b := t.bus
	defer t.remove()
	connection, err := b.dial(b.stopping, t.peer)
	if err != nil {
		return
	}
	defer connection.Close()
	security := b.security.Load()
	header, err := t.begin(connection, security)
	if err == nil {
		err = t.carry(header)
	}
	if err != nil && b.stopping.Err() == nil && !isTimeout(err) {
		security.report(t.peer, err)
		b.pauseFor(handshakePause)
	}
}

// begin gives the tunnel its socket, and returns the bytes that precede the first datagram.
func (t *tunnel) begin(connection *net.TCPConn, security *security) (header []byte, err error) {
	var sourcePort uint16
	switch plain := t.bus.plainTunnels.Load(); {
	case security.sendsTLS():
		t.socket, err = t.bus.dialTLS(t.bus.stopping, connection, security.dialTunnel)
		sourcePort = security.SourcePort
	case plain == nil: // SetTLS has turned SendPlain on since the first datagram
		return nil, net.ErrClosed
	default:
		t.socket = newNetSocket(connection)
		header, sourcePort = []byte{plainTunnelMark}, plain.SourcePort
	}
	return binary.BigEndian.AppendUint16(header, cmp.Or(sourcePort, t.bus.local.Port())), err
}

// remove unregisters the tunnel, and counts the datagrams that it did not send.
func (t *tunnel) remove() {
	b := t.bus
	b.mutex.Lock()
	defer b.mutex.Unlock()
	delete(b.tunnels, t.peer)
	b.datagramsDropped.Add(uint64(len(t.queue)))
}

// carry sends datagrams until the connection ends. It returns an error only if the peer
// acknowledged none, because in TLS 1.3 that is how a client learns that its certificate was
// rejected.
func (t *tunnel) carry(header []byte) (rejected error) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		rejected = t.readAcknowledgements()
		_ = t.socket.Close()
	}()
	// When the bus closes, the queued datagrams have flushTimeout to be sent.
	unregister := context.AfterFunc(t.bus.stopping, func() {
		time.AfterFunc(flushTimeout, func() { _ = t.socket.Close() })
	})
	defer unregister()
	t.write(header, ended)
	// Let the peer close first, because closing with unread acknowledgements would send a reset.
	t.expectAcknowledgement()
	_ = t.socket.CloseWrite()
	<-ended
	return rejected
}

// write sends header, and then datagrams until the tunnel fails, is idle or is closed with the bus.
func (t *tunnel) write(header []byte, ended <-chan struct{}) {
	idle := time.NewTimer(tunnelIdle)
	defer idle.Stop()
	buffer := header
	for last := false; !last; {
		select {
		case data := <-t.queue:
			buffer = appendDatagram(buffer, data)
		case <-t.bus.written:
			last = true
		case <-idle.C:
			return
		case <-ended:
			return
		}
		for range len(t.queue) {
			buffer = appendDatagram(buffer, <-t.queue)
		}
		if t.bus.security.Load().sendsTLS() && !isTLS(t.socket) {
			return // SetTLS has run meanwhile, and the next datagram opens a tunnel with TLS
		}
		t.expectAcknowledgement()
		// If this fails, so does Write.
		_ = t.socket.SetWriteDeadline(time.Now().Add(t.bus.options.ConnectTimeout))
		if _, err := t.socket.Write(buffer); err != nil {
			return
		}
		buffer = buffer[:0]
		idle.Reset(tunnelIdle)
	}
}

func appendDatagram(buffer, data []byte) []byte {
	buffer = binary.BigEndian.AppendUint16(buffer, uint16(len(data)))
	return append(buffer, data...)
}

// expectAcknowledgement makes the reader fail unless the peer sends something within
// ConnectTimeout.
func (t *tunnel) expectAcknowledgement() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if !t.waiting {
		t.waiting = true
		t.socket.expireAt(time.Now().Add(t.bus.options.ConnectTimeout))
	}
}

// readAcknowledgements reads until the connection ends. It returns the cause if nothing arrived.
func (t *tunnel) readAcknowledgements() error {
	buffer := make([]byte, tunnelQueue)
	for {
		if _, err := t.socket.Read(buffer); err != nil {
			if t.acknowledged.Load() {
				return nil
			}
			return err
		}
		t.acknowledged.Store(true)
		t.mutex.Lock()
		t.waiting = false
		t.socket.expireAt(time.Time{})
		t.mutex.Unlock()
	}
}

// receiveTunnel delivers the datagrams of an inbound tunnel until it ends.
func (b *Bus) receiveTunnel(socket tunnelSocket, host netip.Addr) {
	buffer := make([]byte, transport.MaxDatagram)
	reader := bufio.NewReaderSize(socket, len(buffer))
	readNumber := func() (uint16, error) {
		_ = socket.SetDeadline(time.Now().Add(2 * tunnelIdle)) // if this fails, so does the read
		_, err := io.ReadFull(reader, buffer[:2])
		return binary.BigEndian.Uint16(buffer), err
	}
	if !isTLS(socket) {
		_, _ = reader.Discard(1) // plainTunnelMark, which has arrived
	}
	port, err := readNumber()
	if err != nil {
		return
	}
	from := netip.AddrPortFrom(host, port)
	if b.mayFallBack() {
		b.paths.onTunnel(from)
	}
	for {
		length, err := readNumber()
		if err != nil {
			return
		}
		if length > transport.MaxDatagram {
			b.datagramsTooLong.Add(1)
			return
		}
		data := buffer[:length]
		if _, err := io.ReadFull(reader, data); err != nil {
			return
		}
		// A sender that has gone may have left more datagrams to read.
		_, _ = socket.Write([]byte{0})
		b.deliver(func(r transport.Receiver) { r.Datagram(from, data) })
	}
}
