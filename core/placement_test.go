package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// placedOptions returns the options of identical command lines, for nodes in three zones.
func placedOptions(i, count int, policy Policy) Options {
	options := initOptions(i, count)
	options.Placement, options.VoterReplacement, options.News = policy, 3*time.Second, true
	options.Announce.Zone, options.Announce.Hostname = fmt.Sprint("z", i%3), fmt.Sprint("n", i)
	return options
}

func newPlacedGroup(t *testing.T, count int, policy Policy) *testGroup {
	t.Helper()
	g := newSeparateGroup(t, count, func(i int) Options { return placedOptions(i, count, policy) })
	g.awaitInfo(0, "cluster_placement_state:settled")
	return g
}

// eventually advances time in steps of 200 ms, at least once, until cond holds.
func (g *testGroup) eventually(what string, cond func() bool) {
	g.t.Helper()
	const tick = 200 * time.Millisecond
	g.advance(tick)
	g.poll(tick, time.Minute, what, cond)
}

// awaitInfo runs until INFO cluster has all the texts.
func (g *testGroup) awaitInfo(i int, texts ...string) {
	g.t.Helper()
	g.eventually(fmt.Sprint(texts), func() bool {
		info := g.do(i, "INFO cluster")
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(info, text) })
	})
}

func (g *testGroup) logged(i int, text string) bool {
	return slices.ContainsFunc(g.nodes[i].logLines, func(line string) bool { return strings.Contains(line, text) })
}

// serverOf returns the node that serves the key "a".
func (g *testGroup) serverOf() int {
	primary, _ := g.nodes[0].node.State().PrimaryOf(15495)
	return slices.IndexFunc(g.nodes, func(h *harness) bool { return h.node.ID() == primary.ID })
}

const safelySettled = "cluster_placement_state:settled\r\ncluster_placement_warnings:0"

func TestClusterFormsRepairsAndRescalesItself(t *testing.T) {
	t.Parallel()
	policy := Policy{Shards: 3, Members: 2}
	g := newPlacedGroup(t, 6, policy)
	g.awaitInfo(0, safelySettled, "cluster_placement_shards:3")
	g.awaitOK(g.serverOf(), "SET a 1")

	// A node returns with an empty disk, at another IP address.
	wiped := max(g.serverOf(), 1)
	old, options := g.nodes[wiped].node.ID(), placedOptions(wiped, 6, policy)
	g.nodes[wiped].address, options.Announce.Host = busOf(20), hostOf(20)
	g.wipe(wiped, options)
	g.eventually("forgotten", func() bool { return g.nodes[0].node.State().Forgotten(old) })
	g.awaitInfo(0, safelySettled)

	for _, shards := range []int{2, 3} {
		g.awaitOK(0, fmt.Sprint("CLUSTER PLACEMENT SHARDS ", shards))
		g.awaitInfo(0, "cluster_placement_state:settled")
		if reply := g.do(0, "CLUSTER SLOTS"); len(g.nodes[0].node.State().Shards()) != 6-shards {
			t.Errorf("%d shards: %q", shards, reply)
		}
		g.expect(g.serverOf(), "GET a", "$1\r\n1\r\n")
		warns := strings.Contains(g.do(0, "INFO cluster"), "This node has cluster-shards 3, but the cluster has 2")
		if warns != (shards == 2) {
			t.Errorf("%d shards: the warning about the flag is %t", shards, warns)
		}
	}
}

// A raft leader before 0.7.0 does not know SLOTS manual, so the primaries refuse to even their shares.
func TestPrimariesObjectToEveningManualSlots(t *testing.T) {
	t.Parallel()
	g := newPlacedGroup(t, 2, Policy{Shards: 2, Members: 1})
	node := g.nodes[0].node
	shards := node.State().Shards()
	move := topology.BeginMigration{Source: shards[0].ID, Target: shards[1].ID}
	for _, slots := range []string{"manual", "even"} {
		g.awaitOK(0, "CLUSTER PLACEMENT SLOTS "+slots)
		if err := node.placement.Objection(node.State().Guard(move)); (err != nil) != (slots == "manual") {
			t.Errorf("SLOTS %s: the objection is %v", slots, err)
		}
	}
}

