package core

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

const testInitDelay = 1500 * time.Millisecond

// initOptions returns the options of node i with ClusterInit and the given seed peers.
func initOptions(i int, seeds ...int) Options {
	options := networkOptions(i)
	options.ClusterInit = &ClusterInit{Delay: testInitDelay}
	for _, seed := range seeds {
		options.SeedPeers = append(options.SeedPeers, busOf(seed))
	}
	return options
}

func TestStrayDatagramsFenceNobody(t *testing.T) {
	n := newNetwork(t, 3)
	n.expect(1, "CLUSTER ADDSLOTSRANGE 0 16383", replyOK)
	n.replace(0, initOptions(0))
	stray := func(from int, source netip.AddrPort) {
		other := n.nodes[from].node
		envelope := wire.Envelope{Kind: wire.KindGossip, Cluster: other.State().Cluster, Sender: other.ID(), Boot: 1}
		n.nodes[0].step(&Datagram{From: source, Bytes: envelope.Append(nil)})
		n.run(300 * time.Millisecond)
	}
	for range 10 { // from a cluster without slots, which does not delay the start either
		stray(2, busOf(2))
	}
	n.expect(0, "SET foo bar", replyOK)
	for range 10 { // from an address at which no node answers
		stray(1, busOf(9))
	}
	for range 2 { // from a cluster with slots, but far apart
		stray(1, busOf(1))
		n.run(11 * time.Second)
	}
	n.expect(0, "SET foo bar", replyOK)
}

// All nodes have ClusterInit and the same seed peers, and start within three seconds.
func TestOneOfManyFoundersTakesTheSlots(t *testing.T) {
	for seed := range uint64(6) {
		source := random.New(seed)
		n := newNetwork(t, 3)
		order := []int{0, 1, 2}
		source.Shuffle(3, func(i, j int) { order[i], order[j] = order[j], order[i] })
		n.cut = map[int]bool{0: true, 1: true, 2: true}
		for _, i := range order {
			n.cut[i] = false
			n.replace(i, initOptions(i, 0, 1, 2))
			n.run(source.Duration(0, time.Duration(seed%2)*time.Second+time.Millisecond))
		}
		n.run(8 * time.Second)
		n.mustAgree(0, 1, 2)
		for i, h := range n.nodes {
			if !h.node.Ready() || h.node.State().AssignedSlots() != slots.Count {
				t.Errorf("seed %d, node %d: %v", seed, i, h.node)
			}
		}
	}
}

func TestFounderWaitsForSeedNames(t *testing.T) {
	n := newNetwork(t, 2)
	options := initOptions(0)
	options.ClusterInit.SeedNames = []string{"b:7000"}
	n.replace(0, options)
	n.run(5 * time.Second)
	if info := n.do(0, "CLUSTER INFO"); !strings.Contains(info, "no address: b:7000\r\n") {
		t.Errorf("CLUSTER INFO: %s", info)
	}
	n.nodes[0].step(&Seeds{At: []netip.AddrPort{busOf(1)}})
	n.run(5 * time.Second)
	n.mustAgree(0, 1)
	n.expect(0, "SET foo bar", replyOK)
}
