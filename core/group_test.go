package core

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// testGroup is a cluster whose nodes the test drives. The network loses nothing, and time passes
// only in advance.
type testGroup struct {
	t     testing.TB
	nodes []*harness
	// links maps each end of a stream to the other.
	links map[streamEnd]streamEnd
	// lost are the streams that were opened while either node was mute.
	lost []streamEnd
	// mute are the nodes that are cut off in both directions.
	mute map[int]bool
	// uninformed drops all configuration updates.
	uninformed bool
	// unreplicated drops all replication messages.
	unreplicated bool
	// stuck is a node whose node log does not become durable.
	stuck *harness
	// slow makes data logs durable only in persistData, even if a node requests a sync.
	slow bool
	// prompt makes data logs durable at once.
	prompt bool
	// stalled are the nodes whose data logs become durable only in persistData, even with prompt.
	stalled map[int]bool
	// heard, if set, is called with everything that arrives on a stream.
	heard func(from, to int, bytes []byte)
}

// streamEnd identifies a stream on one of its two nodes.
type streamEnd struct {
	node   int
	stream StreamID
}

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
	state, err := topology.Build(wire.ClusterID{9}, specs...)
	if err != nil {
		t.Fatal(err)
	}
	everyone := func(topology.NodeID) topology.Fitness { return topology.Fit }
	state, _ = state.Apply(topology.SetVoters{Voters: topology.ChooseVoters(state, everyone)})
	if s := optionsOfEach().Settings; s == nil || !s.HoldUpgrade {
		state = state.WithFormat(topology.NewestFormat())
	}
	g := &testGroup{t: t, links: map[streamEnd]streamEnd{}, mute: map[int]bool{}}
	for i := range specs {
		options := optionsOfEach()
		options.Random = random.New(uint64(groupSeed + i))
		options.Announce.ClientPort, options.Announce.BusPort = uint16(7001+i), uint16(17001+i)
		records := FoundingLog(wire.NodeID{byte(i + 1)}, 0, state)
		h := bootHarness(t, options, Recovered{Position: uint64(len(records)), Records: records})
		if options.DataLog {
			h.step(&DataRecords{End: true})
		}
		g.nodes = append(g.nodes, h)
		g.settle()
		h.open(0)
		g.advance(2 * testOptions().Consensus.HeartbeatInterval)
	}
	for range 100 {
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

// settle delivers messages and persists records until nothing is left to do at the current time.
func (g *testGroup) settle() {
	g.t.Helper()
	for range 10_000 {
		if !g.round() {
			return
		}
	}
	g.t.Fatal("the nodes never become quiet")
}

// round runs each node once and delivers its messages. It reports whether anything happened.
func (g *testGroup) round() (happened bool) {
	for i, h := range g.nodes {
		if h.node.NextDeadline() <= h.clock.Now {
			h.step(&DeadlineReached{})
		}
		if last := h.base + uint64(len(h.records)); h.durable < last && h != g.stuck {
			happened = true
			h.persist()
		}
		requested := h.syncRequested && !g.slow
		unasked := g.prompt && !h.node.store.Status.LogFailed && h.node.store.Log().LastPersisted() < uint64(len(h.data))
		if (requested || unasked) && !g.stalled[i] {
			h.syncRequested, happened = false, true
			h.persistData()
		}
		happened = h.answerReads() || happened
		datagrams, streams := h.datagrams, h.streams
		h.datagrams, h.streams = nil, nil
		for _, effect := range datagrams {
			happened = true
			to := int(effect.To.Port()) - 17001
			if to < len(g.nodes) && !g.mute[i] && !g.mute[to] {
				from := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(17001+i))
				g.nodes[to].step(&Datagram{From: from, Bytes: effect.Bytes})
			}
		}
		for _, effect := range streams {
			happened = true
			g.stream(i, &effect)
		}
	}
	return happened
}