// The primaries of both shards are drained. Their replicas form one shard, and forget them once they
// have stopped.
func TestDrainedNodesLoseTheirPlaces(t *testing.T) {
	t.Parallel()
	g := newPlacedGroup(t, 4, Policy{Shards: topology.AutoShards, Members: 2})
	g.awaitOK(g.serverOf(), "SET a 1")
	var ids []string
	var drained []int
	stays := 0
	for i, h := range g.nodes {
		if shard, _ := h.node.State().ShardOf(h.node.ID()); shard.Primary != h.node.ID() {
			stays = i
			continue
		}
		ids = append(ids, h.node.ID().String())
		drained = append(drained, i)
	}
	slices.Sort(ids)
	g.awaitOK(stays, "CLUSTER PLACEMENT DRAIN "+strings.Join(ids, " DRAIN "))
	released := "cluster_placement_drained:" + strings.Join(ids, ",")
	g.awaitInfo(stays, "cluster_placement_state:settled", released)
	// Only a voter knows whether raft has removed them, so embernode drain asks the voters too.
	voter := slices.IndexFunc(g.nodes, func(h *harness) bool { return h.node.ID() == g.nodes[stays].node.State().Voters()[0] })
	g.poll(time.Millisecond, 100*time.Millisecond, "the voter agrees", func() bool {
		return strings.Contains(g.do(voter, "INFO cluster"), released)
	})
	server := g.serverOf()
	for _, i := range drained {
		g.mute[i] = true
	}
	g.eventually("forgotten", func() bool { return len(g.nodes[stays].node.State().Nodes()) == 2 })
	g.expect(server, "GET a", "$1\r\n1\r\n")
	if left := g.nodes[stays].node.State().Draining(); len(left) > 0 {
		t.Errorf("%v are forgotten, but still draining", left)
	}
}

// Raft keeps a drained voter until its successor has caught up. Stopping it before then could end the
// majority.
func TestDrainedVoterIsNotToBeStoppedWhileRaftCountsIt(t *testing.T) {
	t.Parallel()
	g := newPlacedGroup(t, 4, Policy{Shards: 1, Members: 1})
	g.advance(5 * time.Second)
	voters := g.raftVoters(g.serverOf())
	drained := voters[slices.IndexFunc(voters, func(i int) bool { return i != g.serverOf() })]
	successor := 0
	for slices.Contains(voters, successor) {
		successor++
	}
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-replacement-delay 100000", replyOK)
	}
	const advice = "are drained; stop them"
	g.stuck = map[int]bool{successor: true}
	g.awaitOK(drained, "CLUSTER PLACEMENT DRAIN "+g.nodes[drained].node.ID().String())
	g.advance(15 * time.Second)
	if slices.Contains(g.nodes[drained].node.State().Voters(), g.nodes[drained].node.ID()) {
		t.Fatal("the configuration still has the drained voter")
	}
	for i := range g.nodes {
		if g.logged(i, advice) || strings.Contains(g.do(i, "INFO cluster"), advice) {
			t.Errorf("node %d advises to stop node %d, and the voters are %v", i, drained, g.raftVoters(drained))
		}
	}
	clear(g.stuck)
	g.eventually("advised", func() bool { return g.logged(drained, advice) && g.logged(g.serverOf(), advice) })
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

// Two shards lose a member that does not vote, and one node is added. If that node succeeds neither, it
// becomes ready when self-repair can do no more, so that the operator goes on and adds the next.
func TestNewNodeIsReadyOnceSelfRepairEnds(t *testing.T) {
	t.Parallel()
	policy := Policy{Shards: 4, Members: 2, Voters: 3}
	g := newPlacedGroup(t, 8, policy)
	lost := g.nonVotersOfShards(2)
	g.mute[lost[0]] = true
	options := placedOptions(lost[1], 8, policy)
	g.nodes[lost[1]].address, options.Announce.Host, options.Announce.Hostname = busOf(20), hostOf(20), "other"
	g.wipe(lost[1], options)
	g.awaitReady(lost[1])
	if info := g.do(lost[1], "INFO cluster"); !strings.Contains(info, "cluster_placement_state:degraded") {
		t.Errorf("the node is ready before the end of self-repair, or no shard lacks a copy: %s", info)
	}
	// The node stays ready when another fails.
	voter := (g.leader() + 1) % 8
	for slices.Contains(lost, voter) || slices.Contains(g.ownShard(lost[1]).Members, g.nodes[voter].node.ID()) {
		voter = (voter + 1) % 8
	}
	g.mute[voter] = true
	node := g.nodes[lost[1]].node
	g.eventually("suspected", func() bool { return node.Health(g.nodes[voter].node.ID()) != topology.Alive })
	if reason := node.WhyNotReady(); reason != "" {
		t.Errorf("after another failure: %s", reason)
	}
}

