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

// testGroup is a set of nodes that the test drives, and the network between them. The network loses
// nothing by itself.
type testGroup struct {
	t     testing.TB
	nodes []*harness
	// latency is how long a round of messages and syncs takes. At 0, they need no time.
	latency time.Duration
	// restarts counts the restarts of all nodes, and seeds the random source of each new boot.
	restarts int
	// lockstep seeds it with the node's boot number instead, so that the nodes' timeouts collide. A
	// wiped node is exempt, because it must draw an ID of its own.
	lockstep bool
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
	// withoutUDP drops all datagrams.
	withoutUDP bool
	// stuck are the nodes whose node logs do not become durable.
	stuck map[int]bool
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

// newEmptyGroup returns a group without nodes.
func newEmptyGroup(t testing.TB) *testGroup {
	return &testGroup{
		t: t, lockstep: true, links: map[streamEnd]streamEnd{}, mute: map[int]bool{}, stuck: map[int]bool{}, stalled: map[int]bool{},
	}
}

// add connects a node to the network at a bus address.
func (g *testGroup) add(h *harness, address netip.AddrPort) {
	h.address = address
	g.nodes = append(g.nodes, h)
}

// nodeAt returns the node at a bus address, or -1.
func (g *testGroup) nodeAt(address netip.AddrPort) int {
	return slices.IndexFunc(g.nodes, func(h *harness) bool { return h.address == address })
}

// settle does all that needs no time. With a latency, that is nothing.
func (g *testGroup) settle() {
	g.t.Helper()
	if g.latency == 0 {
		g.deliverAll()
	}
}

// deliverAll runs rounds until no message is in flight and no sync is due.
func (g *testGroup) deliverAll() {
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
		h.tick(g.latency)
		if h.node.NextDeadline() <= h.clock.Now {
			h.step(&DeadlineReached{})
		}
		if last := h.base + uint64(len(h.records)); h.durable < last && !g.stuck[i] {
			happened = true
			h.persist()
		}
		requested := h.syncRequested && !g.slow
		writable := h.node.DataLog().IsOpen() && !h.node.store.Status.LogFailed
		unasked := g.prompt && writable && h.node.store.Log().LastPersisted() < uint64(len(h.data))
		if (requested || unasked) && !g.stalled[i] {
			h.syncRequested, happened = false, true
			h.persistData()
		}
		happened = h.answerReads() || happened
		datagrams, streams := h.datagrams, h.streams
		h.datagrams, h.streams = nil, nil
		for _, effect := range datagrams {
			happened = true
			if to := g.nodeAt(effect.To); to >= 0 && !g.mute[i] && !g.mute[to] && !g.withoutUDP && !g.withholds(effect.Bytes) {
				g.nodes[to].step(&Datagram{From: h.address, Bytes: effect.Bytes})
			}
		}
		for _, effect := range streams {
			happened = true
			g.stream(i, &effect)
		}
	}
	return happened
}

// withholds reports whether uninformed drops a message. A notice has no update, and passes.
func (g *testGroup) withholds(message []byte) bool {
	const notice = 3
	return g.uninformed && wire.KindOf(message) == wire.KindConfiguration && message[wire.Overhead] != notice
}

