package core

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// network is a set of nodes whose messages arrive, and whose records become durable, after a
// millisecond.
type network struct {
	t     testing.TB
	nodes []*harness
	// cut are the nodes that are cut off in both directions.
	cut map[int]bool
	// streams maps each end of a stream to the other.
	streams map[streamEnd]streamEnd
	opened  StreamID
	// slow are the nodes whose records do not become durable.
	slow map[int]bool
	// moved maps a node that has changed its address to the index of that address.
	moved map[int]int
}

func networkOptions(i int) Options {
	options := testOptions()
	options.RequireFullCoverage = false
	options.Announce = Announce{Host: fmt.Sprintf("10.0.0.%d", i+1), ClientPort: 7000, BusPort: 17000}
	options.Random = random.New(uint64(100 + i))
	return options
}

func newNetwork(t testing.TB, count int) *network {
	n := &network{t: t, cut: map[int]bool{}, streams: map[streamEnd]streamEnd{}}
	for i := range count {
		h := newHarness(t, networkOptions(i))
		h.persist()
		h.open(0)
		n.nodes = append(n.nodes, h)
	}
	return n
}

func busOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 17000)
}

// placeOf returns the index of a node's current address.
func (n *network) placeOf(i int) netip.AddrPort {
	if place, moved := n.moved[i]; moved {
		return busOf(place)
	}
	return busOf(i)
}

// restart restarts a node from its log at the same address, and drops its streams.
func (n *network) restart(i int) { n.restartWith(i, networkOptions(i)) }

func (n *network) restartWith(i int, options Options) {
	n.t.Helper()
	for here, there := range n.streams {
		if here.node == i {
			delete(n.streams, here)
			delete(n.streams, there)
			n.nodes[there.node].step(&StreamClosed{Stream: there.stream})
		}
	}
	clock := n.nodes[i].clock
	options.Random = random.New(uint64(1000 + i + int(clock.Now)))
	n.nodes[i] = n.nodes[i].restart(options)
	n.nodes[i].apart = true
	n.nodes[i].clock.Now = max(n.nodes[i].clock.Now, clock.Now)
	n.nodes[i].open(0)
}

// run advances time.
func (n *network) run(d time.Duration) {
	n.t.Helper()
	for end := n.nodes[0].clock.Now + d; n.nodes[0].clock.Now < end; {
		for i, h := range n.nodes {
			h.clock.Now += time.Millisecond
			h.clock.Wall++
			if h.base+uint64(len(h.records)) > h.durable && !n.slow[i] {
				h.persist()
			}
			if h.node.NextDeadline() <= h.clock.Now {
				h.step(&DeadlineReached{})
			}
			n.deliver(i, h)
		}
	}
}

func (n *network) deliver(from int, h *harness) {
	datagrams, streams := h.datagrams, h.streams
	h.datagrams, h.streams = nil, nil
	for _, d := range datagrams {
		if to := n.at(d.To); to >= 0 && !n.cut[from] && !n.cut[to] {
			n.nodes[to].step(&Datagram{From: n.placeOf(from), Bytes: d.Bytes})
		}
	}
	for _, e := range streams {
		here := streamEnd{from, e.Stream}
		switch e.Kind {
		case OpenStream:
			to := n.at(e.To)
			if to < 0 || n.cut[from] || n.cut[to] {
				h.step(&StreamClosed{Stream: e.Stream})
				continue
			}
			n.opened++
			there := streamEnd{to, n.opened | InboundStream}
			n.streams[here], n.streams[there] = there, here
			n.nodes[to].step(&StreamOpened{Stream: there.stream, Peer: netip.AddrPortFrom(n.placeOf(from).Addr(), 50000)})
		case SendStream:
			if there, open := n.streams[here]; open && !n.cut[from] && !n.cut[there.node] {
				n.nodes[there.node].step(&StreamData{Stream: there.stream, Bytes: e.Bytes})
			}
		case CloseStream:
			if there, open := n.streams[here]; open {
				delete(n.streams, here)
				delete(n.streams, there)
				n.nodes[there.node].step(&StreamClosed{Stream: there.stream})
			}
		}
	}
}

func (n *network) at(address netip.AddrPort) int {
	return slices.IndexFunc(n.nodes, func(h *harness) bool { return n.placeOf(slices.Index(n.nodes, h)) == address })
}

// do sends a command to a node and waits a few seconds for the reply.
func (n *network) do(i int, words string) string {
	n.t.Helper()
	n.nodes[i].send(0, request(strings.Fields(words)...))
	for range 12_000 {
		if reply := n.nodes[i].take(0); reply != "" {
			return reply
		}
		n.run(time.Millisecond)
	}
	return ""
}

func (n *network) expect(i int, words, want string) {
	n.t.Helper()
	if got := n.do(i, words); got != want {
		n.t.Errorf("node %d: %s: %q, want %q", i, words, got, want)
	}
}

func meetWords(i int) string { return fmt.Sprintf("CLUSTER MEET 10.0.0.%d 7000", i+1) }

// agree reports whether the nodes form one cluster with the same configuration.
func (n *network) agree(nodes ...int) bool {
	for _, i := range nodes {
		if state := n.nodes[i].node.State(); state.Stamp() != n.nodes[nodes[0]].node.State().Stamp() || len(state.Nodes()) != len(nodes) {
			return false
		}
	}
	return true
}