// A successor that has joined another shard stops a rolling update until its predecessor's shard has two copies.
func TestSuccessorInAnotherShardIsNotReady(t *testing.T) {
	t.Parallel()
	policy := Policy{Shards: 3, Members: 2, Voters: 3}
	g := newPlacedGroup(t, 6, policy)
	pair := g.nonVotersOfShards(2)
	lost, home, other := pair[0], g.ownShard(pair[0]).ID, g.ownShard(pair[1])
	g.awaitOK(0, "CLUSTER PLACEMENT SHARDS manual REPLICAS manual")
	g.wipe(lost, placedOptions(lost, 6, policy))
	g.advance(20 * time.Second)
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-allow-replica-migration no", replyOK)
	}
	g.awaitOK(lost, "CLUSTER REPLICATE "+other.Primary.String())
	g.awaitOK(0, "CLUSTER PLACEMENT REPLICAS 2")
	g.advance(20 * time.Second)
	if reason := g.nodes[lost].node.WhyNotReady(); !strings.Contains(reason, "needs a second copy") {
		t.Errorf("the node says %q", reason)
	}
	g.restartWith(lost, placedOptions(lost, 6, policy))
	g.expect(lost, "CONFIG SET cluster-allow-replica-migration no", replyOK)
	g.advance(time.Minute)
	if reason := g.nodes[lost].node.WhyNotReady(); !strings.Contains(reason, "needs a second copy") {
		t.Errorf("after a restart, the node says %q", reason)
	}
	shard, _ := g.nodes[lost].node.State().Shard(home)
	g.awaitOK(lost, "CLUSTER REPLICATE "+shard.Primary.String())
	g.awaitReady(lost)
}

// nonVotersOfShards returns a node that does not vote from each of count shards.
func (g *testGroup) nonVotersOfShards(count int) (found []int) {
	g.t.Helper()
	for i, h := range slices.Backward(g.nodes) {
		sameShard := func(other int) bool { return g.ownShard(other).ID == g.ownShard(i).ID }
		if !slices.Contains(h.node.State().Voters(), h.node.ID()) && !slices.ContainsFunc(found, sameShard) {
			found = append(found, i)
		}
	}
	return found[:count]
}

// The only member of a shard is not forgotten when a node with an empty disk takes its name.
func TestOnlyCopyIsNotForgotten(t *testing.T) {
	t.Parallel()
	policy := Policy{Shards: 3, Members: 1}
	g := newPlacedGroup(t, 3, policy)
	old := g.nodes[2].node.ID()
	g.wipe(2, placedOptions(2, 3, policy))
	g.awaitInfo(0, "cluster_placement_state:degraded", "no node that has all their data is up: n2:7000.")
	g.eventually("logged", func() bool { return g.logged(0, "no node that has all their data is up") })
	if _, member := g.nodes[0].node.State().Node(old); !member {
		t.Error("it was forgotten")
	}
}

func TestWarningsNameTheDomain(t *testing.T) {
	t.Parallel()
	g := newSeparateGroup(t, 3, func(i int) Options {
		options := hostOptions(i)
		options.Announce.Zone = []string{"a", "a", "b"}[i]
		return options
	})
	g.awaitOK(0, "CLUSTER ADDSLOTSRANGE 0 16383")
	g.awaitOK(1, meetWords(0))
	g.awaitOK(2, meetWords(0))
	g.awaitInfo(2, "cluster_placement_state:manual", "only up-to-date copy of their shard, which is down if they fail: 10.0.0.1:7000.")
	g.awaitOK(1, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String())
	g.awaitInfo(2, "cluster_placement_warnings:2", "no shard can fail over then: zone a.", "are down if it fails: 10.0.0.1:7000 (zone a).")

	g.expect(0, "CONFIG SET cluster-voter no", replyOK)
	g.expect(1, "CONFIG SET cluster-voter no", replyOK)
	g.awaitInfo(2, "cluster_placement_voter_ids:"+g.nodes[2].node.ID().String()+"\r\n")
}

// A primary takes a new epoch with its first replica. A second REPLICATE that was proposed for the
// old epoch still succeeds.
func TestConcurrentReplicates(t *testing.T) {
	t.Parallel()
	g := newJoinedGroup(t, 4, hostOptions)
	late := 1 + slices.IndexFunc(g.nodes[1:], func(h *harness) bool { return !slices.Contains(h.node.State().Voters(), h.node.ID()) })
	words := "CLUSTER REPLICATE " + g.nodes[0].node.ID().String()
	before, _ := g.nodes[0].node.State().ShardOf(g.nodes[0].node.ID())
	g.mute[late] = true
	g.awaitOK(1+late%3, words)
	g.eventually("in sync", func() bool { now, _ := g.nodes[0].node.State().Shard(before.ID); return now.Epoch > before.Epoch })
	g.unmute(late)
	g.awaitOK(late, words)
}

