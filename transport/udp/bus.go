package udp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// Options sets the limits of a bus. For each field the zero value selects the default.
type Options struct {
	// ConnectTimeout limits how long a stream may take to open. The default is 2s.
	ConnectTimeout time.Duration
	// CloseTimeout limits how long a peer may take to read the last bytes of a closed stream. The
	// default is 5s.
	CloseTimeout time.Duration
	// SendQueue limits the bytes queued on one stream. The default is 8 MiB, and the minimum is
	// transport.MinSendQueue.
	SendQueue int
	// MaxInbound limits the open inbound streams; further ones are reset. With TLS or Tunnels, a new
	// one instead replaces the oldest whose peer has sent nothing yet, if there is one. The default is
	// 4096.
	MaxInbound int
	// Poller, if set, reads the streams in place of the bus's goroutines, which saves an event loop
	// a switch of threads for every message. The Receiver's StreamData is then called only from the
	// poller, and its other methods must not wait for the poller. It needs a Unix system.
	Poller Poller
	// TLS, if set, makes the bus run on TLS. With a Poller, StreamData is then also called by a
	// stream's own goroutine, before it calls Watch, for the bytes that came with the handshake.
	TLS *TLS
	// Tunnels, if set, lets datagrams travel over TCP without TLS. The bus then reads the start of
	// each inbound connection itself, as with TLS.AcceptPlain.
	Tunnels *Tunnels
	// IPv6Only keeps a bus that listens on every IPv6 address from accepting IPv4 too.
	IPv6Only bool
}

// A Poller is an event loop that waits for sockets.
type Poller interface {
	// Watch makes the loop call read while the socket has input or has failed, until stop is
	// called. The loop makes one call at a time, and may make spurious or late ones. Any goroutine
	// may call Watch and stop, also from within read, and they must not wait for the loop.
	Watch(socket int, read func()) (stop func(), err error)
}

func (o Options) withDefaults() Options {
	if o.ConnectTimeout == 0 {
		o.ConnectTimeout = transport.ConnectTimeout
	}
	if o.CloseTimeout == 0 {
		o.CloseTimeout = 5 * time.Second
	}
	if o.SendQueue == 0 {
		o.SendQueue = 8 << 20
	}
	o.SendQueue = max(o.SendQueue, transport.MinSendQueue)
	if o.MaxInbound == 0 {
		o.MaxInbound = 4096
	}
	return o
}

// Counters counts what a bus has dropped since it was opened.
type Counters struct {
	// DatagramsDropped counts outgoing datagrams that overflowed the queue or that the socket
	// rejected. DatagramsTooLong counts incoming ones longer than transport.MaxDatagram.
	DatagramsDropped, DatagramsTooLong uint64
	// StreamsTooSlow counts streams closed for exceeding SendQueue. StreamsTooMany counts inbound
	// streams reset for exceeding MaxInbound.
	StreamsTooSlow, StreamsTooMany uint64
}

// A Bus is a transport.Bus on real sockets. It is safe for concurrent use.
type Bus struct {
	options  Options
	local    transport.Address
	packets  *net.UDPConn
	listener *net.TCPListener
	// outgoing queues the datagrams to send. Only writeDatagrams receives from it.
	outgoing chan outgoing
	// written is closed when writeDatagrams returns.
	written chan struct{}

	// security is nil without Options.TLS.
	security atomic.Pointer[security]
	// plainTunnels is nil without Options.Tunnels.
	plainTunnels atomic.Pointer[Tunnels]
	paths        udpPaths

	// queues recycles the streams' send queues.
	queues queues
	// polled is the buffer into which Options.Poller reads.
	polled []byte

	// delivery is held during each call to the receiver. No other lock is, so the receiver can call
	// the bus.
	delivery sync.Mutex
	receiver transport.Receiver

	// stopping is cancelled by Close.
	stopping context.Context
	stop     context.CancelFunc
	running  sync.WaitGroup

	mutex   sync.Mutex
	streams map[transport.StreamID]*stream
	last    transport.StreamID
	// inbound is the number of inbound streams and tunnels.
	inbound int
	// removed is signalled when a stream has been removed from streams.
	removed sync.Cond
	// tunnels holds the outbound tunnels by peer.
	tunnels map[transport.Address]*tunnel
	closed  bool

	datagramsDropped, datagramsTooLong, streamsTooSlow, streamsTooMany atomic.Uint64
}

