package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// placedOptions returns the options of identical command lines, for nodes in three zones.
func placedOptions(i, count int, policy Policy) Options {
	options := initOptions(i)
	for seed := range count {
		options.SeedPeers = append(options.SeedPeers, busOf(seed))
	}
	options.Placement, options.VoterReplacement, options.News = policy, 3*time.Second, true
	options.Announce.Zone, options.Announce.Hostname = fmt.Sprint("z", i%3), fmt.Sprint("n", i)
	return options
}

func placedNetwork(t *testing.T, count int, policy Policy) *network {
	t.Helper()
	n := newNetwork(t, count)
	for i := range count {
		n.replace(i, placedOptions(i, count, policy))
	}
	n.awaitInfo(0, "cluster_placement_state:settled")
	return n
}

// await runs until a condition holds.
func (n *network) await(what string, holds func() bool) {
	n.t.Helper()
	for range 300 {
		if n.run(200 * time.Millisecond); holds() {
			return
		}
	}
	n.t.Fatalf("never %s\n%v%s\n%s", what, n.nodes[0].node.State(), n.do(0, "INFO cluster"), strings.Join(n.nodes[0].logLines, "\n"))
}

// awaitInfo runs until INFO cluster has all the texts.
func (n *network) awaitInfo(i int, texts ...string) {
	n.t.Helper()
	n.await(fmt.Sprint(texts), func() bool {
		info := n.do(i, "INFO cluster")
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(info, text) })
	})
}

func (n *network) logged(i int, text string) bool {
	return slices.ContainsFunc(n.nodes[i].logLines, func(line string) bool { return strings.Contains(line, text) })
}

// serverOf returns the node that serves the key "a".
func (n *network) serverOf() int {
	primary, _ := n.nodes[0].node.State().PrimaryOf(15495)
	return slices.IndexFunc(n.nodes, func(h *harness) bool { return h.node.ID() == primary.ID })
}

const safelySettled = "cluster_placement_state:settled\r\ncluster_placement_warnings:0"

func TestClusterFormsRepairsAndRescalesItself(t *testing.T) {
	t.Parallel()
	policy := Policy{Shards: 3, Members: 2}
	n := placedNetwork(t, 6, policy)
	n.awaitInfo(0, safelySettled, "cluster_placement_shards:3")
	n.expect(n.serverOf(), "SET a 1", replyOK)

	// A node returns with an empty disk, at another IP address.
	wiped := max(n.serverOf(), 1)
	old, options := n.nodes[wiped].node.ID(), placedOptions(wiped, 6, policy)
	n.moved, options.Announce.Host = map[int]int{wiped: 20}, "10.0.0.21"
	n.replace(wiped, options)
	n.await("forgotten", func() bool { return n.nodes[0].node.State().Forgotten(old) })
	n.awaitInfo(0, safelySettled)

	for _, shards := range []int{2, 3} {
		n.expect(0, fmt.Sprint("CLUSTER PLACEMENT SHARDS ", shards), replyOK)
		n.awaitInfo(0, "cluster_placement_state:settled")
		if reply := n.do(0, "CLUSTER SLOTS"); len(n.nodes[0].node.State().Shards()) != 6-shards {
			t.Errorf("%d shards: %q", shards, reply)
		}
		n.expect(n.serverOf(), "GET a", "$1\r\n1\r\n")
		if warns := strings.Contains(n.do(0, "INFO cluster"), "This node has cluster-shards 3, but the cluster has 2"); warns != (shards == 2) {
			t.Errorf("%d shards: the warning about the flag is %t", shards, warns)
		}
	}
}

// The primaries of both shards are drained. Their replicas form one shard, and forget them once they
// have stopped.
func TestDrainedNodesLoseTheirPlaces(t *testing.T) {
	t.Parallel()
	n := placedNetwork(t, 4, Policy{Shards: topology.AutoShards, Members: 2})
	n.expect(n.serverOf(), "SET a 1", replyOK)
	var ids []string
	var drained []int
	stays := 0
	for i, h := range n.nodes {
		if shard, _ := h.node.State().ShardOf(h.node.ID()); shard.Primary != h.node.ID() {
			stays = i
			continue
		}
		ids = append(ids, h.node.ID().String())
		drained = append(drained, i)
	}
	slices.Sort(ids)
	n.expect(stays, "CLUSTER PLACEMENT DRAIN "+strings.Join(ids, " DRAIN "), replyOK)
	n.awaitInfo(stays, "cluster_placement_state:settled", "cluster_placement_drained:"+strings.Join(ids, ","))
	server := n.serverOf()
	for _, i := range drained {
		n.cut[i] = true
	}
	n.await("forgotten", func() bool { return len(n.nodes[stays].node.State().Nodes()) == 2 })
	n.expect(server, "GET a", "$1\r\n1\r\n")
	if left := n.nodes[stays].node.State().Draining(); len(left) > 0 {
		t.Errorf("%v are forgotten, but still draining", left)
	}
}

