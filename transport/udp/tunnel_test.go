package udp_test

import (
	"net"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/transport/internal/transporttest"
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

// Only the first bus has the fallback, and the second stands for a peer that is never heard over UDP.
func TestFallbackLastsUntilThePeerIsHeardOverUDP(t *testing.T) {
	const forwarded = 7
	h := newHarness(t, "127.0.0.1")
	h.options.Tunnels = &udp.Tunnels{}
	var got, answers sources
	sender, receiver := h.listen(&answers), h.listen(&got)
	sender.SetTunnels(udp.Tunnels{Fallback: true, SourcePort: forwarded})
	lastIsTunneled := func() bool { return len(got.from) > 0 && got.from[len(got.from)-1].Port() == forwarded }
	var firstIsTunneled bool // got may be read only inside Run, because more datagrams are on their way
	h.Run(func() bool {
		sender.SendDatagram(receiver.LocalAddress(), []byte("hello"))
		firstIsTunneled = len(got.from) > 0 && got.from[0].Port() == forwarded
		return lastIsTunneled()
	})
	if firstIsTunneled {
		t.Error("the first datagram has not tried UDP")
	}
	receiver.SendDatagram(sender.LocalAddress(), []byte("hello"))
	h.Run(func() bool { return len(answers.from) > 0 })
	h.Run(func() bool {
		sender.SendDatagram(receiver.LocalAddress(), []byte("hello"))
		return !lastIsTunneled()
	})
}
