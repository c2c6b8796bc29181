package udp_test

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/testcert"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/internal/transporttest"
	"github.com/ember-cluster/ember/transport/udp"
)

// newTLS returns options with a new certificate, which trust only that certificate.
func newTLS(t *testing.T) udp.TLS {
	t.Helper()
	certificate, err := testcert.New(testcert.Template("node", "node"), nil)
	if err != nil {
		t.Fatal(err)
	}
	own, pool := []tls.Certificate{certificate.TLS}, certificate.Pool()
	return udp.TLS{
		Server: &tls.Config{Certificates: own, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert},
		Client: &tls.Config{Certificates: own, RootCAs: pool, ServerName: "node"},
	}
}

// A tlsBus is a bus with what it has received and reported.
type tlsBus struct {
	*udp.Bus
	log
	options  udp.TLS
	failures []string
}

// listenTLS opens a bus, which has no TLS if options is the zero value.
func (h *harness) listenTLS(options udp.TLS) *tlsBus {
	b := &tlsBus{options: options}
	b.options.OnFailure = func(_ transport.Address, err error) {
		locked{harness: h}.call(func() { b.failures = append(b.failures, err.Error()) })
	}
	h.options.TLS = nil
	if options.Server != nil {
		h.options.TLS = &b.options
	}
	b.Bus = h.listen(&b.log)
	return b
}

// send sends a datagram and a stream of five bytes.
func (b *tlsBus) send(to *tlsBus) {
	b.SendDatagram(to.LocalAddress(), []byte("hello"))
	b.SendStream(b.OpenStream(to.LocalAddress()), []byte("hello"))
}

func TestContractWithTLS(t *testing.T) {
	options := newTLS(t)
	transporttest.Run(t, func(t *testing.T) transporttest.Harness {
		h := newHarness(t, "127.0.0.1")
		h.options.TLS = &options
		return h
	})
}

func TestTLSRefusesUnknownNodes(t *testing.T) {
	own, foreign := newTLS(t), newTLS(t)
	foreign.Client.RootCAs = own.Client.RootCAs
	anonymous := udp.TLS{Server: own.Server, Client: &tls.Config{RootCAs: own.Client.RootCAs, ServerName: "node"}}
	for _, test := range []struct {
		name   string
		sender udp.TLS
		want   string
	}{
		{"plain", udp.TLS{}, "does not use TLS"},
		{"no certificate", anonymous, "didn't provide a certificate"},
		{"another authority", foreign, "certificate"},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := newHarness(t, "127.0.0.1")
			receiver, sender := h.listenTLS(own), h.listenTLS(test.sender)
			sender.send(receiver)
			h.Run(func() bool { return len(receiver.failures) == 2 && len(sender.closed) == 1 })
			if len(receiver.datagrams)+len(receiver.opened)+receiver.bytes != 0 {
				t.Errorf("the receiver got %+v", receiver.log)
			}
			for _, failure := range receiver.failures {
				if !strings.Contains(failure, test.want) {
					t.Errorf("the failure is %q", failure)
				}
			}
		})
	}
}

func TestTLSSendsNothingToAnUnknownNode(t *testing.T) {
	own, foreign := newTLS(t), newTLS(t)
	foreign.Server.ClientAuth = tls.NoClientCert
	h := newHarness(t, "127.0.0.1")
	sender, unknown := h.listenTLS(own), h.listenTLS(foreign)
	sender.send(unknown)
	h.Run(func() bool { return len(sender.failures) == 2 && len(sender.closed) == 1 })
	if len(unknown.datagrams)+unknown.bytes != 0 || !errors.Is(sender.reasons[0], transport.ErrReset) {
		t.Errorf("the unknown node got %+v, and the stream ended with %v", unknown.log, sender.reasons[0])
	}
}

// Each step of the change to TLS can talk to the one before it, in both directions.
func TestChangeToTLS(t *testing.T) {
	require := newTLS(t)
	prefer := require
	prefer.AcceptPlain = true
	accept := prefer
	accept.SendPlain = true
	steps := []udp.TLS{{}, accept, prefer, require}
	for i := range len(steps) - 1 {
		h := newHarness(t, "127.0.0.1")
		a, b := h.listenTLS(steps[i]), h.listenTLS(steps[i+1])
		a.send(b)
		b.send(a)
		h.Run(func() bool { return len(a.datagrams) == 1 && len(b.datagrams) == 1 && a.bytes == 5 && b.bytes == 5 })
	}
}

func TestSetTLSResetsPlainStreams(t *testing.T) {
	options := newTLS(t)
	options.AcceptPlain = true
	h := newHarness(t, "127.0.0.1")
	receiver, plain, encrypted := h.listenTLS(options), h.listenTLS(udp.TLS{}), h.listenTLS(options)
	plain.send(receiver)
	kept := encrypted.OpenStream(receiver.LocalAddress())
	h.Run(func() bool { return len(receiver.opened) == 2 && receiver.bytes == 5 })
	receiver.options.AcceptPlain = false
	receiver.SetTLS(receiver.options)
	h.Run(func() bool { return len(plain.closed) == 1 })
	encrypted.SendStream(kept, []byte("more"))
	h.Run(func() bool { return receiver.bytes == 9 })
}

// sources records where datagrams come from.
type sources struct {
	log
	from []transport.Address
}

func (s *sources) Datagram(from transport.Address, _ []byte) { s.from = append(s.from, from) }

func TestTLSSourcePort(t *testing.T) {
	options := newTLS(t)
	options.SourcePort = 7
	h := newHarness(t, "127.0.0.1")
	sender := h.listenTLS(options)
	var got sources
	sender.SendDatagram(h.listen(&got).LocalAddress(), nil)
	h.Run(func() bool { return len(got.from) == 1 })
	if want := netip.AddrPortFrom(h.address, 7); got.from[0] != want {
		t.Errorf("the datagram is from %v, want %v", got.from[0], want)
	}
}

func TestCloseFlushesTunnels(t *testing.T) {
	options := newTLS(t)
	h := newHarness(t, "127.0.0.1")
	sender, receiver := h.listenTLS(options), h.listenTLS(options)
	sender.SendDatagram(receiver.LocalAddress(), []byte("hello"))
	h.Run(func() bool { return len(receiver.datagrams) == 1 })
	sender.SendDatagram(receiver.LocalAddress(), []byte("goodbye"))
	if err := sender.Close(); err != nil {
		t.Fatal(err)
	}
	h.Run(func() bool { return slices.Contains(receiver.datagrams, "127.0.0.1 goodbye") })
}

// A peer that acknowledges nothing looks like a partition.
func TestSilentTunnelIsGivenUp(t *testing.T) {
	options := newTLS(t)
	server := options.Server.Clone()
	server.NextProtos = []string{"ember-datagrams/1"}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	h := newHarness(t, "127.0.0.1")
	h.options.ConnectTimeout = 3 * time.Second // it also limits the handshake, which must succeed
	h.listenTLS(options).SendDatagram(address(t, listener.Addr()), []byte("hello"))
	var connection net.Conn
	if connection, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	if got, _ := io.ReadAll(connection); !strings.HasSuffix(string(got), "hello") {
		t.Errorf("the peer read %q", got)
	}
}
