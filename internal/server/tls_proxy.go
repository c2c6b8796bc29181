package server

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/relay"
)

// tlsProxy terminates TLS outside the loop. Each client has goroutines that decrypt its input and
// encrypt its output. The loop sees an ordinary client at the other end of a socket pair:
//
//	client ──TLS──► proxy ──socket pair──► Driver
//
// So limits, backpressure and graceful closing apply to TLS clients too.
type tlsProxy struct {
	listeners []net.Listener
	// primaryPort is tls-primary-port, whose clients go to relay instead of clients.
	primaryPort uint16
	relay       *relay.Relay
	clients     clientio.Driver
	log         *slog.Logger
	config      atomic.Pointer[tls.Config]
	// userField is tls-auth-clients-user.
	userField atomic.Pointer[string]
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

// openTLSProxy opens the TLS ports. No client is accepted before start.
func openTLSProxy(flags *config.Flags, current *settings.Settings, config *tls.Config, log *slog.Logger) (_ *tlsProxy, err error) {
	p := &tlsProxy{log: log, handshakes: make(chan struct{}, maxHandshakes), open: map[*tls.Conn]struct{}{}}
	p.primaryPort = uint16(flags.TLSPrimaryPort)
	if p.listeners, err = listenForTLS(flags); err != nil {
		return nil, err
	}
	p.config.Store(config)
	p.userField.Store(new(current.ClientUser))
	p.keepAlive.Store(current.TCPKeepalive * int64(time.Second))
	return p, nil
}

func listenForTLS(f *config.Flags) ([]net.Listener, error) {
	ports := []namedPort{{"tls-port", f.TLSPort}, {"tls-primary-port", f.TLSPrimaryPort}, {"tls-sentinel-port", f.TLSSentinelPort}}
	return listenOnAll(f, ports...)
}

// start begins accepting clients.
func (p *tlsProxy) start(clients clientio.Driver, relay *relay.Relay) {
	p.clients, p.relay = clients, relay
	p.serveListeners(p.listeners)
}

// accept adds listeners and serves them.
func (p *tlsProxy) accept(listeners []net.Listener) {
	p.listeners = append(p.listeners, listeners...)
	p.serveListeners(listeners)
}

func (p *tlsProxy) serveListeners(listeners []net.Listener) {
	for _, listener := range listeners {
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
		p.log.Log(context.Background(), levelOfFailure(err), "client closed: TLS handshake failed",
			"remote", socket.RemoteAddr().String(), "error", err)
		return
	}
	from := clientio.OriginOf(socket)
	from.TLS, from.Certified = true, certifiedNames(connection.ConnectionState(), *p.userField.Load())
	if from.Local.Port() == p.primaryPort {
		p.relay.Serve(connection, from)
		return
	}
	inner, outer, err := clientio.SocketPair()
	if err != nil {
		p.log.Warn("cannot accept a client", "error", err)
		return
	}
	defer inner.Close()
	p.clients.Adopt(outer, from)
	p.copyBoth(connection, socket, inner)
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

// levelOfFailure returns the level at which to log a failed handshake. A client that has only
// connected and left is a health check or a port scan.
func levelOfFailure(err error) slog.Level {
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, os.ErrDeadlineExceeded) {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

// maxCertified limits what certifiedNames returns, so that it fits into a frame of the relay.
const maxCertified = 1 << 10

// certifiedNames returns the names in a field of a client's verified certificate, in the format of
// core.ClientOpened.Certified.
func certifiedNames(state tls.ConnectionState, field string) (lines string) {
	if len(state.VerifiedChains) == 0 {
		return ""
	}
	var names []string
	switch leaf := state.VerifiedChains[0][0]; field {
	case "CN":
		names = []string{leaf.Subject.CommonName}
	case "URI":
		for _, uri := range leaf.URIs {
			names = append(names, uri.String())
		}
	}
	for _, name := range names {
		if name != "" && !strings.Contains(name, "\n") && len(lines)+len(name) < maxCertified {
			lines += name + "\n"
		}
	}
	return lines
}

// copyBoth copies in both directions until both have ended.
func (p *tlsProxy) copyBoth(connection *tls.Conn, socket *net.TCPConn, inner *net.UnixConn) {
	proxied := clientio.NewProxied(connection, socket, inner)
	var input sync.WaitGroup
	input.Go(func() {
		_ = proxied.CopyInput() // an error also ends the input
		_ = inner.CloseWrite()
	})
	if proxied.CopyOutput() == nil && connection.CloseWrite() == nil {
		// The client may still be sending, so give it time to see the close.
		_ = connection.SetReadDeadline(time.Now().Add(clientio.LingerTime))
	} else {
		_ = connection.Close() // one side is gone
		inner.Close()
	}
	input.Wait()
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

// closePrimaryPort stops accepting clients on tls-primary-port.
func (p *tlsProxy) closePrimaryPort() {
	p.listeners = slices.DeleteFunc(p.listeners, func(listener net.Listener) bool {
		isPrimaryPort := clientio.AddrPort(listener.Addr()).Port() == p.primaryPort
		if isPrimaryPort {
			listener.Close() // no data is at stake
		}
		return isPrimaryPort
	})
}

// closeListeners stops accepting clients.
func (p *tlsProxy) closeListeners() {
	clientio.CloseListeners(p.listeners)
	p.listeners = nil
}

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