func (g *testGroup) stream(from int, effect *Effect) {
	end := streamEnd{from, effect.Stream}
	switch effect.Kind {
	case OpenStream:
		to := int(effect.To.Port()) - 17001
		if to >= len(g.nodes) { // that node does not exist yet
			g.nodes[from].step(&StreamClosed{Stream: effect.Stream})
			return
		}
		if g.mute[from] || g.mute[to] {
			g.lost = append(g.lost, end)
			return
		}
		other := streamEnd{to, InboundStream | StreamID(from)<<32 | effect.Stream}
		g.links[end], g.links[other] = other, end
		g.nodes[to].step(&StreamOpened{Stream: other.stream, Peer: effect.To})
	case SendStream:
		if g.unreplicated && wire.KindOf(effect.Bytes) == wire.KindReplication {
			return
		}
		if other, open := g.links[end]; open && !g.mute[from] && !g.mute[other.node] && !(g.uninformed && wire.KindOf(effect.Bytes) == wire.KindConfiguration) {
			if g.heard != nil {
				g.heard(from, other.node, effect.Bytes)
			}
			g.nodes[other.node].step(&StreamData{Stream: other.stream, Bytes: effect.Bytes})
		}
	case CloseStream:
		if other, open := g.links[end]; open {
			delete(g.links, end)
			delete(g.links, other)
			g.nodes[other.node].step(&StreamClosed{Stream: other.stream})
		}
	}
}

// unmute reconnects a node, and closes the streams that failed to open meanwhile.
func (g *testGroup) unmute(node int) {
	g.t.Helper()
	delete(g.mute, node)
	lost := g.lost
	g.lost = nil
	for _, end := range lost {
		g.nodes[end.node].step(&StreamClosed{Stream: end.stream})
	}
}

// advance moves all clocks forward and settles.
func (g *testGroup) advance(d time.Duration) {
	g.t.Helper()
	for _, h := range g.nodes {
		h.clock.Now += d
		h.clock.Wall += d.Milliseconds()
	}
	g.settle()
}

// do sends a command to a node and returns the reply, once everything has settled.
func (g *testGroup) do(node int, words string) string {
	g.t.Helper()
	reply := g.nodes[node].do(0, words)
	g.settle()
	return reply + g.nodes[node].take(0)
}

