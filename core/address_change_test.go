package core

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// move restarts a node at another address, which it either is given or must discover.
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

// mustKnow checks that all nodes learn each other's addresses within a time limit.
func (n *network) mustKnow(within time.Duration) {
	n.t.Helper()
	knows := func() bool {
		return !slices.ContainsFunc(n.nodes, func(h *harness) bool { return !n.knowsAddresses(h) })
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

// clusterOf returns an idle cluster.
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

// A node started from a copied log is refused, wherever the original is by now. A node whose
// previous boot has ended is not.
func TestDuplicateNodeIsRefused(t *testing.T) {
	for _, moved := range []bool{false, true} {
		n := clusterOf(t, 3)
		log := Recovered{}
		for _, record := range n.nodes[1].records {
			log.Records = append(log.Records, []byte(record))
		}
		log.Position = uint64(len(log.Records))
		if moved { // the duplicate has the original's old address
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
			t.Errorf("moved %v: the duplicate keeps running; it knows of %v", moved, at)
		}
		if !moved && h.node.BootDurable() {
			t.Error("the duplicate has begun to serve")
		}
		n.nodes = n.nodes[:3]
		n.mustKnow(8 * time.Second)
		n.expect(1, "PING", "+PONG\r\n")
	}
}

// An address that another node reports is probed, not trusted, and no message does harm.
func TestReportedAddressIsProbed(t *testing.T) {
	n := clusterOf(t, 3)
	h, liar := n.nodes[0], n.nodes[1].node
	victim := n.nodes[2].node.ID()
	probes := func(at netip.AddrPort) bool {
		const answer = 2 // to a discovery request
		payload := append([]byte{answer, 4, 10, 0, 0, 1, 1}, victim[:]...)
		payload = wire.AppendPrefixed(wire.AppendUvarint(payload, 9), at.Addr().AsSlice())
		payload = wire.AppendUint16(payload, at.Port())
		envelope := wire.Envelope{Kind: wire.KindDiscovery, Cluster: h.node.State().Cluster, Sender: liar.ID(), Boot: 1, Payload: payload}
		return slices.ContainsFunc(h.answersTo(1, envelope.Append(nil)), func(e Effect) bool { return e.To == at })
	}
	if probes(busOf(2)) {
		t.Error("the address that the configuration already has was probed")
	}
	if !probes(busOf(50)) {
		t.Error("the reported address was not probed")
	}
	if at, _, elsewhere := h.node.ObservedAddr(victim); elsewhere {
		t.Errorf("the member is believed to be at %v", at)
	}
}

func FuzzDiscovery(f *testing.F) {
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
