package netsim

import (
	"fmt"
	"testing"
	"time"
)

func TestTunnelDelaysDatagramsInsteadOfLosingThem(t *testing.T) {
	w, a, b := two(t, 1, Profile{Latency: time.Millisecond, Loss: 100_000, Duplicate: 500_000, Reorder: 500_000, Tunnels: true})
	var want []string
	for i := range 100 {
		want = append(want, fmt.Sprint(i))
		a.SendDatagram(at(2), []byte(want[i]))
		w.run(10 * time.Millisecond)
	}
	w.run(time.Minute)
	if last := b.times[len(b.times)-1]; last < 1100*time.Millisecond {
		t.Errorf("the last datagram arrives at %v, as if none had been retransmitted", last)
	}
	expect(t, b, want...)
}

func TestTunnelIsGivenUpWithoutAcknowledgements(t *testing.T) {
	w, a, b := two(t, 1, Profile{Latency: time.Millisecond, Tunnels: true})
	cut := w.network.Cut(ip(2), ip(1))
	a.SendDatagram(at(2), []byte("lost"))
	w.run(3 * time.Second)
	w.network.Lift(cut)
	a.SendDatagram(at(2), []byte("next"))
	w.run(time.Second)
	expect(t, b, "next")
	if pending := w.network.Pending(); pending != 0 {
		t.Errorf("%d deliveries are pending", pending)
	}
}

func TestMTUStopsOnlyLargePackets(t *testing.T) {
	w, a, b := two(t, 1, Profile{Latency: time.Millisecond})
	mtu := w.network.Impose(Condition{From: ips(1), MTU: 5})
	stream := a.OpenStream(at(2))
	w.run(time.Second)
	for _, data := range []string{"small", "too large", "next"} {
		a.SendDatagram(at(2), []byte(data))
		a.SendStream(stream, []byte(data))
	}
	w.run(time.Second)
	expect(t, b, "small", "next")
	if got := string(b.data[PeerStream(stream)]); got != "small" {
		t.Errorf("the stream has delivered %q", got)
	}
	w.network.Lift(mtu)
	w.run(5 * time.Second)
	if got := string(b.data[PeerStream(stream)]); got != "smalltoo largenext" {
		t.Errorf("after the repair the stream has delivered %q", got)
	}
}
