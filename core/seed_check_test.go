package core

import (
	"strings"
	"testing"
	"time"
)

// expectObstacle checks that a node gives a reason for not joining wherever an operator looks.
func (n *network) expectObstacle(i int, reason string) {
	n.t.Helper()
	for where, text := range map[string]string{
		"CLUSTER INFO": n.do(i, "CLUSTER INFO"), "readiness": n.nodes[i].node.WhyNotReady(), "GET": n.do(i, "GET foo"),
	} {
		if !strings.Contains(text, reason) {
			n.t.Errorf("%s: %q, want %q", where, text, reason)
		}
	}
	if log := strings.Join(n.nodes[i].logLines, "\n"); strings.Count(log, reason) != 1 {
		n.t.Errorf("want %q once in the log:\n%s", reason, log)
	}
}

// Nodes 0 and 1 lose their disks together, and with them the majority.
func TestNodeSaysThatItsJoinNeedsAMajority(t *testing.T) {
	n := foundedNetwork(t, 3)
	n.cut[1] = true
	n.replace(0, initOptions(0))
	n.run(6 * time.Second)
	n.expectFenced(0)
	n.restartWith(0, initOptions(0, 0, 1, 2))
	n.run(10 * time.Second)
	n.expectObstacle(0, "needs a majority of that cluster's voters")
}

// twoClusters returns a network in which nodes 0 to 2 are one cluster, and 3 and 4 another.
func twoClusters(t *testing.T) *network {
	n := newNetwork(t, 5)
	for founder, members := range [][]int{0: {1, 2}, 3: {4}} {
		if members != nil {
			n.expect(founder, "CLUSTER ADDSLOTSRANGE 0 16383", replyOK)
		}
		for _, i := range members {
			n.expect(i, meetWords(founder), replyOK)
		}
	}
	n.run(5 * time.Second)
	return n
}

func TestNodeJoinsNeitherClusterOfItsSeedPeers(t *testing.T) {
	for name, decide := range map[string]func(*network){
		"CLUSTER MEET":               func(n *network) { n.expect(2, meetWords(1), replyOK) },
		"the stale seed peer leaves": func(n *network) { n.cut[3] = true },
	} {
		t.Run(name, func(t *testing.T) {
			n := twoClusters(t)
			n.replace(2, initOptions(2, 3, 1, 2))
			n.run(15 * time.Second)
			if nodes := len(n.nodes[2].node.State().Nodes()); nodes != 1 {
				t.Fatalf("the node has joined a cluster of %d", nodes)
			}
			n.expectObstacle(2, "the seed peers lead to two clusters")
			decide(n)
			n.run(8 * time.Second)
			if node := n.nodes[2].node; node.State().Cluster != n.nodes[1].node.State().Cluster || node.View().FailReason != "" {
				t.Errorf("%q: %v", node.View().FailReason, node.State())
			}
		})
	}
}

func TestSeedPeersThatAgreeCostNoTime(t *testing.T) {
	n := twoClusters(t)
	n.replace(4, initOptions(4, 0, 1, 2, 4))
	if n.run(50 * time.Millisecond); n.nodes[4].node.State().Cluster != n.nodes[0].node.State().Cluster {
		t.Error("the node has not joined")
	}
}
