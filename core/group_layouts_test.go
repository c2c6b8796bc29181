package core

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// localBusOf returns the i-th bus address of the nodes that share a host.
func localBusOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(17001+i))
}

// busOf returns the i-th bus address of the nodes that have a host each.
func busOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 17000)
}

func hostOf(i int) string { return busOf(i).Addr().String() }

func meetWords(i int) string { return fmt.Sprint("CLUSTER MEET ", hostOf(i), " 7000") }

// groupSeed is the seed of the first node's random source.
const groupSeed = 70

// newTestGroup returns a cluster in which each node has an equal share of the slots, and the first
// is the raft leader.
func newTestGroup(t testing.TB, size int) *testGroup {
	t.Helper()
	return newTestGroupOf(t, size, testOptions)
}

// newTestGroupOf is newTestGroup with custom options, except for randomness and ports. Data logs
// start empty.
func newTestGroupOf(t testing.TB, size int, optionsOfEach func() Options) *testGroup {
	t.Helper()
	specs := emptyShards(size)
	for i := range specs {
		specs[i].Slots.AddRange(slots.Range{First: slots.Slot(i * slots.Count / size), Last: slots.Slot((i+1)*slots.Count/size - 1)})
	}
	return newTestGroupFrom(t, specs, optionsOfEach)
}

// emptyShards returns shards with one node each and no slots.
func emptyShards(size int) []topology.ShardSpec {
	specs := make([]topology.ShardSpec, size)
	for i := range specs {
		specs[i] = topology.ShardSpec{ID: topology.ShardID{byte(i + 1)}, Epoch: uint64(i + 1), Nodes: []topology.Node{{
			ID: wire.NodeID{byte(i + 1)}, Host: "127.0.0.1", ClientPort: uint16(7001 + i), BusPort: uint16(17001 + i),
		}}}
	}
	return specs
}

// newTestGroupFrom returns a cluster of shards with one node each, the i-th of which has the id
// i+1.
func newTestGroupFrom(t testing.TB, specs []topology.ShardSpec, optionsOfEach func() Options) *testGroup {
	t.Helper()
	return newGroupOfAge(t, specs, optionsOfEach, 10*time.Second)
}

// newGroupOfAge is newTestGroupFrom for a cluster that has run for a given time, in which it must
// have elected a raft leader.
func newGroupOfAge(t testing.TB, specs []topology.ShardSpec, optionsOfEach func() Options, age time.Duration) *testGroup {
	t.Helper()
	g := startGroup(t, specs, optionsOfEach, topology.NewestFormat())
	for range age / (100 * time.Millisecond) {
		g.advance(100 * time.Millisecond)
	}
	for i, h := range g.nodes {
		if self, _ := h.node.State().Node(h.node.ID()); self.Boot != 1 {
			t.Fatalf("node %d: boot %d", i, self.Boot)
		}
	}
	g.electFirstNode()
	for _, h := range g.nodes {
		if h.node.DataLog().IsOpen() { // or its first records would be overdue
			h.persistData()
		}
	}
	return g
}

// startGroup starts the nodes of a cluster that has the given format level.
func startGroup(t testing.TB, specs []topology.ShardSpec, optionsOfEach func() Options, level topology.Format) *testGroup {
	t.Helper()
	state, err := topology.Build(wire.ClusterID{9}, specs...)
	if err != nil {
		t.Fatal(err)
	}
	everyone := func(topology.NodeID) topology.Fitness { return topology.Fit }
	state, _ = state.Apply(topology.SetVoters{Voters: topology.ChooseVoters(state, everyone)})
	state = state.WithFormat(level)
	g := newEmptyGroup(t)
	for i := range specs {
		options := optionsOfEach()
		options.Random = random.New(uint64(groupSeed + i))
		options.Announce.ClientPort, options.Announce.BusPort = uint16(7001+i), uint16(17001+i)
		records := FoundingLog(wire.NodeID{byte(i + 1)}, 0, state)
		h := bootHarness(t, options, Recovered{Position: uint64(len(records)), Records: records})
		if options.DataLog {
			h.step(&DataRecords{End: true})
		}
		g.add(h, localBusOf(i))
		g.settle()
		h.open(0)
		g.advance(2 * testOptions().Consensus.HeartbeatInterval)
	}
	return g
}

// electFirstNode makes the other nodes resign until the first is the raft leader, so that no test
// depends on who wins an election.
func (g *testGroup) electFirstNode() {
	g.t.Helper()
	first := g.nodes[0].node
	for range 10 {
		if first.Consensus().Leader() == first.ID() {
			return
		}
		for _, h := range g.nodes[1:] {
			h.node.Consensus().Resign(h.clock.Now, func(wire.NodeID) bool { return true })
			h.step(&DeadlineReached{})
		}
		g.advance(100 * time.Millisecond)
	}
	g.t.Fatalf("%v leads", first.Consensus().Leader())
}

// newReplicatedGroup returns three nodes. Node 0 has all slots, node 1 is its in-sync replica, and
// node 2 is empty.
func newReplicatedGroup(t testing.TB, optionsOfEach func() Options) *testGroup {
	t.Helper()
	g := newUnreplicatedGroup(t, optionsOfEach)
	g.expect(1, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), "+OK\r\n")
	g.awaitInSync(2)
	return g
}

// newUnreplicatedGroup returns three nodes. Node 0 has all slots and one key, and the others are
// empty.
func newUnreplicatedGroup(t testing.TB, optionsOfEach func() Options) *testGroup {
	t.Helper()
	return newUnreplicatedGroupOf(t, 3, optionsOfEach)
}

func newUnreplicatedGroupOf(t testing.TB, size int, optionsOfEach func() Options) *testGroup {
	t.Helper()
	specs := emptyShards(size)
	specs[0].Slots = slots.All()
	g := newTestGroupFrom(t, specs, optionsOfEach)
	g.prompt = true
	g.expect(0, "SET before 1", "+OK\r\n")
	return g
}

// newGroupWithA returns four nodes. The first has all slots except slotOfA, and the last does not
// vote.
func newGroupWithA(t *testing.T, fsync string, owner int) *testGroup {
	g := newUnreplicatedGroupOf(t, 4, func() Options { return dataOptions(fsync) })
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "+nodeName(owner), replyOK)
	g.awaitReply(owner, "INCR a", ":1")
	g.pass(1)
	return g
}

// hostOptions returns the options of the node at busOf(i).
func hostOptions(i int) Options {
	options := testOptions()
	options.RequireFullCoverage = false
	options.Announce.Host = hostOf(i)
	options.Random = random.New(uint64(100 + i))
	return options
}

// newSeparateGroup returns nodes that have a host each and have not met. The latency is 1 ms.
func newSeparateGroup(t testing.TB, size int, optionsOf func(i int) Options) *testGroup {
	g := newEmptyGroup(t)
	g.latency, g.prompt, g.lockstep = time.Millisecond, true, false
	for i := range size {
		g.add(readyHarness(t, optionsOf(i), Recovered{}), busOf(i))
	}
	return g
}

// newJoinedGroup is newSeparateGroup after all have met node 0, which has all slots.
func newJoinedGroup(t testing.TB, size int, optionsOf func(i int) Options) *testGroup {
	g := newSeparateGroup(t, size, optionsOf)
	g.awaitOK(0, "CLUSTER ADDSLOTSRANGE 0 16383")
	all := []int{0}
	for i := 1; i < size; i++ {
		g.awaitOK(i, meetWords(0))
		all = append(all, i)
	}
	g.converge(all...)
	g.advance(3 * time.Second)
	return g
}
