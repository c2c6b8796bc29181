package core

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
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

// One change cannot both replace a voter and forget it, because raft may need its vote to commit
// that change.
func TestRaftMemberIsNotForgottenAtOnce(t *testing.T) {
	g := newSeparateGroup(t, 3, hostOptions)
	g.awaitOK(1, meetWords(0))
	g.awaitOK(2, meetWords(0))
	g.advance(10 * time.Second)
	node, state := g.nodes[0].node, g.nodes[0].node.State()
	gone := g.nodes[2].node.ID()
	others := slices.DeleteFunc(slices.Clone(state.Voters()), func(id wire.NodeID) bool { return id == gone })
	change := topology.Batch{Commands: []topology.Command{
		topology.SetVoters{Epoch: state.VotersEpoch(), Voters: others}, topology.Forget{Node: gone},
	}}
	var got topology.Result
	if err := node.cluster.Propose(change, func(result topology.Result, _ error) { got = result }); err != nil {
		t.Fatal(err)
	}
	g.advance(time.Second)
	var refusal *topology.Refusal
	if !errors.As(got.Err, &refusal) || refusal.Reason != topology.NodeVotes || len(node.State().Nodes()) != 3 {
		t.Errorf("%+v", got)
	}
}

// A Forget reaches a sole voter while it leads its own removal, and its successor misses the commit
// of that removal. The successor still needs the old voter, which must therefore keep its log.
func TestForgottenVoterOutlastsItsRemoval(t *testing.T) {
	g := newSeparateGroup(t, 2, hostOptions)
	g.awaitOK(1, meetWords(0))
	g.advance(10 * time.Second)
	old, successor := g.nodes[0].node, g.nodes[1].node
	propose := func(change topology.Command) {
		if err := old.cluster.Propose(change, func(topology.Result, error) {}); err != nil {
			t.Fatal(err)
		}
		g.nodes[0].step(&DeadlineReached{})
	}
	awaitJoint := func(joint bool) {
		g.stuck = map[int]bool{1: true} // or the whole change could pass within a millisecond
		defer clear(g.stuck)
		for range 5000 {
			g.advance(time.Millisecond)
			if isJoint := len(old.Consensus().Status().Outgoing) > 0; isJoint == joint {
				return
			}
			if h := g.nodes[1]; h.base+uint64(len(h.records)) > h.durable {
				h.persist()
			}
		}
		t.Fatalf("raft: %+v", old.Consensus().Status())
	}
	propose(topology.SetVoters{Epoch: old.State().VotersEpoch(), Voters: []wire.NodeID{old.ID()}})
	g.advance(10 * time.Second)
	if status := old.Consensus().Status(); status.Role != consensus.Leader || len(status.Voters) != 1 {
		t.Fatalf("node 0 is not the sole voter: %+v", status)
	}
	propose(topology.SetVoters{Epoch: old.State().VotersEpoch(), Voters: []wire.NodeID{successor.ID()}})
	awaitJoint(true)
	shard, _ := old.State().ShardOf(old.ID())
	propose(topology.Forget{Node: old.ID(), Shard: shard.ID, Epoch: shard.Epoch})
	awaitJoint(false)
	g.mute[0] = true
	g.advance(100 * time.Millisecond)
	g.unmute(0)
	g.advance(10 * time.Second)
	if status := successor.Consensus().Status(); status.Role != consensus.Leader {
		t.Errorf("the successor does not lead: %+v", status)
	}
}

// newManualGroup returns a cluster without a policy in three zones, whose node 0 has all slots.
func newManualGroup(t *testing.T, count int) (*testGroup, func(i int) Options) {
	options := func(i int) Options {
		options := placedOptions(i, count, Policy{})
		if options.VoterReplacement = time.Minute; i > 0 {
			options.ClusterInit = nil
		}
		return options
	}
	g := newSeparateGroup(t, count, options)
	g.awaitInfo(0, fmt.Sprint("cluster_voters:", min(count, 5)))
	g.eventually("has slots", func() bool { return g.nodes[0].node.State().AssignedSlots() > 0 })
	return g, options
}

// awaitReady runs until a node has joined the cluster and is ready.
func (g *testGroup) awaitReady(i int) {
	g.t.Helper()
	node := g.nodes[i].node
	defer func() {
		if g.t.Failed() {
			g.t.Logf("node %d is not ready: %s", i, node.WhyNotReady())
		}
	}()
	g.eventually("ready", func() bool {
		return node.State().AssignedSlots() > 0 && node.WhyNotReady() == ""
	})
}

