package clientio

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"runtime"
	"time"
)

// Handshaker runs the TLS handshakes of clients. They use all of Go's processors but one, because
// the event loop would otherwise queue for a processor after hundreds of them.
type Handshaker struct {
	timeout time.Duration
	// computing is a semaphore. A handshake holds it except while it waits for its socket.
	computing chan struct{}
	// next is held by the one new handshake that may queue for computing. Otherwise a handshake
	// would wait for a whole burst at each of its steps, and none would end before the last began.
	next chan struct{}
}

// NewHandshaker returns a Handshaker for the current GOMAXPROCS. A client has the timeout for its
// handshake, not counting the time for which its first bytes wait for a processor.
func NewHandshaker(timeout time.Duration) *Handshaker {
	return &Handshaker{timeout: timeout, computing: make(chan struct{}, spareProcessors()), next: make(chan struct{}, 1)}
}

// spareProcessors returns how many of Go's processors TLS may keep busy: all but one, if there are
// several.
func spareProcessors() int { return max(runtime.GOMAXPROCS(0)-1, 1) }

// Handshake runs the server's side of a handshake, until ctx ends. Any goroutine may call it.
func (h *Handshaker) Handshake(ctx context.Context, socket *net.TCPConn, config *tls.Config) (*TLSConn, error) {
	deadline := time.Now().Add(h.timeout)
	if err := awaitHello(ctx, socket, deadline); err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	remaining := time.Until(deadline)
	h.next <- struct{}{}
	h.computing <- struct{}{}
	<-h.next
	wire := &tlsWire{Conn: socket, computing: h.computing}
	connection := tls.Server(wire, config)
	err := socket.SetDeadline(time.Now().Add(remaining))
	if err == nil {
		err = connection.HandshakeContext(ctx)
	}
	<-h.computing
	if err != nil {
		return nil, err
	}
	wire.computing = nil
	// The client has usually sent the last message. Unless it has set TCP_NODELAY, its first
	// request waits until that is acknowledged, which the kernel would delay by 40 ms.
	acknowledgeNow(socket)
	return &TLSConn{Conn: connection, wire: wire, socket: socket}, socket.SetDeadline(time.Time{})
}

// awaitHello waits for a client's first bytes. It closes the socket if ctx ends first.
func awaitHello(ctx context.Context, socket *net.TCPConn, deadline time.Time) error {
	stop := context.AfterFunc(ctx, func() { socket.Close() })
	defer stop()
	if err := socket.SetReadDeadline(deadline); err != nil {
		return err
	}
	return awaitInput(socket)
}