// A spare takes the place of a replica that stays down, or that cannot catch up because its disk
// has failed. That replica is not forgotten.
func TestSpareReplacesLostReplica(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(g *testGroup){
		"down": func(g *testGroup) { g.mute[1] = true },
		"disk": func(g *testGroup) { g.nodes[1].step(&LogFailed{Reason: "the disk is gone"}); g.unreplicated = true },
	} {
		g := newTestGroupOf(t, 3, func() Options {
			options := testOptions()
			options.VoterReplacement = 20 * time.Second
			return options
		})
		g.expect(1, "CLUSTER MIGRATESLOTS SLOTSRANGE 5461 10921 NODE "+g.nodes[0].node.ID().String(), replyOK)
		g.expect(2, "CLUSTER MIGRATESLOTS SLOTSRANGE 10922 16383 NODE "+g.nodes[0].node.ID().String(), replyOK)
		g.pass(1)
		g.expect(0, "CLUSTER PLACEMENT REPLICAS 1", replyOK)
		g.pass(2)
		fail(g)
		if g.pass(15); !slices.Equal(g.replicasOf(0, 0), []int{1}) {
			t.Errorf("%s: before the delay, the replicas are %v", name, g.replicasOf(0, 0))
		}
		if g.pass(25); !slices.Equal(g.replicasOf(0, 0), []int{1, 2}) {
			t.Errorf("%s: after the delay, the replicas are %v", name, g.replicasOf(0, 0))
		}
	}
}

// The only member of a shard is not forgotten when a node with an empty disk takes its name.
func TestOnlyCopyIsNotForgotten(t *testing.T) {
	t.Parallel()
	policy := Policy{Shards: 3, Members: 1}
	n := placedNetwork(t, 3, policy)
	old := n.nodes[2].node.ID()
	n.replace(2, placedOptions(2, 3, policy))
	n.awaitInfo(0, "cluster_placement_state:degraded", "no node that has all their data is up: n2:7000.")
	n.await("logged", func() bool { return n.logged(0, "no node that has all their data is up") })
	if _, member := n.nodes[0].node.State().Node(old); !member {
		t.Error("it was forgotten")
	}
}

func TestWarningsNameTheDomain(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, 3)
	for i, zone := range []string{"a", "a", "b"} {
		options := networkOptions(i)
		options.Announce.Zone = zone
		n.replace(i, options)
	}
	n.expect(0, "CLUSTER ADDSLOTSRANGE 0 16383", replyOK)
	n.expect(1, meetWords(0), replyOK)
	n.expect(2, meetWords(0), replyOK)
	n.awaitInfo(2, "cluster_placement_state:manual", "only up-to-date copy of their shard, which is down if they fail: 10.0.0.1:7000.")
	n.expect(1, "CLUSTER REPLICATE "+n.nodes[0].node.ID().String(), replyOK)
	n.awaitInfo(2, "cluster_placement_warnings:2", "no shard can fail over then: zone a.", "are down if it fails: 10.0.0.1:7000 (zone a).")

	n.expect(0, "CONFIG SET cluster-voter no", replyOK)
	n.expect(1, "CONFIG SET cluster-voter no", replyOK)
	n.awaitInfo(2, "cluster_placement_voter_ids:"+n.nodes[2].node.ID().String()+"\r\n")
}

// A primary takes a new epoch with its first replica. A second REPLICATE that was proposed for the
// old epoch still succeeds.
func TestConcurrentReplicates(t *testing.T) {
	t.Parallel()
	n := foundedNetwork(t, 4)
	late := 1 + slices.IndexFunc(n.nodes[1:], func(h *harness) bool { return !slices.Contains(h.node.State().Voters(), h.node.ID()) })
	words := "CLUSTER REPLICATE " + n.nodes[0].node.ID().String()
	before, _ := n.nodes[0].node.State().ShardOf(n.nodes[0].node.ID())
	n.cut[late] = true
	n.expect(1+late%3, words, replyOK)
	n.await("in sync", func() bool { now, _ := n.nodes[0].node.State().Shard(before.ID); return now.Epoch > before.Epoch })
	n.cut[late] = false
	n.expect(late, words, replyOK)
}

// Both shards are full. A cache evicts keys to become one shard, and a store stays as it is.
func TestSelfRepairDissolvesAShardOnlyIfItsKeysFit(t *testing.T) {
	t.Parallel()
	for policy, dissolves := range map[string]bool{"noeviction": false, "allkeys-lru": true} {
		n := placedNetwork(t, 3, Policy{Shards: 2, Members: 1})
		shards := func() (count int) {
			for _, h := range n.nodes {
				count += min(h.node.slots.Owned.Len(), 1)
			}
			return count
		}
		for i, h := range n.nodes {
			for key := range 4000 {
				h.do(0, fmt.Sprintf("SET key%d %s", key, strings.Repeat("x", 500))) // or a redirect
			}
			n.do(i, fmt.Sprint("CONFIG SET maxmemory-policy ", policy, " maxmemory ", h.node.memory.Used()*21/20+100_000))
		}
		n.do(0, "CLUSTER PLACEMENT SHARDS 1")
		n.await(policy+": it is decided", func() bool {
			refused := n.logged(0, "memory limit") || n.logged(1, "memory limit") || n.logged(2, "memory limit")
			return refused || shards() == 1
		})
		if (shards() == 1) != dissolves {
			t.Errorf("%s: there are %d shards", policy, shards())
		}
	}
}

// replicasOf returns a node's replicas as another node sees them.
func (g *testGroup) replicasOf(node, asked int) (replicas []int) {
	shard, _ := g.nodes[asked].node.State().ShardOf(g.nodes[node].node.ID())
	for i, h := range g.nodes {
		if member, _ := g.nodes[asked].node.State().Node(h.node.ID()); i != node && member.Shard == shard.ID {
			replicas = append(replicas, i)
		}
	}
	return replicas
}
