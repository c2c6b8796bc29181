package core

import (
	"fmt"
	"slices"
	"testing"
)

// After an OK, every node has applied the change, although most of them do not vote.
func TestChangeIsAnsweredAfterPropagation(t *testing.T) {
	t.Parallel()
	g := newTestGroup(t, 12)
	for node, h := range g.nodes {
		for _, words := range []string{
			"CLUSTER BUMPEPOCH", fmt.Sprintf("CLUSTER DELSLOTS %d", node*1366+5), fmt.Sprintf("CLUSTER ADDSLOTS %d", node*1366+5),
			fmt.Sprintf("CLUSTER SETSLOT %d NODE %s", node*1366+5, nodeName((node+1)%12)),
		} {
			version := h.node.State().Version
			reply := h.do(0, words)
			for rounds := 0; reply == "" && rounds < 1000; rounds++ {
				g.round()
				reply = h.take(0)
			}
			if reply == "" || reply[0] != '+' || h.node.State().Version == version {
				t.Fatalf("node %d: %s: got %q at version %d, was %d", node, words, reply, h.node.State().Version, version)
			}
			for i, other := range g.nodes {
				if got := other.node.State().Version; got <= version {
					t.Errorf("node %d replied %s, but node %d is at version %d, not after %d", node, words, i, got, version)
				}
			}
			g.settle()
		}
	}
}

// nonVoter returns the last node that does not vote.
func (g *testGroup) nonVoter() int {
	last := -1
	for i, h := range g.nodes {
		if !slices.Contains(h.node.State().Voters(), h.node.ID()) {
			last = i
		}
	}
	return last
}
