package core

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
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

// foundedNetwork returns a cluster whose node 0 has all slots.
func foundedNetwork(t testing.TB, count int) *network {
	n := newNetwork(t, count)
	n.expect(0, "CLUSTER ADDSLOTSRANGE 0 16383", replyOK)
	all := []int{0}
	for i := 1; i < count; i++ {
		n.expect(i, meetWords(0), replyOK)
		all = append(all, i)
	}
	n.mustAgree(all...)
	n.run(3 * time.Second)
	return n
}

func busOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 17000)
}

// knowsAddresses reports whether a node's configuration has the address and the boot of every node.
func (n *network) knowsAddresses(h *harness) bool {
	for i, other := range n.nodes {
		member, _ := h.node.State().Node(other.node.ID())
		if at := fmt.Sprintf("%s:%d", member.Host, member.BusPort); at != n.placeOf(i).String() || member.Boot != other.node.Boot() {
			return false
		}
	}
	return true
}

// replace starts a node with an empty disk at the address of node i.
func (n *network) replace(i int, options Options) {
	n.t.Helper()
	n.nodes[i].records, n.nodes[i].base = nil, 0
	n.restartWith(i, options)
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

func meetWords(i int) string { return fmt.Sprintf("CLUSTER MEET 10.0.0.%d 7000", i+1) }
