package core

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

// If its host is lost before the join is committed, a node joins through another member that the
// host named. It remembers them across a restart.
func TestAnotherMemberReplacesALostHost(t *testing.T) {
	n := newNetwork(t, 3)
	n.expect(0, "CLUSTER ADDSLOTS 5", "+OK\r\n")
	n.expect(1, meetWords(0), "+OK\r\n")
	n.joinUntilCut(t, 2, 1)
	n.restart(2)
	n.run(10 * time.Second)
	if n.nodes[2].node.Joining() {
		t.Error("it still waits for its host")
	}
	n.cut[1] = false
	n.mustAgree(0, 1, 2)
}

// If its host changes address before the join is committed, a node finds it through a seed peer.
func TestMovedHostIsFoundThroughSeeds(t *testing.T) {
	n := newNetwork(t, 2)
	options := networkOptions(1)
	options.SeedPeers = []netip.AddrPort{busOf(7)}
	n.restartWith(1, options)
	n.run(time.Second)
	n.joinUntilCut(t, 1, 0)
	n.cut[0] = false
	n.moved = map[int]int{0: 7}
	n.restartWith(0, networkOptions(7))
	n.run(10 * time.Second)
	n.mustAgree(0, 1)
}

// joinUntilCut starts a join and then cuts the host off.
func (n *network) joinUntilCut(t *testing.T, joiner, host int) {
	n.nodes[joiner].send(0, request(strings.Fields(meetWords(host))...))
	for range 1000 {
		if n.nodes[joiner].node.Joining() {
			break
		}
		n.run(time.Millisecond)
	}
	n.cut[host] = true
	n.run(time.Second)
	if !n.nodes[joiner].node.Joining() {
		t.Fatal("it is not joining")
	}
}
