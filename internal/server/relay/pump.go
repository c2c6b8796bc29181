package relay

import (
	"bytes"
	"io"
	"net"
	"sync"
	"time"

	"github.com/ember-cluster/ember/internal/server/clientio"
)

// Conn is a client's TCP or TLS connection.
type Conn interface {
	net.Conn
	CloseWrite() error
}

// downstream is the side of a pump that faces the client.
type downstream interface {
	io.ReadWriteCloser
	// interrupt makes Read end soon, without losing input.
	interrupt()
	// linger ends the output, and makes Read end once the client has had time to read it.
	linger()
}

// upstream is the side of a pump that faces the primary.
type upstream interface {
	io.ReadWriteCloser
	CloseWrite() error
	// returned reports whether Read has ended because the primary has returned the client.
	returned() bool
	// readSession returns that client's session, including all input up to CloseWrite.
	readSession() ([]byte, error)
}

// pump copies in both directions, and closes up at the end. It returns the client's session if the
// primary has returned it, and otherwise nil.
func pump(down downstream, up upstream) (session []byte) {
	var input sync.WaitGroup
	defer input.Wait()
	defer up.Close()
	input.Go(func() {
		_ = clientio.Copy(up, down) // an error also ends the input
		_ = up.CloseWrite()
		// Closing a socket with unread input would reset it, and the client could lose a reply.
		_ = clientio.Copy(io.Discard, down)
	})
	err := clientio.Copy(down, up)
	if err == nil && up.returned() {
		down.interrupt()
		if session, err = up.readSession(); err == nil {
			return session
		}
	}
	if err == nil {
		down.linger()
	} else {
		_ = down.Close()
	}
	return nil
}

// client is a downstream on the client's own connection.
type client struct{ Conn }

func (c client) interrupt() { _ = c.SetReadDeadline(time.Unix(1, 0)) }

func (c client) linger() {
	_ = c.CloseWrite() // on error, reading ends too
	_ = c.SetReadDeadline(time.Now().Add(clientio.LingerTime))
}

// pair is an upstream to this node's driver, through a socket pair.
type pair struct {
	*net.UnixConn

	mutex sync.Mutex
	// outer is the driver's end, once the driver has returned it with session.
	outer   net.Conn
	session []byte
	closed  bool
}

// onReturn is the pair's clientio.Origin.Return.
func (p *pair) onReturn(outer net.Conn, session []byte) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.closed || outer.(*net.UnixConn).CloseWrite() != nil {
		outer.Close()
		return
	}
	p.outer, p.session = outer, session
}

func (p *pair) returned() bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.outer != nil
}

func (p *pair) readSession() ([]byte, error) {
	session := bytes.NewBuffer(p.session)
	_, err := session.ReadFrom(p.outer)
	return session.Bytes(), err
}

// Close implements io.Closer.
func (p *pair) Close() error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.closed = true; p.outer != nil {
		p.outer.Close()
	}
	return p.UnixConn.Close()
}
