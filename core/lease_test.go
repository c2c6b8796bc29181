package core

import (
	"strings"
	"testing"
)

// A primary is cut off for longer than the node timeout. Waiting commands are then refused, and
// connections with executed writes are closed, so that clients can look for the new primary.
func TestIsolatedPrimaryReleasesItsClients(t *testing.T) {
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
			t.Errorf("a write with an unknown outcome got %q, closed: %t", got, h.closed[writer])
		}
		for client, want := range map[ClientID]string{reader: clusterDown + clusterDown, counter: clusterDown, popper: clusterDown} {
			if got := h.take(client); got != want {
				t.Errorf("client %d got %q, want %q", client, got, want)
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

// All other nodes are mute, so none takes over.
func TestPrimaryServesAgainWithANewLease(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1], g.mute[2] = true, true
	g.pass(8)
	g.expect(0, "GET before", clusterDown)
	g.unmute(2)
	g.awaitReply(0, "GET before", "$1\r\n1\r\n")
	g.expect(0, "SET a 1", "+OK\r\n")
}

// MEET is how such a primary finds its cluster after all nodes have changed address.
func TestPrimaryWithoutLeaseAcceptsMeet(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1], g.mute[2] = true, true
	g.pass(2)
	g.do(0, "CLUSTER MEET 127.0.0.1 7009")
	g.pass(7)
	if got := g.nodes[0].take(0); !strings.HasPrefix(got, "-ERR No node answered") {
		t.Errorf("CLUSTER MEET: %q", got)
	}
}
