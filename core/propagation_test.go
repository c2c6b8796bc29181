package core

import (
	"fmt"
	"slices"
	"testing"
	"time"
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

// A silent member delays one reply for a while, and no later ones until it is heard again.
func TestSilentMemberIsWaitedForOnce(t *testing.T) {
	g := newTestGroup(t, 7)
	silent := g.nonVoter()
	asked := (silent + 1) % 7
	g.mute[silent] = true
	if got := g.do(asked, "CLUSTER BUMPEPOCH"); got != "" {
		t.Errorf("got %q at once", got)
	}
	g.advance(propagationTimeout)
	if got := g.nodes[asked].take(0); got == "" {
		t.Error("no reply after the timeout")
	}
	if got := g.do(asked, "CLUSTER DELSLOTS "+fmt.Sprint(asked*2341+5)); got != replyOK {
		t.Errorf("the next change: got %q", got)
	}
	g.unmute(silent)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	g.mute[silent] = true
	if got := g.do(asked, "CLUSTER DELSLOTS "+fmt.Sprint(asked*2341+6)); got != "" {
		t.Errorf("the member is back but was not waited for: got %q at once", got)
	}
}

// BUMPEPOCH returns the epoch that it assigned, even if the shard has another by the time that all
// members know.
func TestBumpEpochReturnsItsOwnEpoch(t *testing.T) {
	g := newTestGroup(t, 7)
	silent := g.nonVoter()
	asked, other := (silent+1)%7, (silent+2)%7
	g.nodes[asked].open(1)
	epoch := g.nodes[asked].node.State().Epoch()
	g.mute[silent] = true
	if got := g.do(asked, "CLUSTER BUMPEPOCH"); got != "" {
		t.Fatalf("got %q at once", got)
	}
	g.do(other, "CLUSTER BUMPEPOCH")
	g.nodes[asked].send(1, request("CLUSTER", "BUMPEPOCH"))
	g.settle()
	g.advance(propagationTimeout)
	for client, given := range []uint64{epoch + 1, epoch + 3} {
		if got, want := g.nodes[asked].take(ClientID(client)), fmt.Sprintf("+BUMPED %d\r\n", given); got != want {
			t.Errorf("client %d: got %q, want %q", client, got, want)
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

// propagationTimeout is how long a reply waits for a silent member.
const propagationTimeout = time.Second
