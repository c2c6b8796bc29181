package core

import (
	"slices"
	"testing"
	"time"
)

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
