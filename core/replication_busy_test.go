package core

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

// stall makes a node's last Step take a while: its messages leave at the end, and meanwhile its
// driver sends the busy signal.
func (g *testGroup) stall(node int, d time.Duration) {
	g.t.Helper()
	h := g.nodes[node]
	signal, streams, clock := h.node.BusySignal(), h.streams, h.clock
	from := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(17001+node))
	h.streams, g.mute[node] = nil, true
	for took := time.Duration(0); took < d; took += signal.Interval {
		h.clock.Now, h.clock.Wall = clock.Now-signal.Interval, clock.Wall-signal.Interval.Milliseconds()
		g.advance(signal.Interval)
		for _, effect := range signal.Datagrams {
			g.nodes[int(effect.To.Port())-17001].step(&Datagram{From: from, Bytes: effect.Bytes})
		}
	}
	h.clock.Now, h.clock.Wall, h.streams = clock.Now+d, clock.Wall+d.Milliseconds(), streams
	g.unmute(node)
}

func TestBusyPrimaryIsNotReplaced(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	unchanged := g.expectSameShard()
	g.nodes[0].send(0, request("SET", "a", "slow"))
	g.stall(0, 4*time.Second)
	if g.nodes[0].node.HoldsLease(g.nodes[0].clock.Now) {
		t.Error("the primary still has its lease")
	}
	g.crawlToReply("+OK\r\n")
	unchanged()
}

// The primary waits for a busy replica, but its signal is no lease.
func TestBusyReplicaStaysInSync(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	unchanged := g.expectSameShard()
	g.stall(1, 4*time.Second)
	if got := g.nodes[0].do(0, "GET before"); got != "" {
		t.Errorf("a read is answered with %q without a lease", got)
	}
	g.crawlToReply("$1\r\n1\r\n")
	unchanged()
}

// A primary that dies in a long step is replaced as soon as any other.
func TestFailoverAfterBusySignal(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.stall(0, 3*time.Second)
	g.mute[0] = true
	most := testOptions().Replication.Grace + 400*time.Millisecond
	for took := time.Duration(0); !strings.Contains(g.do(1, "SET a 1"), "+OK"); took += 10 * time.Millisecond {
		if took > most {
			t.Fatalf("no write is taken after %v", most)
		}
		g.advance(10 * time.Millisecond)
	}
}
