package clientio

import (
	"crypto/tls"
	"net"
	"os"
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
