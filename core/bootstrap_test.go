package core

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

const (
	testInitDelay = 1500 * time.Millisecond
	fencedReply   = "-CLUSTERDOWN This node was started with cluster-init at the address of a member"
)

// initOptions returns the options of node i with ClusterInit and the given seed peers.
func initOptions(i int, seeds ...int) Options {
	options := networkOptions(i)
	options.ClusterInit = &ClusterInit{Delay: testInitDelay}
	for _, seed := range seeds {
		options.SeedPeers = append(options.SeedPeers, busOf(seed))
	}
	return options
}

// replace starts a node with an empty disk at the address of node i.
func (n *network) replace(i int, options Options) {
	n.t.Helper()
	n.nodes[i].records, n.nodes[i].base = nil, 0
	n.restartWith(i, options)
}

// foundedNetwork returns a cluster whose node 0 has all slots.
func foundedNetwork(t *testing.T, count int) *network {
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

func (n *network) expectFenced(i int) {
	n.t.Helper()
	for _, words := range []string{"GET foo", "SET foo new"} {
		if got := n.do(i, words); !strings.HasPrefix(got, fencedReply) {
			n.t.Errorf("%s: %q", words, got)
		}
	}
	info := n.do(i, "CLUSTER INFO")
	if !strings.Contains(info, "cluster_state:fail") || !strings.Contains(info, "cluster_fail_reason:This node") {
		n.t.Errorf("CLUSTER INFO: %s", info)
	}
	if !slices.ContainsFunc(n.nodes[i].logLines, func(line string) bool { return strings.Contains(line, "CLUSTER MEET") }) {
		n.t.Errorf("the log does not name the remedy: %q", n.nodes[i].logLines)
	}
	if n.nodes[i].node.Ready() {
		n.t.Error("the fenced node is ready")
	}
	if n.nodes[i].node.gates.mayBlock {
		n.t.Error("the fenced node still expects to hold commands for its start")
	}
}

func TestClusterInitHoldsCommandsUntilItHasTheSlots(t *testing.T) {
	n := newNetwork(t, 1)
	n.replace(0, initOptions(0))
	n.run(time.Second)
	if n.nodes[0].node.Ready() {
		t.Error("the node is ready without slots")
	}
	n.expect(0, "SET foo bar", replyOK)
	if !n.nodes[0].node.Ready() {
		t.Error("the node serves and is not ready")
	}
}

// However long the lost member has been away, the new node hears of its cluster before it takes the
// slots.
func TestFounderAtAMembersAddressNeverServes(t *testing.T) {
	for away := time.Duration(0); away < 90*time.Second; away += 21700 * time.Millisecond {
		n := foundedNetwork(t, 2)
		n.cut[0] = true
		n.run(away)
		n.cut[0] = false
		n.replace(0, initOptions(0))
		n.run(4 * time.Second)
		n.expectFenced(0)
		if got := n.nodes[0].node.State().AssignedSlots(); got != 0 {
			t.Errorf("after %v the node has taken %d slots", away, got)
		}
	}
}

func TestFenceOutlastsRestartAndSilence(t *testing.T) {
	n := foundedNetwork(t, 3)
	n.replace(0, initOptions(0))
	n.run(4 * time.Second)
	n.cut[0] = true
	for _, options := range []Options{initOptions(0), networkOptions(0)} {
		n.restartWith(0, options)
		n.run(15 * time.Second)
		n.expectFenced(0)
	}
	if got := n.do(0, "CLUSTER ADDSLOTS 1"); !strings.HasPrefix(got, fencedReply) {
		t.Errorf("ADDSLOTS: %q", got)
	}
}

// A founder that was cut off while it listened is fenced when the other cluster reaches it, also
// after a restart. It keeps its keys, accepts no members, and can join once it has no keys.
func TestFounderIsFencedLate(t *testing.T) {
	for _, restart := range []bool{false, true} {
		n := foundedNetwork(t, 4)
		n.expect(3, "CLUSTER RESET", replyOK)
		n.run(5 * time.Second) // three nodes vote again
		n.cut[0] = true
		n.replace(0, initOptions(0))
		n.run(2 * time.Second)
		n.expect(0, "SET foo bar", replyOK)
		if restart {
			n.restartWith(0, initOptions(0))
		}
		n.run(20 * time.Second)
		n.cut[0] = false
		n.run(2 * time.Second)
		n.expectFenced(0)
		if !restart { // these nodes have no data log
			n.expect(0, "DBSIZE", ":1\r\n")
		}
		if got := n.do(3, meetWords(0)); !strings.Contains(got, "accepts no members") {
			t.Errorf("meeting the fenced node: %q", got)
		}
		n.expect(0, "FLUSHALL", replyOK)
		n.expect(0, meetWords(1), replyOK)
		n.restartWith(0, initOptions(0))
		n.run(5 * time.Second)
		if node := n.nodes[0].node; !node.Ready() || node.State().Cluster != n.nodes[1].node.State().Cluster {
			t.Errorf("the node has not joined: %v", node)
		}
	}
}

func TestResetEndsTheFence(t *testing.T) {
	n := foundedNetwork(t, 3)
	n.replace(0, initOptions(0))
	n.run(4 * time.Second)
	n.expectFenced(0)
	n.expect(0, "CLUSTER RESET", replyOK)
	n.run(5 * time.Second) // the other cluster goes on sending
	n.expect(0, "GET foo", "-CLUSTERDOWN Hash slot not served\r\n")
	n.expect(0, "CLUSTER ADDSLOTSRANGE 0 16383", replyOK)
	n.run(5 * time.Second)
	n.expect(0, "SET foo bar", replyOK)
	n.restart(0)
	n.run(5 * time.Second)
	n.expect(0, "SET foo bar", replyOK)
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

// An established cluster is not fenced when it comes to the address of another cluster's member.
func TestEstablishedClusterIsNotFenced(t *testing.T) {
	n := foundedNetwork(t, 4)
	n.expect(3, "CLUSTER RESET HARD", replyOK)
	n.run(5 * time.Second)
	n.replace(3, initOptions(3))
	n.run(2 * time.Second)
	n.expect(3, "SET foo bar", replyOK)
	n.cut[0], n.moved = true, map[int]int{0: 9, 3: 0}
	n.restartWith(3, initOptions(0))
	n.run(20 * time.Second)
	n.expect(3, "SET foo bar", replyOK)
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

// Two of three nodes lose their disks while the third is down. They must wait for it.
func TestFoundersWaitForEverySeedPeer(t *testing.T) {
	n := newNetwork(t, 3)
	n.expect(2, "CLUSTER ADDSLOTSRANGE 0 16383", replyOK)
	n.expect(2, "SET foo bar", replyOK)
	n.cut[2] = true
	for i := range 2 {
		n.replace(i, initOptions(i, 0, 1, 2))
	}
	n.run(20 * time.Second)
	if info := n.do(0, "CLUSTER INFO"); !strings.Contains(info, "cluster_slots_assigned:0") || !strings.Contains(info, "otherwise: 10.0.0.3:17000\r\n") {
		t.Errorf("CLUSTER INFO: %s", info)
	}
	n.cut[2] = false
	n.mustAgree(0, 1, 2)
	n.expect(0, "GET foo", "-MOVED 12182 10.0.0.3:7000\r\n")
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
