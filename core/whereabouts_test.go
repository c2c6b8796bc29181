package core

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// move starts a node anew at another place. It is told where that is, unless it is to find out.
func (n *network) move(i, place int, told bool) {
	n.t.Helper()
	if n.moved == nil {
		n.moved = map[int]int{}
	}
	n.moved[i] = place
	options := networkOptions(place)
	if !told {
		options.Announce.Host = ""
	}
	n.restartWith(i, options)
}

// mustKnow demands that all nodes know all others where they are, within a time.
func (n *network) mustKnow(within time.Duration) {
	n.t.Helper()
	knows := func() bool {
		for _, h := range n.nodes {
			for i := range n.nodes {
				member, _ := h.node.State().Node(n.nodes[i].node.ID())
				if at := fmt.Sprintf("%s:%d", member.Host, member.BusPort); at != n.placeOf(i).String() || member.Boot != n.nodes[i].node.Boot() {
					return false
				}
			}
		}
		return true
	}
	for end := n.nodes[0].clock.Now + within; !knows(); n.run(10 * time.Millisecond) {
		if n.nodes[0].clock.Now >= end {
			for i, h := range n.nodes {
				n.t.Errorf("node %d, at %v: %s", i, n.placeOf(i), h.node.State())
			}
			return
		}
	}
}

// clusterOf returns nodes that are one cluster and have come to rest.
func clusterOf(t testing.TB, count int) *network {
	t.Helper()
	n := newNetwork(t, count)
	n.expect(0, "CLUSTER ADDSLOTSRANGE 0 16383", "+OK\r\n")
	for i := 1; i < count; i++ {
		n.expect(i, meetWords(0), "+OK\r\n")
	}
	n.run(10 * time.Second)
	return n
}

// Whichever node moves, to an address of its own or to that of one who has left it: all know it soon.
func TestAMovedNodeIsKnownAtOnce(t *testing.T) {
	for _, told := range []bool{true, false} {
		for moving := range 3 {
			n := clusterOf(t, 3)
			limit := 2 * time.Second
			if n.nodes[moving].node.Consensus().Leader() == n.nodes[moving].node.ID() {
				limit = 6 * time.Second // another one has to lead first
			}
			n.move(moving, 10, told)
			n.mustKnow(limit)
		}
	}
}

// All have moved. Where a remembered address leads to one of them they find each other; else they do when one is told of the others.
func TestAllNodesMove(t *testing.T) {
	n := clusterOf(t, 3)
	for i, place := range []int{1, 11, 12} {
		n.move(i, place, true)
	}
	n.mustKnow(10 * time.Second)
	for i := range n.nodes {
		n.move(i, 20+i, i != 1)
	}
	n.run(10 * time.Second)
	if n.agree(0, 1, 2) && n.nodes[0].node.Consensus().Leader() != (wire.NodeID{}) {
		t.Fatal("they have found each other by no address")
	}
	n.expect(0, meetWords(21), "+OK\r\n")
	n.expect(0, meetWords(22), "+OK\r\n")
	n.mustKnow(10 * time.Second)
	n.expect(0, "CLUSTER BUMPEPOCH", fmt.Sprintf("+BUMPED %d\r\n", n.nodes[0].node.State().Epoch()+1))
}

// Seed peers lead nodes that have moved to each other, and a stranger at a remembered address is not taken for the member that was there.
func TestSeedPeersAfterAMove(t *testing.T) {
	n := clusterOf(t, 3)
	id := n.nodes[2].node.ID()
	options := networkOptions(1)
	options.Random = random.New(5)
	stranger := newHarness(t, options)
	stranger.persist()
	for i := range 3 {
		if n.moved == nil {
			n.moved = map[int]int{}
		}
		n.moved[i] = 30 + i
		options := networkOptions(30 + i)
		options.SeedPeers = []netip.AddrPort{busOf(31)}
		n.restartWith(i, options)
	}
	stranger.clock.Now = n.nodes[0].clock.Now
	n.nodes = append(n.nodes, stranger)
	n.moved[3] = 1 // where the second node was
	n.run(10 * time.Second)
	n.mustAgree(0, 1, 2)
	if len(stranger.node.State().Nodes()) != 1 {
		t.Error("the stranger is in the cluster")
	}
	if member, _ := n.nodes[0].node.State().Node(id); member.Host != "10.0.0.33" {
		t.Errorf("the last node is at %s", member.Host)
	}
}

