package udp_test

import (
	"net"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/transport/transporttest"
	"github.com/ember-cluster/ember/transport/udp"
)

func TestContractWithTunnels(t *testing.T) {
	transporttest.Run(t, func(t *testing.T) transporttest.Harness {
		h := newHarness(t, "127.0.0.1")
		h.options.Tunnels = &udp.Tunnels{Send: true}
		return h
	})
}

// Only a tunnel can name another source port than that of its sender.
func TestTunnelsCanBeTurnedOnAndOff(t *testing.T) {
	const forwarded = 7
	h := newHarness(t, "127.0.0.1")
	h.options.Tunnels = &udp.Tunnels{}
	var got sources
	receiver, sender := h.listen(&got), h.listen(&log{})
	for i, tunnels := range []bool{false, true, false} {
		sender.SetTunnels(udp.Tunnels{Send: tunnels, SourcePort: forwarded})
		sender.SendDatagram(receiver.LocalAddress(), []byte("hello"))
		h.Run(func() bool { return len(got.from) > i })
		if isTunneled := got.from[i].Port() == forwarded; isTunneled != tunnels || len(got.opened) > 0 {
			t.Errorf("with Send %v, a datagram comes from %v, and %d streams have opened", tunnels, got.from[i], len(got.opened))
		}
	}
}

func TestTLSRefusesAPlainTunnel(t *testing.T) {
	h := newHarness(t, "127.0.0.1")
	h.options.Tunnels = &udp.Tunnels{Send: true}
	receiver, sender := h.listenTLS(newTLS(t)), h.listenTLS(udp.TLS{})
	sender.SendDatagram(receiver.LocalAddress(), []byte("hello"))
	h.Run(func() bool { return len(receiver.failures) > 0 })
	if len(receiver.datagrams) > 0 || !strings.Contains(receiver.failures[0], "does not use TLS") {
		t.Errorf("the receiver got %+v, and reports %q", receiver.log, receiver.failures)
	}
}

func TestTunnelWithAnOversizedDatagramIsClosed(t *testing.T) {
	h := newHarness(t, "127.0.0.1")
	h.options.Tunnels = &udp.Tunnels{}
	receiver := h.listen(&log{})
	connection, err := net.Dial("tcp", receiver.LocalAddress().String())
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	if _, err := connection.Write([]byte{0xED, 0, 7, 0xFF, 0xFF}); err != nil {
		t.Fatal(err)
	}
	if n, err := connection.Read(make([]byte, 1)); err == nil || receiver.Counters().DatagramsTooLong != 1 {
		t.Errorf("read %d bytes and %v, and the counters are %+v", n, err, receiver.Counters())
	}
}
