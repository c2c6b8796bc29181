package core

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// knowsAddresses reports whether a node's configuration has the address and the boot of every node.
func (g *testGroup) knowsAddresses(h *harness) bool {
	for _, other := range g.nodes {
		member, _ := h.node.State().Node(other.node.ID())
		if at := fmt.Sprintf("%s:%d", member.Host, member.BusPort); at != other.address.String() || member.Boot != other.node.Boot() {
			return false
		}
	}
	return true
}

// awaitAddresses advances time until all nodes know each other's addresses.
func (g *testGroup) awaitAddresses() {
	g.t.Helper()
	g.poll(10*time.Millisecond, 8*time.Second, "all addresses are known", func() bool {
		return !slices.ContainsFunc(g.nodes, func(h *harness) bool { return !g.knowsAddresses(h) })
	})
}

// clusterOf returns an idle cluster.
func clusterOf(t testing.TB, count int) *testGroup {
	t.Helper()
	g := newJoinedGroup(t, count, hostOptions)
	g.advance(7 * time.Second)
	return g
}

// A node started from a copied log is refused, wherever the original is by now. A node whose
// previous boot has ended is not.
func TestDuplicateNodeIsRefused(t *testing.T) {
	for _, moved := range []bool{false, true} {
		g := clusterOf(t, 3)
		log := Recovered{}
		for _, record := range g.nodes[1].records {
			log.Records = append(log.Records, []byte(record))
		}
		log.Position = uint64(len(log.Records))
		if moved { // the duplicate has the original's old address
			g.nodes[1].address = busOf(10)
			g.restartWith(1, hostOptions(10))
			g.awaitAddresses()
		}
		options := hostOptions(12)
		options.Random = random.New(77)
		var stopped bool
		copied, err := New(options, log)
		if err != nil {
			t.Fatal(err)
		}
		h := &harness{t: t, node: copied, clock: g.nodes[0].clock, base: log.Position, apart: true,
			replies: map[ClientID]string{}, closed: map[ClientID]bool{}, stopped: func(command.StopOptions) { stopped = true }}
		h.step(&Start{})
		g.add(h, busOf(12))
		for range 5_000 {
			if g.advance(time.Millisecond); stopped {
				break
			}
		}
		if at, copied := h.node.DuplicateOf(); !stopped || !copied || at != g.nodes[1].address {
			t.Errorf("moved %v: the duplicate keeps running; it knows of %v", moved, at)
		}
		if !moved && h.node.BootDurable() {
			t.Error("the duplicate has begun to serve")
		}
		g.nodes = g.nodes[:3]
		g.awaitAddresses()
		g.expect(1, "PING", "+PONG\r\n")
	}
}

// An address that another node reports is probed, not trusted, and no message does harm.
func TestReportedAddressIsProbed(t *testing.T) {
	g := clusterOf(t, 3)
	h, liar := g.nodes[0], g.nodes[1].node
	victim := g.nodes[2].node.ID()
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
		h := bootHarness(t, hostOptions(0), Recovered{Position: 1, Records: FoundingLog(wire.NodeID{1}, 0, state)})
		h.persist()
		for sender := byte(1); sender <= 3; sender++ {
			envelope := wire.Envelope{Kind: wire.KindDiscovery, Cluster: state.Cluster, Sender: wire.NodeID{sender}, Boot: 1, Payload: payload}
			h.step(&Datagram{From: busOf(int(sender)), Bytes: envelope.Append(nil)})
		}
	})
}
