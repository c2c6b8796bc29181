package udp

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// TLS configures a bus that runs on TLS. Each stream is then a TLS connection, and datagrams travel
// through one more connection to each peer, because TLS has no datagrams.
type TLS struct {
	// Server configures inbound connections, and Client outbound ones. Both are required. The bus
	// sets their NextProtos. Peers are dialed by address, so Client needs either a ServerName or
	// its own verification.
	Server, Client *tls.Config
	// SendPlain and AcceptPlain let a running cluster change over. The first makes the bus send
	// without TLS. The second makes it receive without TLS too. It tells the two apart by a
	// stream's first bytes, so it reports an inbound stream only when they arrive, or after
	// ConnectTimeout.
	SendPlain, AcceptPlain bool
	// SourcePort is the port that peers see as the source of datagrams. Set it if they reach the
	// bus through a forwarded port. The default is the port on which the bus listens.
	SourcePort uint16
	// OnFailure, if set, is called for each failed handshake, and for what arrives without TLS and
	// is refused. Any goroutine may call it, and it must not block.
	OnFailure func(peer transport.Address, err error)
}

// The application protocols (ALPN) tell the two kinds of connection apart. They also keep a peer
// from being led to another service that uses the same certificate.
const (
	streamProtocol   = "ember-stream/1"
	datagramProtocol = "ember-datagrams/1"
)

var (
	errPlain    = errors.New("the peer does not use TLS")
	errProtocol = errors.New("the peer uses TLS, but is not a cluster bus")
)

// clientHello is how every TLS connection begins: a handshake record of major version 3.
var clientHello = []byte{0x16, 0x03}

// security is a TLS with the configurations for each use.
type security struct {
	TLS
	accept, dialStream, dialTunnel *tls.Config
}

func newSecurity(options TLS) *security {
	if options.Server == nil || options.Client == nil {
		panic("udp: TLS needs both Server and Client")
	}
	offer := func(config *tls.Config, protocols ...string) *tls.Config {
		config = config.Clone()
		config.NextProtos = protocols
		// Each connection is verified against the current authorities.
		config.SessionTicketsDisabled = true
		return config
	}
	return &security{
		TLS:        options,
		accept:     offer(options.Server, streamProtocol, datagramProtocol),
		dialStream: offer(options.Client, streamProtocol),
		dialTunnel: offer(options.Client, datagramProtocol),
	}
}

// sendsTLS, acceptsPlain and report may be called on nil, which is the security of a bus without TLS.
func (s *security) sendsTLS() bool     { return s != nil && !s.SendPlain }
func (s *security) acceptsPlain() bool { return s == nil || s.AcceptPlain }

func (s *security) allowsPlain(inbound bool) bool {
	if inbound {
		return s.acceptsPlain()
	}
	return !s.sendsTLS()
}

func (s *security) report(peer transport.Address, err error) {
	if s != nil && s.OnFailure != nil {
		s.OnFailure(peer, err)
	}
}

// SetTLS replaces the bus's TLS options, as when certificates are renewed. TLS connections stay
// open. Plain streams are reset if the new options would not allow them. It panics if the bus was
// opened without Options.TLS.
func (b *Bus) SetTLS(options TLS) {
	if b.security.Load() == nil {
		panic("udp: SetTLS on a bus without Options.TLS")
	}
	b.security.Store(newSecurity(options))
	b.mutex.Lock()
	defer b.mutex.Unlock()
	for _, s := range b.streams {
		s.resetIfForbidden()
	}
}

// resetIfForbidden ends a plain stream that the bus's current TLS options do not allow.
func (s *stream) resetIfForbidden() {
	s.mutex.Lock()
	plain := s.connection != nil && !isTLS(s.connection)
	s.mutex.Unlock()
	if plain && !s.bus.security.Load().allowsPlain(s.inbound) {
		s.abort(fmt.Errorf("%w: %w", transport.ErrReset, errPlain))
	}
}

// dialTLS makes the client's handshake on a connection, within ConnectTimeout.
func (b *Bus) dialTLS(ctx context.Context, connection *net.TCPConn, config *tls.Config) (*tlsSocket, error) {
	w := &wire{Conn: connection}
	return b.handshake(ctx, &tlsSocket{Conn: tls.Client(w, config), wire: w, tcp: connection})
}

// acceptSocket makes the server's handshake on a connection. If the peer does not begin one and that
// is allowed, it returns a plain socket. security may be nil.
func (b *Bus) acceptSocket(ctx context.Context, connection *net.TCPConn, security *security) (socket, error) {
	first, err := b.readFirst(ctx, connection)
	switch {
	case security != nil && bytes.Equal(first, clientHello):
		w := &wire{Conn: connection, in: first}
		return b.handshake(ctx, &tlsSocket{Conn: tls.Server(w, security.accept), wire: w, tcp: connection})
	case security.acceptsPlain():
		plain := newNetSocket(connection)
		plain.first = first
		return plain, nil // its next read fails again, unless err is the timeout
	case len(first) > 0:
		return nil, errPlain
	}
	return nil, err
}

// readFirst reads as many bytes as show whether a connection begins with clientHello.
func (b *Bus) readFirst(ctx context.Context, connection *net.TCPConn) (first []byte, err error) {
	unregister := context.AfterFunc(ctx, func() { connection.Close() })
	defer unregister()
	// If this fails, so does Read.
	_ = connection.SetReadDeadline(time.Now().Add(b.options.ConnectTimeout))
	first = make([]byte, 0, len(clientHello))
	for err == nil && len(first) < len(clientHello) && bytes.HasPrefix(clientHello, first) {
		var n int
		n, err = connection.Read(first[len(first):cap(first)])
		first = first[:len(first)+n]
	}
	_ = connection.SetReadDeadline(time.Time{})
	return first, err
}

func (b *Bus) handshake(ctx context.Context, s *tlsSocket) (*tlsSocket, error) {
	ctx, cancel := context.WithTimeout(ctx, b.options.ConnectTimeout)
	defer cancel()
	if err := s.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	s.protocol = s.ConnectionState().NegotiatedProtocol
	if s.protocol == "" {
		return nil, errProtocol
	}
	return s, nil
}

// tlsSocket is a socket that is encrypted. The stream's own goroutine reads it.
type tlsSocket struct {
	*tls.Conn
	wire     *wire
	tcp      *net.TCPConn
	protocol string
}

func isTLS(s socket) bool {
	_, encrypted := s.(interface{ encrypts() })
	return encrypted
}

func (s *tlsSocket) encrypts() {}

func (s *tlsSocket) receive(deliver func([]byte)) error { return readAll(s.Conn, deliver) }

// tryWrite writes nothing, because a record cannot be written in part.
func (s *tlsSocket) tryWrite([]byte) int { return 0 }

func (s *tlsSocket) expireAt(deadline time.Time) {
	_ = s.SetReadDeadline(deadline) // fails only if the connection is already closed
}

// Close closes the TCP connection. Closing the TLS connection would wait to send an alert.
func (s *tlsSocket) Close() error { return s.tcp.Close() }