// A node of a copied log is refused, wherever the true one is by now. One whose earlier life has ended is not.
func TestACopyIsRefused(t *testing.T) {
	for _, moved := range []bool{false, true} {
		n := clusterOf(t, 3)
		log := Recovered{}
		for _, record := range n.nodes[1].records {
			log.Records = append(log.Records, []byte(record))
		}
		log.Position = uint64(len(log.Records))
		if moved { // the copy has the address before
			n.move(1, 10, true)
			n.mustKnow(8 * time.Second)
		}
		options := networkOptions(12)
		options.Random = random.New(77)
		var stopped bool
		copied, err := New(options, log)
		if err != nil {
			t.Fatal(err)
		}
		h := &harness{t: t, node: copied, clock: n.nodes[0].clock, base: log.Position, apart: true,
			replies: map[ClientID]string{}, closed: map[ClientID]bool{}, stopped: func(command.StopOptions) { stopped = true }}
		h.step(&Start{})
		if n.moved == nil {
			n.moved = map[int]int{}
		}
		n.nodes, n.moved[3] = append(n.nodes, h), 12
		for range 5_000 {
			if n.run(time.Millisecond); stopped {
				break
			}
		}
		if at, copied := h.node.DuplicateOf(); !stopped || !copied || at != n.placeOf(1) {
			t.Errorf("moved %v: the copy goes on; it knows of %v", moved, at)
		}
		if !moved && h.node.BootDurable() {
			t.Error("the copy has opened")
		}
		n.nodes = n.nodes[:3]
		n.mustKnow(8 * time.Second)
		n.expect(1, "PING", "+PONG\r\n")
	}
}

// What nodes tell of others is tried and not believed, and no message does harm.
func TestHearsayIsTried(t *testing.T) {
	n := clusterOf(t, 3)
	h, liar := n.nodes[0], n.nodes[1].node
	h.datagrams = nil
	const answer = 2 // to a greeting
	payload := append([]byte{answer, 4}, 10, 0, 0, 1)
	payload = append(payload, 1)
	victim := n.nodes[2].node.ID()
	payload = wire.AppendPrefixed(wire.AppendUvarint(append(payload, victim[:]...), 9), busOf(50).Addr().AsSlice())
	payload = wire.AppendUint16(payload, busOf(50).Port())
	envelope := wire.Envelope{Kind: wire.KindDiscovery, Cluster: h.node.State().Cluster, Sender: liar.ID(), Boot: 1, Payload: payload}
	h.step(&Datagram{From: busOf(1), Bytes: envelope.Append(nil)})
	if !slices.ContainsFunc(h.datagrams, func(e Effect) bool { return e.To == busOf(50) }) {
		t.Error("the address that was told is not tried")
	}
	if at, _, elsewhere := h.node.ObservedAddr(victim); elsewhere {
		t.Errorf("the member is believed to be at %v", at)
	}
}

func FuzzWhereabouts(f *testing.F) {
	f.Add([]byte{1, 4, 10, 0, 0, 1, 0})
	f.Add([]byte{identityClaim, 0, 0, 0, 0, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, payload []byte) {
		state, err := topology.Build(wire.ClusterID{9},
			topology.ShardSpec{ID: topology.ShardID{1}, Epoch: 1, Nodes: []topology.Node{{ID: wire.NodeID{1}, Host: "10.0.0.1", ClientPort: 7000, BusPort: 17000}}},
			topology.ShardSpec{ID: topology.ShardID{2}, Epoch: 2, Nodes: []topology.Node{{ID: wire.NodeID{2}, Host: "10.0.0.2", ClientPort: 7000, BusPort: 17000}}})
		if err != nil {
			t.Fatal(err)
		}
		h := bootHarness(t, networkOptions(0), Recovered{Position: 1, Records: FoundingLog(wire.NodeID{1}, 0, state)})
		h.persist()
		for sender := byte(1); sender <= 3; sender++ {
			envelope := wire.Envelope{Kind: wire.KindDiscovery, Cluster: state.Cluster, Sender: wire.NodeID{sender}, Boot: 1, Payload: payload}
			h.step(&Datagram{From: busOf(int(sender)), Bytes: envelope.Append(nil)})
		}
	})
}

// Nodes that come back with each other's addresses find each other, in whatever number.
func TestNodesTradePlaces(t *testing.T) {
	for _, places := range [][]int{{1, 0, 2}, {1, 2, 0}, {0, 2, 1}, {10, 0, 1}} {
		n := clusterOf(t, 3)
		for i, place := range places {
			if place != i {
				n.move(i, place, true)
			}
		}
		n.mustKnow(20 * time.Second)
	}
}