// Both shards are full. A cache evicts keys to become one shard only if the operator allows it.
func TestSelfRepairDissolvesAShardOnlyIfItsKeysFit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		policy, evict string
		dissolves     bool
	}{{"noeviction", "yes", false}, {"allkeys-lru", "no", false}, {"allkeys-lru", "yes", true}} {
		policy, dissolves := c.policy, c.dissolves
		g := newPlacedGroup(t, 3, Policy{Shards: 2, Members: 1})
		shards := func() (count int) {
			for _, h := range g.nodes {
				count += min(h.node.slots.Owned.Len(), 1)
			}
			return count
		}
		for i, h := range g.nodes {
			h.setUp(func() {
				for key := range 4000 {
					h.do(0, fmt.Sprintf("SET key%d %s", key, strings.Repeat("x", 500))) // or a redirect
				}
			})
			g.await(i, fmt.Sprint("CONFIG SET maxmemory-policy ", policy, " maxmemory ", h.node.memory.Used()*21/20+100_000))
		}
		g.await(0, "CLUSTER PLACEMENT SHARDS 1 EVICT "+c.evict)
		g.eventually(policy+": it is decided", func() bool {
			refused := g.logged(0, "memory limit") || g.logged(1, "memory limit") || g.logged(2, "memory limit")
			return refused || shards() == 1
		})
		if (shards() == 1) != dissolves {
			t.Errorf("%s: there are %d shards", policy, shards())
		}
	}
}

// The target's estimate can be wrong, because it does not know the size of the source's keys.
func TestSelfRepairEvictsNoKeysForSlotsThatAreLargerThanExpected(t *testing.T) {
	t.Parallel()
	g := newPlacedGroup(t, 2, Policy{Shards: 2, Members: 1})
	for i, h := range g.nodes {
		h.setUp(func() {
			for key := range 1000 {
				h.do(0, fmt.Sprintf("SET key%d v", key)) // or a redirect
			}
			for _, tag := range []string{"a", "b"} {
				h.do(0, fmt.Sprintf("SET {%s}large %s", tag, strings.Repeat("x", 30_000)))
				for key := range 100 {
					h.do(0, fmt.Sprintf("COPY {%s}large {%[1]s}%d", tag, key))
				}
			}
		})
		g.await(i, fmt.Sprint("CONFIG SET maxmemory-policy allkeys-lru maxmemory ", h.node.memory.Used()*3/2))
	}
	g.await(0, "CLUSTER PLACEMENT SHARDS 1")
	g.eventually("a migration has failed", func() bool {
		return g.logged(0, "migration has failed") || g.logged(1, "migration has failed")
	})
	for i, h := range g.nodes {
		if evicted := h.node.Counters().EvictedKeys; evicted > 0 {
			t.Errorf("node %d has evicted %d keys", i, evicted)
		}
	}
}

// Two caches have uneven shares, and the smaller one has no memory for an even one.
func TestSelfRepairEvictsNoKeysOnlyToEvenTheShares(t *testing.T) {
	t.Parallel()
	g := newPlacedGroup(t, 2, Policy{Shards: 2, Members: 1})
	g.awaitOK(0, "CLUSTER PLACEMENT SLOTS manual")
	first, _ := g.nodes[0].node.slots.Owned.Next(0)
	g.awaitOK(0, fmt.Sprint("CLUSTER MIGRATESLOTS SLOTSRANGE ", first, " ", first+4000, " NODE ", g.nodes[1].node.ID()))
	small := g.nodes[0].node
	g.eventually("the shares are uneven", func() bool { return small.slots.Owned.Len() < 5000 && !small.State().Migrating() })
	for _, h := range g.nodes {
		h.setUp(func() {
			for key := range 8000 {
				h.do(0, fmt.Sprintf("SET key%d %s", key, strings.Repeat("x", 500))) // or a redirect
			}
		})
	}
	g.await(0, fmt.Sprint("CONFIG SET maxmemory-policy allkeys-lru maxmemory ", small.memory.Used()*5/4))
	g.awaitOK(0, "CLUSTER PLACEMENT SLOTS even")
	g.eventually("it is refused", func() bool { return g.logged(0, "memory limit") || g.logged(1, "memory limit") })
	if evicted := small.counters.EvictedKeys; evicted > 0 {
		t.Errorf("%d keys were evicted", evicted)
	}
	g.awaitInfo(0, "cluster_placement_lacks_memory:1")
	g.await(0, "CONFIG SET maxmemory 1gb")
	g.eventually("the shares are even", func() bool { return small.slots.Owned.Len() == slots.Count/2 })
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