// Listen opens a bus at an address. Port 0 selects a port that is free for both UDP and TCP. An
// error is one line that names the address and what failed.
func Listen(address transport.Address, receiver transport.Receiver, options Options) (*Bus, error) {
	var security *security
	if options.TLS != nil {
		security = newSecurity(*options.TLS)
	}
	packets, listener, err := bind(address, options.family(address))
	if err != nil {
		return nil, err
	}
	_ = packets.SetReadBuffer(1 << 20) // best effort; the system may grant less
	b := &Bus{
		options:  options.withDefaults(),
		local:    unmap(listener.Addr().(*net.TCPAddr).AddrPort()),
		packets:  packets,
		listener: listener,
		outgoing: make(chan outgoing, 512),
		written:  make(chan struct{}),
		receiver: receiver,
		streams:  map[transport.StreamID]*stream{},
		tunnels:  map[transport.Address]*tunnel{},
	}
	b.removed.L = &b.mutex
	b.security.Store(security)
	if options.Tunnels != nil {
		b.plainTunnels.Store(new(*options.Tunnels))
	}
	if options.Poller != nil {
		b.polled = make([]byte, polledReadSize)
	}
	b.stopping, b.stop = context.WithCancel(context.Background())
	b.running.Go(b.readDatagrams)
	b.running.Go(b.writeDatagrams)
	b.running.Go(b.accept)
	return b, nil
}

// bindAttempts is how many free TCP ports are tried to find one that is also free for UDP.
const bindAttempts = 20

// bind opens both sockets on the same port.
func bind(address transport.Address, family string) (*net.UDPConn, *net.TCPListener, error) {
	for attempt := 1; ; attempt++ {
		listener, err := net.ListenTCP("tcp"+family, net.TCPAddrFromAddrPort(address))
		if err != nil {
			return nil, nil, bindError(address, "TCP", err)
		}
		port := listener.Addr().(*net.TCPAddr).AddrPort().Port()
		at := netip.AddrPortFrom(address.Addr(), port)
		packets, err := net.ListenUDP("udp"+family, net.UDPAddrFromAddrPort(at))
		if err == nil {
			return packets, listener, nil
		}
		_ = listener.Close()
		if address.Port() != 0 || attempt == bindAttempts {
			return nil, nil, bindError(address, "UDP", err)
		}
	}
}

// family returns the suffix that restricts a network name to the address's family. Without it, a
// socket that listens on all interfaces accepts both IPv4 and IPv6.
func (o Options) family(address transport.Address) string {
	switch {
	case address.Addr().Is4():
		return "4"
	case o.IPv6Only && address.Addr().IsUnspecified():
		return "6"
	}
	return ""
}

// bindError describes a failed bind without the wrapping of packages net and os.
func bindError(address transport.Address, protocol string, err error) error {
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		err = call.Err
	}
	return fmt.Errorf("bus %s: cannot listen on %s: %w", address, protocol, err)
}

// unmap converts an IPv4-mapped IPv6 address to IPv4.
func unmap(address transport.Address) transport.Address {
	return netip.AddrPortFrom(address.Addr().Unmap(), address.Port())
}

// LocalAddress implements transport.Bus. A bus that listens on all interfaces returns the
// unspecified address.
func (b *Bus) LocalAddress() transport.Address {
	return b.local
}

// Counters returns the drops so far.
func (b *Bus) Counters() Counters {
	return Counters{
		DatagramsDropped: b.datagramsDropped.Load(),
		DatagramsTooLong: b.datagramsTooLong.Load(),
		StreamsTooSlow:   b.streamsTooSlow.Load(),
		StreamsTooMany:   b.streamsTooMany.Load(),
	}
}

// deliver calls the receiver, unless the bus is closed.
func (b *Bus) deliver(call func(transport.Receiver)) {
	b.delivery.Lock()
	defer b.delivery.Unlock()
	if b.stopping.Err() == nil {
		call(b.receiver)
	}
}

// pause waits briefly after a socket error that may be temporary, such as a lack of memory or file
// descriptors.
func (b *Bus) pause() { b.pauseFor(20 * time.Millisecond) }

// pauseFor waits for the given time, or until the bus is closed.
func (b *Bus) pauseFor(d time.Duration) {
	select {
	case <-b.stopping.Done():
	case <-time.After(d):
	}
}

// flushTimeout limits how long Close spends sending the queued datagrams.
const flushTimeout = 100 * time.Millisecond

// Close implements transport.Bus. It first sends the queued datagrams, which may include a node's
// leave announcement. It waits for any running call to the receiver, so it must not be called from
// within one.
func (b *Bus) Close() error {
	b.mutex.Lock()
	first := !b.closed
	b.closed = true
	b.stop()
	for _, s := range b.streams {
		s.abort(nil)
	}
	b.mutex.Unlock()
	var err error
	if first {
		// This cannot fail while the socket is open.
		_ = b.packets.SetWriteDeadline(time.Now().Add(flushTimeout))
		<-b.written
		err = cmp.Or(b.packets.Close(), b.listener.Close())
	}
	b.running.Wait()
	return err
}
