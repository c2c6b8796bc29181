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

// initOptions returns the options of node i with ClusterInit. The first nodes are its seed peers.
func initOptions(i, seeds int) Options {
	options := hostOptions(i)
	options.ClusterInit = &ClusterInit{Delay: testInitDelay}
	for seed := range seeds {
		options.SeedPeers = append(options.SeedPeers, busOf(seed))
	}
	return options
}

func TestStrayDatagramsFenceNobody(t *testing.T) {
	g := newSeparateGroup(t, 3, hostOptions)
	g.awaitOK(1, "CLUSTER ADDSLOTSRANGE 0 16383")
	g.wipe(0, initOptions(0, 0))
	stray := func(from int, source netip.AddrPort) {
		other := g.nodes[from].node
		envelope := wire.Envelope{Kind: wire.KindGossip, Cluster: other.State().Cluster, Sender: other.ID(), Boot: 1}
		g.nodes[0].step(&Datagram{From: source, Bytes: envelope.Append(nil)})
		g.advance(300 * time.Millisecond)
	}
	for range 10 { // from a cluster without slots, which does not delay the start either
		stray(2, busOf(2))
	}
	g.expect(0, "SET foo bar", replyOK)
	for range 10 { // from an address at which no node answers
		stray(1, busOf(9))
	}
	for range 2 { // from a cluster with slots, but far apart
		stray(1, busOf(1))
		g.advance(11 * time.Second)
	}
	g.expect(0, "SET foo bar", replyOK)
}

// All nodes have ClusterInit and the same seed peers, and start within three seconds.
func TestOneOfManyFoundersTakesTheSlots(t *testing.T) {
	for seed := range uint64(6) {
		source := random.New(seed)
		g := newSeparateGroup(t, 3, hostOptions)
		order := []int{0, 1, 2}
		source.Shuffle(3, func(i, j int) { order[i], order[j] = order[j], order[i] })
		g.mute = map[int]bool{0: true, 1: true, 2: true}
		for _, i := range order {
			g.unmute(i)
			g.wipe(i, initOptions(i, 3))
			g.advance(source.Duration(0, time.Duration(seed%2)*time.Second+time.Millisecond))
		}
		g.advance(8 * time.Second)
		g.converge(0, 1, 2)
		for i, h := range g.nodes {
			if !h.node.Ready() || h.node.State().AssignedSlots() != slots.Count {
				t.Errorf("seed %d, node %d: %v", seed, i, h.node)
			}
		}
	}
}

func TestFounderWaitsForSeedNames(t *testing.T) {
	g := newSeparateGroup(t, 2, hostOptions)
	options := initOptions(0, 0)
	options.ClusterInit.SeedNames = []string{"b:7000"}
	g.wipe(0, options)
	g.advance(5 * time.Second)
	if info := g.do(0, "CLUSTER INFO"); !strings.Contains(info, "no address: b:7000\r\n") {
		t.Errorf("CLUSTER INFO: %s", info)
	}
	g.nodes[0].step(&Seeds{At: []netip.AddrPort{busOf(1)}})
	g.advance(5 * time.Second)
	g.converge(0, 1)
	g.expect(0, "SET foo bar", replyOK)
}