// raftVoters returns the nodes that vote in raft according to node i. A former node is -1.
func (g *testGroup) raftVoters(i int) (voters []int) {
	for _, id := range g.nodes[i].node.Consensus().Status().Voters {
		voters = append(voters, slices.IndexFunc(g.nodes, func(h *harness) bool { return h.node.ID() == id }))
	}
	slices.Sort(voters)
	return voters
}

func TestWipedNodeVotesBeforeItIsReady(t *testing.T) {
	t.Parallel()
	g, options := newManualGroup(t, 3)
	for _, i := range []int{1, 2, 1, 2} {
		began := g.nodes[0].node.at.Now
		g.wipe(i, options(i))
		g.awaitReady(i)
		if voters := g.raftVoters(i); !slices.Equal(voters, []int{0, 1, 2}) {
			t.Fatalf("node %d is ready, and the voters are %v", i, voters)
		}
		if took := g.nodes[0].node.at.Now - began; took > 5*time.Second {
			t.Errorf("node %d waited %v for its vote", i, took)
		}
	}
}

func TestNewNodeWithAnotherNameWaitsForTheDeadVoter(t *testing.T) {
	t.Parallel()
	g, options := newManualGroup(t, 3)
	for i := range 3 {
		g.expect(i, "CONFIG SET cluster-replacement-delay 20000", replyOK)
	}
	renamed := options(2)
	renamed.Announce.Hostname = "other"
	began := g.nodes[0].node.at.Now
	g.wipe(2, renamed)
	g.awaitReady(2)
	if voters := g.raftVoters(2); !slices.Equal(voters, []int{0, 1, 2}) {
		t.Errorf("the node is ready, and the voters are %v", voters)
	}
	if took := g.nodes[0].node.at.Now - began; took < 20*time.Second || took > 50*time.Second {
		t.Errorf("the voter was replaced after %v", took)
	}
}

// Each new node has another name and address, so nothing shows that the old one will not return.
func TestVotersSurviveARollingReplacement(t *testing.T) {
	t.Parallel()
	for _, voters := range []int{3, 5} {
		g, _ := newManualGroup(t, 2*voters-1)
		g.awaitOK(0, fmt.Sprint("CLUSTER PLACEMENT VOTERS ", voters))
		g.advance(5 * time.Second)
		for range voters - 1 {
			live := slices.DeleteFunc(g.raftVoters(g.leader()), func(i int) bool { return g.mute[i] })
			if 2*(len(live)-1) <= voters {
				t.Fatalf("only the nodes %v are left of %d voters", live, voters)
			}
			g.mute[live[len(live)-1]] = true
			g.advance(10 * time.Second)
		}
	}
}

// leader returns the raft leader among the nodes that are not mute.
func (g *testGroup) leader() int {
	g.t.Helper()
	for i, h := range g.nodes {
		if !g.mute[i] && h.node.Consensus().Leader() == h.node.ID() {
			return i
		}
	}
	g.t.Fatal("raft has no leader")
	return -1
}

// A failed voter keeps its vote for the replacement delay if the others survive another failure, or
// if no node could take its place.
func TestFailedVoterStaysUnlessThatIsDangerous(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ nodes, failed int }{{6, 1}, {5, 2}} {
		g, _ := newManualGroup(t, c.nodes)
		g.advance(5 * time.Second)
		before := g.raftVoters(g.leader())
		for _, i := range before[:c.failed] {
			g.mute[i] = true
		}
		g.advance(20 * time.Second)
		if after := g.raftVoters(g.leader()); !slices.Equal(before, after) {
			t.Errorf("%+v: the voters %v have become %v", c, before, after)
		}
	}
}

func TestExplicitDelayAppliesAlthoughItEqualsTheDefault(t *testing.T) {
	t.Parallel()
	g, _ := newManualGroup(t, 5)
	g.awaitOK(0, "CLUSTER PLACEMENT VOTERS 3")
	g.advance(5 * time.Second)
	before := g.raftVoters(g.leader())
	g.mute[before[0]] = true
	for _, delay := range []string{"60000", "auto"} {
		for i := range g.nodes {
			g.expect(i, "CONFIG SET cluster-replacement-delay "+delay, replyOK)
		}
		g.advance(20 * time.Second)
		if after := g.raftVoters(g.leader()); slices.Equal(before, after) == (delay == "auto") {
			t.Fatalf("with the delay %s, the voters %v have become %v", delay, before, after)
		}
	}
}

