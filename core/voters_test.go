package core

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// A voter whose log has failed answers clients and failure detection, and not the group: another votes in its place.
func TestVoterWithoutALogIsReplaced(t *testing.T) {
	g := newTestGroup(t, 6)
	before := g.nodes[0].node.State().Voters()
	if len(before) != 5 {
		t.Fatalf("voters %v", before)
	}
	leader := g.nodes[0].node.Consensus().Leader()
	broken := slices.IndexFunc(g.nodes, func(h *harness) bool { return slices.Contains(before, h.node.ID()) && h.node.ID() != leader })
	g.nodes[broken].step(&LogFailed{Reason: "the disk is gone"})
	id := g.nodes[broken].node.ID()
	for range 10 * int(testOptions().VoterReplacement/time.Second) / 2 {
		g.advance(100 * time.Millisecond)
	}
	if !slices.Contains(g.nodes[0].node.State().Voters(), id) {
		t.Error("a voter is replaced too soon")
	}
	for range 10 * int(testOptions().VoterReplacement/time.Second) {
		g.advance(100 * time.Millisecond)
	}
	for i, h := range g.nodes {
		if voters := h.node.State().Voters(); i != broken && (len(voters) != 5 || slices.Contains(voters, id)) {
			t.Errorf("node %d: voters %v, without a log %v", i, voters, id)
		}
	}
}

// A cluster that has just been made has more than one voter within a second: the first node may die then, and the others go on.
func TestAYoungClusterOutlivesItsFirstNode(t *testing.T) {
	n := newNetwork(t, 3)
	for i := 1; i < 3; i++ {
		n.expect(i, meetWords(0), "+OK\r\n")
	}
	n.mustAgree(0, 1, 2)
	n.run(time.Second)
	if voters := n.nodes[0].node.State().Voters(); len(voters) != 3 {
		t.Fatalf("voters %v", voters)
	}
	n.cut[0] = true
	n.run(3 * time.Second)
	if n.nodes[1].node.Consensus().Leader() != n.nodes[2].node.Consensus().Leader() || n.nodes[1].node.Consensus().Leader() == n.nodes[0].node.ID() {
		t.Error("nobody leads without the first node")
	}
}

// Whoever waits for a new cluster to outlive its first node asks INFO.
func TestVotersCountWhenTheyVote(t *testing.T) {
	n := newNetwork(t, 3)
	n.expect(1, meetWords(0), "+OK\r\n")
	n.expect(2, meetWords(0), "+OK\r\n")
	n.slow = map[int]bool{1: true, 2: true}
	n.run(time.Second)
	if chosen, info := len(n.nodes[0].node.State().Voters()), n.do(0, "INFO cluster"); chosen != 3 || !strings.Contains(info, "cluster_voters:1\r\n") {
		t.Errorf("%d are chosen, whose disks have nothing of it: %q", chosen, info)
	}
	n.slow = nil
	n.run(2 * time.Second)
	if info := n.do(0, "INFO cluster"); !strings.Contains(info, "cluster_voters:3\r\n") {
		t.Errorf("in the end: %q", info)
	}
}