func (g *testGroup) stream(from int, effect *Effect) {
	end := streamEnd{from, effect.Stream}
	switch effect.Kind {
	case OpenStream:
		to := g.nodeAt(effect.To)
		if to < 0 {
			g.nodes[from].step(&StreamClosed{Stream: effect.Stream})
			return
		}
		if g.mute[from] || g.mute[to] {
			g.lost = append(g.lost, end)
			return
		}
		other := streamEnd{to, InboundStream | StreamID(from)<<32 | effect.Stream}
		g.links[end], g.links[other] = other, end
		ephemeral := netip.AddrPortFrom(g.nodes[from].address.Addr(), 50000)
		g.nodes[to].step(&StreamOpened{Stream: other.stream, Peer: ephemeral})
	case SendStream:
		const firstProbeKind = 6 // the voters' probes pass, so that the primary gets a verdict
		if g.unreplicated && wire.KindOf(effect.Bytes) == wire.KindReplication && effect.Bytes[wire.Overhead] < firstProbeKind {
			return
		}
		if other, open := g.links[end]; open && !g.mute[from] && !g.mute[other.node] && !g.withholds(effect.Bytes) {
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

// advance moves all clocks forward and settles. With a latency, it runs rounds for that long.
func (g *testGroup) advance(d time.Duration) {
	g.t.Helper()
	if g.latency > 0 {
		for ; d > 0; d -= g.latency {
			g.round()
		}
		return
	}
	for _, h := range g.nodes {
		h.tick(d)
	}
	g.settle()
}

// do sends a command to a node and returns the reply that arrives while no time passes.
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

// await sends a command to a node, and lets up to 12 s pass until the reply.
func (g *testGroup) await(node int, words string) string {
	g.t.Helper()
	reply := g.do(node, words)
	g.poll(time.Millisecond, 12*time.Second, words+" is answered", func() bool {
		reply += g.nodes[node].take(0)
		return reply != ""
	})
	return reply
}

func (g *testGroup) awaitOK(node int, words string) {
	g.t.Helper()
	if got := g.await(node, words); got != replyOK {
		g.t.Errorf("node %d: %s: got %q", node, words, got)
	}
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

// poll advances time in steps of tick until cond holds, which must take less than limit.
func (g *testGroup) poll(tick, limit time.Duration, what string, cond func() bool) {
	g.t.Helper()
	for ; limit > 0; limit -= tick {
		if cond() {
			return
		}
		g.advance(tick)
	}
	for i, h := range g.nodes {
		g.t.Logf("node %d: %v\n%v\n%s", i, h.node, h.node.store.Replication(), strings.Join(h.logLines, "\n"))
	}
	g.t.Fatalf("timed out waiting until %s", what)
}

// waitFor advances time in steps of 10 ms until cond holds.
func (g *testGroup) waitFor(what string, cond func() bool) {
	g.t.Helper()
	g.poll(10*time.Millisecond, 40*time.Second, what, cond)
}

// within advances time until cond holds, which must take less than limit.
func (g *testGroup) within(limit time.Duration, what string, cond func() bool) {
	g.t.Helper()
	g.settle()
	g.poll(50*time.Millisecond, limit, what, cond)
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
				h.tick(time.Millisecond)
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
	g.poll(50*time.Millisecond, 20*time.Second, "the members are in sync", func() bool { return len(g.ownShard(0).InSync) == members })
}

// converge advances time until these nodes alone are one cluster, with one configuration.
func (g *testGroup) converge(nodes ...int) {
	g.t.Helper()
	differs := func(i int) bool {
		state := g.nodes[i].node.State()
		return state.Stamp() != g.nodes[nodes[0]].node.State().Stamp() || len(state.Nodes()) != len(nodes)
	}
	g.poll(500*time.Millisecond, 20*time.Second, "the nodes agree", func() bool { return !slices.ContainsFunc(nodes, differs) })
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

// restart starts a node again from all of its node log. The caller loads its data log.
func (g *testGroup) restart(node int) *harness {
	g.t.Helper()
	return g.restartWith(node, g.nodes[node].node.options)
}

// restartWith is restart with other options.
func (g *testGroup) restartWith(node int, options Options) *harness {
	g.t.Helper()
	old := g.nodes[node]
	g.restarts++
	options.Random = random.New(uint64(1000 + g.restarts))
	if wiped := len(old.records) == 0; g.lockstep && !wiped {
		options.Random = random.New(100 + old.node.Boot())
	}
	h := old.restart(options)
	h.clock.Wall, h.address, h.apart = old.clock.Wall, old.address, true
	h.wallStopped = old.wallStopped
	g.nodes[node] = h
	for end, other := range g.links {
		if end.node == node {
			delete(g.links, end)
			delete(g.links, other)
			g.nodes[other.node].step(&StreamClosed{Stream: other.stream})
		}
	}
	h.persist()
	h.open(0)
	return h
}

// kill restarts a node with all that it has written.
func (g *testGroup) kill(node int) {
	g.t.Helper()
	g.crash(node, 0)
}

// crash restarts a node after a power loss, which has cost the newest records of its data log.
func (g *testGroup) crash(node, lost int) {
	g.t.Helper()
	data := g.nodes[node].data
	g.restart(node).load(data[:len(data)-lost])
	g.settle()
}

// wipe starts a node with an empty disk in the place of another.
func (g *testGroup) wipe(node int, options Options) {
	g.t.Helper()
	g.nodes[node].records, g.nodes[node].base = nil, 0
	g.restartWith(node, options)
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
