package clientio

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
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
	// queue lets only one new handshake wait for computing. Otherwise a handshake would wait for a
	// whole burst at each of its steps, and none would end before the last began.
	queue handshakeQueue
}

// NewHandshaker returns a Handshaker for the current GOMAXPROCS. A client has the timeout for its
// handshake, not counting the time for which its first bytes wait for a processor.
func NewHandshaker(timeout time.Duration) *Handshaker {
	return &Handshaker{timeout: timeout, computing: make(chan struct{}, spareProcessors())}
}

// spareProcessors returns how many of Go's processors TLS may keep busy: all but one, if there are
// several.
func spareProcessors() int {
	processors := runtime.GOMAXPROCS(0)
	if processors == MinEpollProcessors {
		processors = min(processors, runtime.NumCPU()) // that many are for waiting, and may lack cores
	}
	return max(processors-1, 1)
}

// Handshake runs the server's side of a handshake, until ctx ends. Any goroutine may call it.
func (h *Handshaker) Handshake(ctx context.Context, socket *net.TCPConn, config *tls.Config) (*TLSConn, error) {
	remaining, err := h.awaitProcessor(ctx, socket)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	wire := &tlsWire{Conn: socket, computing: h.computing}
	connection := tls.Server(wire, config)
	err = socket.SetDeadline(time.Now().Add(remaining))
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

// awaitProcessor waits for a client's first bytes, and then takes computing unless the client has left.
// It returns what remains of the client's time, and closes the socket if ctx ends first.
func (h *Handshaker) awaitProcessor(ctx context.Context, socket *net.TCPConn) (remaining time.Duration, err error) {
	stop := context.AfterFunc(ctx, func() { socket.Close() })
	defer stop()
	deadline := time.Now().Add(h.timeout)
	if err := socket.SetReadDeadline(deadline); err != nil {
		return 0, err
	}
	if err := awaitInput(socket); err != nil {
		return 0, err
	}
	remaining = time.Until(deadline)
	if err := h.queue.awaitTurn(socket); err != nil {
		return 0, err
	}
	h.computing <- struct{}{}
	h.queue.passTurn()
	if InputEnded(socket) {
		<-h.computing
		return 0, io.EOF
	}
	return remaining, nil
}