func (g *testGroup) expect(node int, words, want string) {
	g.t.Helper()
	if got := g.do(node, words); got != want {
		g.t.Errorf("node %d: %s: got %q, want %q", node, words, got, want)
	}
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

// nodeName returns the ID of a node of a group.
func nodeName(i int) string { return wire.NodeID{byte(i + 1)}.String() }

// migrateA begins the command that migrates the slot of the key a.
const migrateA = "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "

// must is expect for a step without which the rest of the test means nothing.
func (g *testGroup) must(node int, words, want string) {
	g.t.Helper()
	if got := g.do(node, words); got != want {
		g.t.Fatalf("node %d: %s: got %q, want %q", node, words, got, want)
	}
}

// ask sends a command on a new connection and waits for the reply.
func (g *testGroup) ask(node int, client ClientID, words string) (reply string) {
	g.t.Helper()
	g.nodes[node].open(client)
	g.nodes[node].send(client, request(strings.Fields(words)...))
	g.waitFor(words+" is answered", func() bool {
		reply += g.nodes[node].take(client)
		return reply != ""
	})
	return reply
}

func (g *testGroup) expectAsking(node int, words, want string) {
	g.t.Helper()
	g.must(node, "ASKING", replyOK)
	g.expect(node, words, want)
}

// awaitReply repeats a command until its reply contains a text. An executed INCR must match at
// once, because repeating it would reach any number.
func (g *testGroup) awaitReply(node int, words, part string) {
	g.t.Helper()
	var got string
	for try := range 200 {
		if try > 0 && got == "" { // the command waits
			got = g.nodes[node].take(0)
		} else {
			got = g.do(node, words)
		}
		if strings.HasPrefix(words, "INCR ") && strings.HasPrefix(got, ":") && strings.TrimSpace(got) != strings.TrimSpace(part) {
			break
		}
		if strings.Contains(got, part) {
			return
		}
		g.advance(50 * time.Millisecond)
	}
	g.t.Fatalf("node %d: %s: got %q, want %q in it\n%v", node, words, got, part, g.nodes[node].node.store.Replication())
}

// pass advances time by some seconds.
func (g *testGroup) pass(seconds int) {
	for range seconds * 10 {
		g.advance(100 * time.Millisecond)
	}
}

// waitFor advances time in steps of 10 ms until cond holds.
func (g *testGroup) waitFor(what string, cond func() bool) {
	g.t.Helper()
	for range 4000 {
		if cond() {
			return
		}
		g.advance(10 * time.Millisecond)
	}
	g.t.Fatalf("timed out waiting until %s", what)
}

// within advances time until a condition holds, which must take no longer than limit.
func (g *testGroup) within(limit time.Duration, what string, holds func() bool) {
	g.t.Helper()
	const tick = 50 * time.Millisecond
	g.settle()
	for took := time.Duration(0); !holds(); took += tick {
		if took >= limit {
			g.t.Fatalf("not within %v: %s\n%v", limit, what, g.nodes[0].logLines)
		}
		g.advance(tick)
	}
}

// stepUntil delivers one round of messages, or advances one millisecond, until cond holds.
func (g *testGroup) stepUntil(what string, cond func() bool) {
	g.t.Helper()
	for range 100_000 {
		if cond() {
			return
		}
		if !g.round() {
			for _, h := range g.nodes {
				h.clock.Now += time.Millisecond
				h.clock.Wall++
			}
		}
	}
	g.t.Fatalf("timed out waiting until %s", what)
}

// until runs the group until a condition holds.
func (g *testGroup) until(what string, so func() bool) {
	g.t.Helper()
	for range 1000 {
		if so() {
			return
		}
		g.round()
	}
	g.t.Fatalf("never: %s", what)
}

// awaitInSync advances time until node 0's shard has that many in-sync members.
func (g *testGroup) awaitInSync(members int) {
	g.t.Helper()
	for range 400 {
		shard, _ := g.nodes[0].node.State().ShardOf(g.nodes[0].node.ID())
		if len(shard.InSync) == members {
			return
		}
		g.advance(50 * time.Millisecond)
	}
	g.t.Fatalf("not in sync: %v\n%v", g.nodes[0].node.store.Replication(), g.nodes[1].node.store.Replication())
}

// deliver delivers one node's messages and no others.
func (g *testGroup) deliver(node int) {
	g.t.Helper()
	h := g.nodes[node]
	streams := h.streams
	h.streams = nil
	for i := range streams {
		g.stream(node, &streams[i])
	}
}

// persistData makes all data logs durable, including the records that this causes.
func (g *testGroup) persistData() {
	g.t.Helper()
	for range 3 {
		for _, h := range g.nodes {
			h.persistData()
		}
		g.settle()
	}
}

// fail mutes a node until the others see it as failed.
func (g *testGroup) fail(node int) {
	g.t.Helper()
	g.mute[node] = true
	for range 300 {
		g.advance(100 * time.Millisecond)
	}
	for i, h := range g.nodes {
		if i != node && h.node.Health(g.nodes[node].node.ID()) != topology.Failed {
			g.t.Fatalf("node %d has not failed for node %d", node, i)
		}
	}
}

// restart crashes a node and starts it again.
func (g *testGroup) restart(node int) *harness {
	g.t.Helper()
	h := g.nodes[node]
	options := h.node.options
	options.Random = random.New(h.node.Boot() + 100)
	again := h.restart(options)
	again.clock.Wall = h.clock.Wall
	g.nodes[node] = again
	for end, other := range g.links {
		if end.node == node {
			delete(g.links, end)
			delete(g.links, other)
			g.nodes[other.node].step(&StreamClosed{Stream: other.stream})
		}
	}
	again.persist()
	again.open(0)
	return again
}

// reload kills a node and restarts it from its data log.
func (g *testGroup) reload(node int) {
	g.t.Helper()
	data := g.nodes[node].data
	g.restart(node).load(data)
	g.settle()
}

// crash restarts a node, optionally without the newest records of its data log.
func (g *testGroup) crash(node, lost int) {
	g.t.Helper()
	data := g.nodes[node].data
	g.restart(node).load(data[:len(data)-lost])
	g.settle()
}

// ownShard returns a node's shard in its own configuration.
func (g *testGroup) ownShard(node int) topology.Shard {
	shard, _ := g.nodes[node].node.State().ShardOf(g.nodes[node].node.ID())
	return shard
}

func (g *testGroup) isPrimary(node int) bool {
	return g.ownShard(node).Primary == g.nodes[node].node.ID()
}

// owners returns a slot's owner according to each node.
func (g *testGroup) owners(slot int) string {
	text := ""
	for _, h := range g.nodes {
		owner, _ := h.node.State().Owner(slots.Slot(slot))
		text += fmt.Sprint(owner.ID[0] - 1)
	}
	return text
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

func (g *testGroup) expectInfo(node int, lines ...string) {
	g.t.Helper()
	got := g.do(node, "INFO cluster")
	for _, line := range lines {
		if !strings.Contains(got, line+"\r\n") {
			g.t.Errorf("node %d: INFO lacks %q: %s", node, line, got)
		}
	}
}