func (n *network) mustAgree(nodes ...int) {
	n.t.Helper()
	for range 40 {
		if n.agree(nodes...) {
			return
		}
		n.run(500 * time.Millisecond)
	}
	for _, i := range nodes {
		n.t.Errorf("node %d: %v", i, n.nodes[i].node)
	}
}

// One change cannot both replace a voter and forget it, because raft may need its vote to commit
// that change.
func TestRaftMemberIsNotForgottenAtOnce(t *testing.T) {
	n := newNetwork(t, 3)
	n.expect(1, meetWords(0), "+OK\r\n")
	n.expect(2, meetWords(0), "+OK\r\n")
	n.run(10 * time.Second)
	node, state := n.nodes[0].node, n.nodes[0].node.State()
	gone := n.nodes[2].node.ID()
	change := topology.Batch{Commands: []topology.Command{
		topology.SetVoters{Epoch: state.VotersEpoch(), Voters: slices.DeleteFunc(slices.Clone(state.Voters()), func(id wire.NodeID) bool { return id == gone })}, topology.Forget{Node: gone},
	}}
	var got topology.Result
	if err := node.cluster.Propose(change, func(result topology.Result, _ error) { got = result }); err != nil {
		t.Fatal(err)
	}
	n.run(time.Second)
	var refusal *topology.Refusal
	if !errors.As(got.Err, &refusal) || refusal.Reason != topology.NodeVotes || len(node.State().Nodes()) != 3 {
		t.Errorf("%+v", got)
	}
}

// A Forget reaches a sole voter while it leads its own removal, and its successor misses the commit
// of that removal. The successor still needs the old voter, which must therefore keep its log.
func TestForgottenVoterOutlastsItsRemoval(t *testing.T) {
	n := newNetwork(t, 2)
	n.expect(1, meetWords(0), "+OK\r\n")
	n.run(10 * time.Second)
	old, successor := n.nodes[0].node, n.nodes[1].node
	propose := func(change topology.Command) {
		if err := old.cluster.Propose(change, func(topology.Result, error) {}); err != nil {
			t.Fatal(err)
		}
		n.nodes[0].step(&DeadlineReached{})
	}
	awaitJoint := func(joint bool) {
		n.slow = map[int]bool{1: true} // or the whole change could pass within a millisecond
		defer clear(n.slow)
		for range 5000 {
			n.run(time.Millisecond)
			if isJoint := len(old.Consensus().Status().Outgoing) > 0; isJoint == joint {
				return
			}
			if h := n.nodes[1]; h.base+uint64(len(h.records)) > h.durable {
				h.persist()
			}
		}
		t.Fatalf("raft: %+v", old.Consensus().Status())
	}
	propose(topology.SetVoters{Epoch: old.State().VotersEpoch(), Voters: []wire.NodeID{old.ID()}})
	n.run(10 * time.Second)
	if status := old.Consensus().Status(); status.Role != consensus.Leader || len(status.Voters) != 1 {
		t.Fatalf("node 0 is not the sole voter: %+v", status)
	}
	propose(topology.SetVoters{Epoch: old.State().VotersEpoch(), Voters: []wire.NodeID{successor.ID()}})
	awaitJoint(true)
	shard, _ := old.State().ShardOf(old.ID())
	propose(topology.Forget{Node: old.ID(), Shard: shard.ID, Epoch: shard.Epoch})
	awaitJoint(false)
	n.cut[0] = true
	n.run(100 * time.Millisecond)
	n.cut[0] = false
	n.run(10 * time.Second)
	if status := successor.Consensus().Status(); status.Role != consensus.Leader {
		t.Errorf("the successor does not lead: %+v", status)
	}
}

// A committed configuration is durable on the voters, so a node that receives it does not wait for
// its own disk. If it crashes, it serves nothing until it has learned the configuration again.
func TestReceivedConfigurationAppliesAtOnce(t *testing.T) {
	n := newNetwork(t, 4)
	for i := 1; i < 4; i++ {
		n.expect(i, meetWords(0), "+OK\r\n")
	}
	n.run(10 * time.Second)
	observer := slices.IndexFunc(n.nodes, func(h *harness) bool { return h.node.Consensus().Role() == consensus.Observer })
	n.slow = map[int]bool{observer: true}
	n.expect((observer+1)%4, "CLUSTER BUMPEPOCH", fmt.Sprintf("+BUMPED %d\r\n", n.nodes[0].node.State().Epoch()+1))
	n.run(100 * time.Millisecond)
	decided := n.nodes[(observer+1)%4].node.State().Version
	if version := n.nodes[observer].node.State().Version; version != decided {
		t.Errorf("version %d is applied, %d is committed", version, decided)
	}
	n.slow = nil
	n.restart(observer)
	if n.nodes[observer].node.BootRegistered() {
		t.Error("a restarted node trusts its stored configuration")
	}
	n.mustAgree(0, 1, 2, 3)
}

// A reset whose new configuration is not durable at its timeout goes on waiting, without spinning.
func TestResetWaitsForASlowDisk(t *testing.T) {
	n := newNetwork(t, 1)
	n.run(time.Second)
	h := n.nodes[0]
	h.send(0, "CLUSTER RESET\r\n")
	h.clock.Now += time.Minute
	h.step(&DeadlineReached{})
	if h.step(&DeadlineReached{}); h.node.NextDeadline() <= h.clock.Now {
		t.Error("the node's deadline stays in the past")
	}
	n.run(time.Second)
	if got := h.take(0); got != replyOK {
		t.Errorf("got %q", got)
	}
}
