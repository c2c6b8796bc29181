package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/config"
)

// tlsProxy terminates TLS outside the loop. Each client has goroutines that decrypt its input and
// encrypt its output. The loop sees an ordinary client at the other end of a socket pair:
//
//	client ──TLS──► proxy ──socket pair──► Driver
//
// So limits, backpressure and graceful closing apply to TLS clients too.
type tlsProxy struct {
	listeners []net.Listener
	clients   clientio.Driver
	log       *slog.Logger
	config    atomic.Pointer[tls.Config]
	// keepAlive is tcp-keepalive for new connections, in nanoseconds.
	keepAlive atomic.Int64
	// handshakes is a semaphore that limits concurrent handshakes.
	handshakes chan struct{}
	ended      sync.WaitGroup

	mutex sync.Mutex
	// open is the set of connections. It is nil once the proxy is closed.
	open map[*tls.Conn]struct{}
}

const (
	// handshakeTimeout is how long a client has to complete the handshake.
	handshakeTimeout = 10 * time.Second
	// maxHandshakes limits the memory held by clients that never complete it.
	maxHandshakes = 512
)

// openTLSProxy opens the TLS port. No client is accepted before start.
func openTLSProxy(c *config.Config, current *settings.Settings, log *slog.Logger) (*tlsProxy, error) {
	config, err := tlsConfig(&current.TLSSettings)
	if err != nil {
		return nil, err
	}
	p := &tlsProxy{log: log, handshakes: make(chan struct{}, maxHandshakes), open: map[*tls.Conn]struct{}{}}
	if p.listeners, err = listenOn(uint16(c.TLSPort), &c.Flags); err != nil {
		return nil, fmt.Errorf("tls-port %d: %w", c.TLSPort, err)
	}
	p.config.Store(config)
	p.keepAlive.Store(current.TCPKeepalive * int64(time.Second))
	return p, nil
}

// start begins accepting clients.
func (p *tlsProxy) start(clients clientio.Driver) {
	p.clients = clients
	for _, listener := range p.listeners {
		p.ended.Go(func() {
			clientio.AcceptLoop(listener, p.log, func(socket net.Conn) {
				p.handshakes <- struct{}{}
				p.ended.Go(func() { p.serve(socket.(*net.TCPConn)) })
			})
		})
	}
}

// serve is the goroutine of one client.
func (p *tlsProxy) serve(socket *net.TCPConn) {
	// best effort
	_ = socket.SetKeepAliveConfig(clientio.KeepAliveConfig(time.Duration(p.keepAlive.Load())))
	connection := tls.Server(socket, p.config.Load())
	defer connection.Close()
	if !p.track(connection) {
		return
	}
	defer p.untrack(connection)
	err := handshake(connection)
	<-p.handshakes
	if err != nil {
		p.log.Debug("client closed: TLS handshake failed", "remote", socket.RemoteAddr().String(), "error", err)
		return
	}
	inner, outer, err := clientio.SocketPair()
	if err != nil {
		p.log.Warn("cannot accept a client", "error", err)
		return
	}
	defer inner.Close()
	from := clientio.OriginOf(socket)
	from.TLS = true
	p.clients.Adopt(outer, from)
	p.relay(connection, inner)
}

func handshake(connection *tls.Conn) error {
	if err := connection.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	if err := connection.Handshake(); err != nil {
		return err
	}
	return connection.SetDeadline(time.Time{})
}

// relay copies in both directions until both have ended.
func (p *tlsProxy) relay(connection *tls.Conn, inner *net.UnixConn) {
	var input sync.WaitGroup
	input.Go(func() {
		_ = copyBytes(inner, connection) // an error also ends the input
		_ = inner.CloseWrite()
	})
	if copyBytes(connection, inner) == nil && connection.CloseWrite() == nil {
		// The client may still be sending, so give it time to see the close.
		_ = connection.SetReadDeadline(time.Now().Add(clientio.LingerTime))
	} else {
		_ = connection.Close() // one side is gone
		inner.Close()
	}
	input.Wait()
}

const (
	// minRelay is the buffer size of an idle connection, and maxRelay that of a busy one.
	minRelay = 2 << 10
	maxRelay = 64 << 10
)

// copyBytes copies until EOF. It resizes its buffer to the traffic, so that idle connections use
// little memory.
func copyBytes(to io.Writer, from io.Reader) error {
	buffer := make([]byte, minRelay)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			if _, err := to.Write(buffer[:n]); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case n == len(buffer) && n < maxRelay:
			buffer = make([]byte, maxRelay)
		case n < minRelay && len(buffer) > minRelay:
			buffer = make([]byte, minRelay)
		}
	}
}

// track registers a connection. It reports false if the proxy is closed.
func (p *tlsProxy) track(connection *tls.Conn) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.open == nil {
		<-p.handshakes
		return false
	}
	p.open[connection] = struct{}{}
	return true
}

func (p *tlsProxy) untrack(connection *tls.Conn) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	delete(p.open, connection)
}

// closeListeners stops accepting clients.
func (p *tlsProxy) closeListeners() { clientio.CloseListeners(p.listeners) }

// close ends all connections after the loop has closed its side. Pending output has grace to be
// sent.
func (p *tlsProxy) close(grace time.Duration) {
	p.mutex.Lock()
	for connection := range p.open {
		_ = connection.SetDeadline(time.Now().Add(grace)) // fails only if already closed
	}
	p.open = nil
	p.mutex.Unlock()
	p.ended.Wait()
}
