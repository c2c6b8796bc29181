package core

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// A voter whose node log has failed still answers clients and probes, but not raft. Another node
// replaces it.
func TestVoterWithFailedLogIsReplaced(t *testing.T) {
	t.Parallel()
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
			t.Errorf("node %d: voters %v, with a failed log %v", i, voters, id)
		}
	}
}

// A new cluster has several voters within a second, and then survives the loss of its first node.
func TestNewClusterSurvivesItsFirstNode(t *testing.T) {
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
		t.Error("there is no leader without the first node")
	}
}

// INFO shows when a new cluster can survive the loss of its first node.
func TestInfoCountsOnlyEffectiveVoters(t *testing.T) {
	n := newNetwork(t, 3)
	n.expect(1, meetWords(0), "+OK\r\n")
	n.expect(2, meetWords(0), "+OK\r\n")
	n.slow = map[int]bool{1: true, 2: true}
	n.run(time.Second)
	if chosen, info := len(n.nodes[0].node.State().Voters()), n.do(0, "INFO cluster"); chosen != 3 || !strings.Contains(info, "cluster_voters:1\r\n") {
		t.Errorf("%d voters are chosen, but their disks do not have it: %q", chosen, info)
	}
	n.slow = nil
	n.run(2 * time.Second)
	if info := n.do(0, "INFO cluster"); !strings.Contains(info, "cluster_voters:3\r\n") {
		t.Errorf("in the end: %q", info)
	}
}

// Three of six nodes stop in turn, long before the leader would replace any. The others must then
// survive a failure.
func TestStoppingVoterPassesItsVoteOn(t *testing.T) {
	t.Parallel()
	g := newTestGroup(t, 6)
	stopped, stopNodes := g.watchStops()
	var left []int
	for i, h := range g.nodes {
		if len(left) == 3 || !slices.Contains(h.node.State().Voters(), h.node.ID()) {
			continue
		}
		left = append(left, i)
		h.step(&End{HandOver: true})
		g.within(time.Second, "the node stops", func() bool { return stopped[i] })
		stopNodes()
		g.advance(100 * time.Millisecond)
	}
	for i, h := range g.nodes {
		group := h.node.Consensus().Status()
		votes := slices.Contains(group.Voters, h.node.ID()) && len(group.Voters) == 3 && len(group.Outgoing) == 0
		if !stopped[i] && !votes {
			t.Errorf("the nodes %v have stopped, and node %d has the raft group %+v", left, i, group)
		}
	}
}

func TestStoppingVoterStaysOneOfTheLastThree(t *testing.T) {
	g := newTestGroup(t, 3)
	stopped, _ := g.watchStops()
	g.nodes[1].step(&End{HandOver: true})
	if g.settle(); !stopped[1] || len(g.nodes[0].node.State().Voters()) != 3 {
		t.Errorf("stopped: %t, voters: %v", stopped[1], g.nodes[0].node.State().Voters())
	}
}

// CLUSTER FORGET of a voter takes several changes, and is answered after the last.
func TestForgetOfAVoterWaitsForItsRemoval(t *testing.T) {
	g := newTestGroup(t, 5)
	voters := g.nodes[0].node.State().Voters()
	voter := voters[len(voters)-1]
	at := int(voter[0]) - 1
	g.expect(at, "CLUSTER FLUSHSLOTS", replyOK)
	reply := g.do(0, "CLUSTER FORGET "+nodeName(at))
	for waited := 0; reply == "" && waited < 100; waited++ {
		g.advance(100 * time.Millisecond)
		reply = g.nodes[0].take(0)
	}
	if _, member := g.nodes[0].node.State().Node(voter); reply != replyOK || member {
		t.Errorf("got %q, and the node is still a member: %t", reply, member)
	}
}
