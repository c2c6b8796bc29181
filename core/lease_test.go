package core

import (
	"strings"
	"testing"
)

// TestIsolatedPrimaryLetsItsClientsGo has a primary hear nobody for longer than the node timeout. Who waits is refused then, or loses the connection if the command was
// executed: either way a client can look for the new primary.
func TestIsolatedPrimaryLetsItsClientsGo(t *testing.T) {
	eachLog(t, func(t *testing.T, options func() Options) {
		g := newReplicatedGroup(t, options)
		g.expect(0, "CONFIG SET cluster-allow-reads-when-down yes", "+OK\r\n")
		h := g.nodes[0]
		const writer, reader, counter, popper = 1, 2, 3, 4
		for client := range ClientID(popper) {
			h.open(client + 1)
		}
		h.send(popper, "BLPOP queue 0\r\n")
		g.mute[0] = true
		h.send(writer, "SET a open\r\n")
		g.pass(2)
		h.send(reader, "GET a\r\nGET before\r\n")
		h.send(counter, "DBSIZE\r\n")
		g.pass(4)
		if got := h.take(writer) + h.take(reader) + h.take(counter) + h.take(popper); got != "" || h.closed[writer] {
			t.Fatalf("before the node timeout: %q, closed: %t", got, h.closed[writer])
		}
		g.pass(2)
		if got := h.take(writer); got != "" || !h.closed[writer] {
			t.Errorf("a write of unknown outcome is answered %q, closed: %t", got, h.closed[writer])
		}
		for client, want := range map[ClientID]string{reader: clusterDown + clusterDown, counter: clusterDown, popper: clusterDown} {
			if got := h.take(client); got != want {
				t.Errorf("client %d is told %q, want %q", client, got, want)
			}
		}
		g.expect(0, "SET b 1", clusterDown)
		if got := g.do(0, "CLUSTER INFO"); !strings.Contains(got, "cluster_state:fail") {
			t.Errorf("CLUSTER INFO: %q", got)
		}
		g.unmute(0)
		g.awaitReply(0, "GET a", "-MOVED 15495 127.0.0.1:7002")
	})
}

// TestPrimaryServesAgainWithItsLease has all others silent, so that nobody takes over.
func TestPrimaryServesAgainWithItsLease(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1], g.mute[2] = true, true
	g.pass(8)
	g.expect(0, "GET before", clusterDown)
	g.unmute(2)
	g.awaitReply(0, "GET before", "$1\r\n1\r\n")
	g.expect(0, "SET a 1", "+OK\r\n")
}

// TestPrimaryWithoutLeaseMeetsOthers: that is how it finds its cluster when all nodes have moved.
func TestPrimaryWithoutLeaseMeetsOthers(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1], g.mute[2] = true, true
	g.pass(2)
	g.do(0, "CLUSTER MEET 127.0.0.1 7009")
	g.pass(7)
	if got := g.nodes[0].take(0); !strings.HasPrefix(got, "-ERR No node has answered") {
		t.Errorf("CLUSTER MEET: %q", got)
	}
}
