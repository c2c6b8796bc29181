package clientio

import (
	"context"
	"crypto/tls"
	"net"
	"os"
	"runtime"
	"sync/atomic"
)

// TLSConn is a client's TLS connection while goroutines use it: after its handshake, and while the
// primary port relays it. SocketOf passes it on to a driver, and Origin.Return gets it back.
type TLSConn struct {
	*tls.Conn
	wire   *tlsWire
	socket net.Conn
	// detached is set once SocketOf has taken the connection.
	detached atomic.Bool
}

// NetConn returns the TCP connection.
func (c *TLSConn) NetConn() net.Conn { return c.socket }

// Close closes the connection, unless SocketOf has taken it.
func (c *TLSConn) Close() error {
	if c.detached.Load() {
		return net.ErrClosed
	}
	return c.Conn.Close()
}

// tlsWire is what crypto/tls reads and writes: a socket, or memory while a driver has the client.
type tlsWire struct {
	net.Conn
	// computing is Handshaker.computing during the handshake, and nil after it.
	computing chan struct{}
	// inLoop is set while Read takes from in, and Write appends to out.
	inLoop  bool
	in, out []byte
}

func (w *tlsWire) Read(p []byte) (int, error) {
	if !w.inLoop {
		return w.await(w.Conn.Read, p)
	}
	if len(w.in) == 0 {
		// After a timeout, crypto/tls keeps an incomplete record and can be called again.
		return 0, os.ErrDeadlineExceeded
	}
	n := copy(p, w.in)
	w.in = w.in[n:]
	return n, nil
}

func (w *tlsWire) Write(p []byte) (int, error) {
	if !w.inLoop {
		return w.await(w.Conn.Write, p)
	}
	w.out = append(w.out, p...)
	return len(p), nil
}

// await reads or writes the socket, and lets another handshake compute meanwhile.
func (w *tlsWire) await(transfer func([]byte) (int, error), p []byte) (int, error) {
	if w.computing == nil {
		return transfer(p)
	}
	<-w.computing
	n, err := transfer(p)
	w.computing <- struct{}{}
	return n, err
}

// Handshaker runs the TLS handshakes of clients. They use all of Go's processors but one, because
// the event loop would otherwise queue for a processor after hundreds of them.
type Handshaker struct {
	// computing is a semaphore. A handshake holds it except while it waits for its socket.
	computing chan struct{}
}

// NewHandshaker returns a Handshaker for the current GOMAXPROCS.
func NewHandshaker() *Handshaker {
	return &Handshaker{computing: make(chan struct{}, spareProcessors())}
}

// spareProcessors returns how many of Go's processors TLS may keep busy: all but one, if there are
// several.
func spareProcessors() int { return max(runtime.GOMAXPROCS(0)-1, 1) }

// Handshake runs the server's side of a handshake, until ctx ends. Any goroutine may call it.
func (h *Handshaker) Handshake(ctx context.Context, socket *net.TCPConn, config *tls.Config) (*TLSConn, error) {
	wire := &tlsWire{Conn: socket, computing: h.computing}
	connection := tls.Server(wire, config)
	h.computing <- struct{}{}
	err := connection.HandshakeContext(ctx)
	<-h.computing
	if err != nil {
		return nil, err
	}
	wire.computing = nil
	// The client has usually sent the last message. Unless it has set TCP_NODELAY, its first
	// request waits until that is acknowledged, which the kernel would delay by 40 ms.
	acknowledgeNow(socket)
	return &TLSConn{Conn: connection, wire: wire, socket: socket}, nil
}