func TestWipedReplicaIsNotReadyUntilTheOperatorDecides(t *testing.T) {
	t.Parallel()
	g, options := newManualGroup(t, 3)
	replicate := "CLUSTER REPLICATE " + g.nodes[0].node.ID().String()
	g.awaitOK(1, replicate)
	g.awaitReady(1)
	g.wipe(1, options(1))
	g.eventually("asked for the operator", func() bool { return strings.Contains(g.nodes[1].node.WhyNotReady(), "CLUSTER REPLICATE") })
	g.awaitOK(1, replicate)
	g.awaitReady(1)
}

// A voter that answers again before it is replaced can get a vote later, like any other node.
func TestVoterThatAnswersAgainKeepsNoPenalty(t *testing.T) {
	t.Parallel()
	g, _ := newManualGroup(t, 3)
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-replacement-delay 3000", replyOK)
	}
	g.advance(5 * time.Second)
	silent := 1 + g.leader()%2 // neither the leader nor the primary, which becomes the sole voter
	g.stuck[silent] = true
	g.awaitOK(g.leader(), "CLUSTER PLACEMENT VOTERS 3")
	g.advance(6 * time.Second)
	clear(g.stuck)
	g.advance(3 * time.Second)
	for _, voters := range []int{1, 3} {
		g.awaitOK(g.leader(), fmt.Sprint("CLUSTER PLACEMENT VOTERS ", voters))
		g.advance(10 * time.Second)
		if got := g.raftVoters(g.leader()); len(got) != voters {
			t.Fatalf("the policy asks for %d voters, and raft has %v", voters, got)
		}
	}
}

// A voter that is silent because of an outage is not taken for one whose disk has failed: neither
// before the outage is detected, nor while it catches up afterwards.
func TestVotersSpreadAgainWhenAZoneReturns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ delay, away time.Duration }{
		{2 * time.Second, 20 * time.Second}, {20 * time.Second, 21 * time.Second}, {20 * time.Second, 40 * time.Second},
		{time.Minute, 15 * time.Second}, // the default, which the cluster does not wait for
	} {
		g, _ := newManualGroup(t, 6)
		for i := range 6 {
			g.expect(i, fmt.Sprint("CONFIG SET cluster-replacement-delay ", c.delay.Milliseconds()), replyOK)
			if c.delay == time.Minute {
				g.expect(i, "CONFIG SET cluster-replacement-delay auto", replyOK)
			}
		}
		g.mute[1], g.mute[4] = true, true
		g.awaitOK(0, "CLUSTER PLACEMENT VOTERS 5") // an entry for them to catch up on
		g.advance(c.away)
		g.unmute(1)
		g.unmute(4)
		g.stuck = map[int]bool{1: true, 4: true}
		g.advance(min(c.delay/4, 5*time.Second))
		clear(g.stuck)
		g.advance(10 * time.Second)
		var inZone [3]int
		for _, i := range g.raftVoters(g.leader()) {
			inZone[i%3]++
		}
		if slices.Sort(inZone[:]); inZone != [3]int{1, 2, 2} {
			t.Errorf("%+v: the zones have %v voters", c, inZone)
		}
	}
}

func TestFailedShrinkIsNeverSettled(t *testing.T) {
	t.Parallel()
	g := newPlacedGroup(t, 3, Policy{Shards: 3, Members: 1})
	for i := range 3 {
		for key := range 30 {
			g.await(i, fmt.Sprint("SET key", key, " value")) // the node that has the slot accepts it
		}
		g.expect(i, "CONFIG SET maxmemory 1", replyOK)
	}
	g.awaitOK(0, "CLUSTER PLACEMENT SHARDS 2")
	for range 50 {
		g.advance(200 * time.Millisecond)
		for i := range 3 {
			if info := g.do(i, "INFO cluster"); !strings.Contains(info, "state:repairing") || !strings.Contains(info, "remove no node") {
				t.Fatalf("node %d: %s", i, info)
			}
		}
	}
}

