package relay

import (
	"bytes"
	"errors"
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
func pump(down Conn, up upstream) (session []byte) {
	proxied := clientio.NewProxied(down, socketOf(down), up)
	var input sync.WaitGroup
	defer input.Wait()
	defer up.Close()
	input.Go(func() {
		_ = proxied.CopyInput() // an error also ends the input
		_ = up.CloseWrite()
		// Closing a socket with unread input would reset it, and the client could lose a reply.
		_ = clientio.Copy(io.Discard, down)
	})
	err := proxied.CopyOutput()
	if err == nil && up.returned() {
		_ = down.SetReadDeadline(time.Unix(1, 0)) // ends the input without losing any
		if session, err = up.readSession(); err == nil {
			return session
		}
	}
	if err == nil {
		linger(down)
	} else {
		_ = down.Close()
	}
	return nil
}

// linger ends a client's output, and ends its input once it has had time to read that.
func linger(c Conn) {
	_ = c.CloseWrite() // on error, reading ends too
	_ = c.SetReadDeadline(time.Now().Add(clientio.LingerTime))
}

// pair is an upstream to this node's driver, through a socket pair.
type pair struct {
	*net.UnixConn
	// limit bounds the input that is added to a returned session.
	limit int64

	mutex sync.Mutex
	// outer is the driver's end, once the driver has returned it.
	outer  net.Conn
	closed bool

	// collecting waits for the goroutine that sets session and err.
	collecting sync.WaitGroup
	session    []byte
	err        error
}

var errSessionTooLarge = errors.New("the session exceeds client-query-buffer-limit")

// onReturn is the pair's clientio.Origin.Return. It collects the rest of the input at once, because
// the client may not read its last replies before it has written that.
func (p *pair) onReturn(outer net.Conn, session []byte) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.closed || outer.(*net.UnixConn).CloseWrite() != nil {
		outer.Close()
		return
	}
	p.outer = outer
	p.collecting.Go(func() {
		defer outer.Close()
		whole := bytes.NewBuffer(session)
		var n int64
		if n, p.err = whole.ReadFrom(io.LimitReader(outer, p.limit)); n == p.limit {
			p.err = errSessionTooLarge
		}
		p.session = whole.Bytes()
	})
}

func (p *pair) returned() bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.outer != nil
}

func (p *pair) readSession() ([]byte, error) {
	p.collecting.Wait()
	return p.session, p.err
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
