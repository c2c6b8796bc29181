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

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/relay"
)

// tlsPorts accepts the clients of the TLS ports. A goroutine runs each handshake, and then passes
// the connection to the driver, or to the relay if it came through the primary port.
type tlsPorts struct {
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
	keepAlive  atomic.Int64
	handshaker *clientio.Handshaker
	// open ends when cancel is called, and with it all handshakes.
	open   context.Context
	cancel context.CancelFunc
	ended  sync.WaitGroup
}

// handshakeTimeout is how long a client has to complete the handshake.
const handshakeTimeout = 10 * time.Second

// openTLSPorts opens the TLS ports. No client is accepted before start.
func openTLSPorts(flags *config.Flags, current *settings.Settings, config *tls.Config, log *slog.Logger) (_ *tlsPorts, err error) {
	p := &tlsPorts{log: log, handshaker: clientio.NewHandshaker(handshakeTimeout)}
	p.primaryPort = uint16(flags.TLSPrimaryPort)
	if p.listeners, err = listenForTLS(flags); err != nil {
		return nil, err
	}
	p.open, p.cancel = context.WithCancel(context.Background())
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
func (p *tlsPorts) start(clients clientio.Driver, relay *relay.Relay) {
	p.clients, p.relay = clients, relay
	p.serveListeners(p.listeners)
}

// accept adds listeners and serves them.
func (p *tlsPorts) accept(listeners []net.Listener) {
	p.listeners = append(p.listeners, listeners...)
	p.serveListeners(listeners)
}

func (p *tlsPorts) serveListeners(listeners []net.Listener) {
	for _, listener := range listeners {
		p.ended.Go(func() {
			clientio.AcceptLoop(listener, p.log, func(socket net.Conn) {
				if !p.clients.BeginHandshake() {
					socket.Close()
					return
				}
				p.ended.Go(func() { p.serve(socket.(*net.TCPConn)) })
			})
		})
	}
}

// serve is the goroutine of one client.
func (p *tlsPorts) serve(socket *net.TCPConn) {
	// best effort
	_ = socket.SetKeepAliveConfig(clientio.KeepAliveConfig(time.Duration(p.keepAlive.Load())))
	connection, err := p.handshaker.Handshake(p.open, socket, p.config.Load())
	p.clients.EndHandshake()
	if err != nil {
		socket.Close()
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
	detached, err := clientio.SocketOf(connection)
	if err != nil {
		p.log.Warn("cannot accept a client", "error", err)
		return
	}
	p.clients.Adopt(detached, from)
}

// levelOfFailure returns the level at which to log a failed handshake. A client that has only
// connected and left is a health check or a port scan.
func levelOfFailure(err error) slog.Level {
	hasLeft := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	if hasLeft || errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.Canceled) {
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

// closePrimaryPort stops accepting clients on tls-primary-port.
func (p *tlsPorts) closePrimaryPort() {
	p.listeners = slices.DeleteFunc(p.listeners, func(listener net.Listener) bool {
		isPrimaryPort := clientio.AddrPort(listener.Addr()).Port() == p.primaryPort
		if isPrimaryPort {
			listener.Close() // no data is at stake
		}
		return isPrimaryPort
	})
}

// closeListeners stops accepting clients.
func (p *tlsPorts) closeListeners() {
	clientio.CloseListeners(p.listeners)
	p.listeners = nil
}

// close ends the handshakes, and waits for all goroutines. The listeners and the relay must be
// closed.
func (p *tlsPorts) close() {
	p.cancel()
	p.ended.Wait()
}