// A new node takes all the dead members at the address of a live one for alive, until it has probed
// each. It must reach the live one meanwhile, and must not give the others a vote.
func TestNewLeaderIgnoresDeadPredecessors(t *testing.T) {
	t.Parallel()
	g, options := newManualGroup(t, 3)
	for round := range 12 {
		g.wipe(1+round%2, options(1+round%2))
		g.awaitReady(1 + round%2)
	}
	g.mute[0] = true
	g.advance(4 * time.Second)
	g.awaitOK(2, "CLUSTER PLACEMENT VOTERS 5")
	for range 50 {
		g.advance(200 * time.Millisecond)
		for _, i := range []int{1, 2} {
			if voters := g.nodes[i].node.State().Voters(); len(voters) != 3 {
				t.Fatalf("the voters are %v", voters)
			}
		}
	}
}

// A replica that is cut off proposes itself, and has by then left the in-sync set without knowing.
func TestCutOffReplicaStaysUnready(t *testing.T) {
	t.Parallel()
	g, _ := newManualGroup(t, 3)
	g.awaitOK(1, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String())
	g.awaitReady(1)
	g.mute[1] = true
	g.advance(1300 * time.Millisecond)
	for i := range 150 { // until the proposal has failed and been repeated
		if g.nodes[1].node.WhyNotReady() == "" || strings.Contains(g.do(1, "INFO replication"), "master_link_status:up") {
			t.Fatalf("the replica is ready or reports a link at check %d", i)
		}
		g.advance(100 * time.Millisecond)
	}
	g.unmute(1)
	g.awaitReady(1)
}

// newNamedGroup is newManualGroup with one client port for all nodes, and the given hostnames.
func newNamedGroup(t *testing.T, names ...string) (*testGroup, func(i int) Options) {
	g, distinct := newManualGroup(t, len(names))
	options := func(i int) Options {
		options := distinct(i)
		options.Announce.Hostname, options.Announce.ClientPort = names[i], 6379
		return options
	}
	for i := range names {
		g.restartWith(i, options(i))
		g.awaitReady(i)
	}
	return g, options
}

func TestNamesakeOfAFailedVoterLeavesThreeVoters(t *testing.T) {
	t.Parallel()
	g, _ := newNamedGroup(t, "first", "shared", "shared")
	g.mute[2] = true
	g.advance(20 * time.Second)
	if voters, reason := g.raftVoters(0), g.nodes[1].node.WhyNotReady(); len(voters) != 3 || reason != "" {
		t.Errorf("the voters are %v, and the namesake is not ready because %q", voters, reason)
	}
}

// A sole voter gets two others at once, so a node cannot be ready merely because it suspects the third.
func TestCandidateIsNotReadyWhileItSuspectsTheOther(t *testing.T) {
	t.Parallel()
	g := newPlacedGroup(t, 3, Policy{Shards: 1, Members: 1, Voters: 1})
	g.eventually("one voter", func() bool { return len(g.nodes[0].node.State().Voters()) == 1 })
	voter := g.leader()
	node, suspect := g.nodes[(voter+1)%3].node, (voter+2)%3
	g.mute[suspect] = true
	g.eventually("suspected", func() bool { return node.Health(g.nodes[suspect].node.ID()) == topology.Suspected })
	if reason := node.WhyNotReady(); reason != "" {
		t.Errorf("with a policy of one voter, the node is not ready: %s", reason)
	}
	g.awaitOK(voter, "CLUSTER PLACEMENT VOTERS auto")
	g.eventually("the new policy", func() bool { return node.State().Policy().Voters == 0 })
	if reason := node.WhyNotReady(); !strings.Contains(reason, "may need the node as a voter") {
		t.Errorf("the node says %q", reason)
	}
	g.eventually("ready once the other has failed", func() bool { return node.WhyNotReady() == "" })
}

func TestNodesThatMayNotVoteStayReadyWhileTheySuspectAnother(t *testing.T) {
	t.Parallel()
	g := newPlacedGroup(t, 4, Policy{Shards: 4, Members: 1})
	for i := 1; i < 4; i++ {
		g.awaitOK(i, "CONFIG SET cluster-voter no")
	}
	node := g.nodes[1].node
	g.eventually("ready with one voter", func() bool { return len(node.State().Voters()) == 1 && node.WhyNotReady() == "" })
	g.mute[3] = true
	g.eventually("suspected", func() bool { return node.Health(g.nodes[3].node.ID()) == topology.Suspected })
	if reason := node.WhyNotReady(); reason != "" {
		t.Errorf("the node is not ready: %s", reason)
	}
}
