package scenarios

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file has the episodes in which nodes join or leave the cluster, or the voters change.

// emptyNodes replaces the nodes with count new ones that are not in any cluster. In some runs they
// require a password of each other.
func emptyNodes(e *episode, count int) {
	e.config.Nodes = slices.Repeat([]cluster.NodeConfig{{Empty: true}}, count)
	diskLatencies(50*time.Microsecond, 5*time.Millisecond)(e)
	if e.source.Chance(500_000) {
		password := pointFor(marks.PasswordRequired, e.options.Duration)
		password.Hosts = e.config.NodeNames()
		e.fault(password)
	}
}

// addNode appends a node to the configuration, and returns its name.
func addNode(e *episode, node cluster.NodeConfig) string {
	node.DiskLatency = cmp.Or(node.DiskLatency, time.Millisecond)
	e.config.Nodes = append(e.config.Nodes, node)
	return nodeName(len(e.config.Nodes))
}

// addSlots assigns a range of slots to a node.
func addSlots(e *episode, node, first, last int) {
	e.send(nodeName(node), "CLUSTER", "ADDSLOTSRANGE", fmt.Sprint(first), fmt.Sprint(last))
}

// meetEitherWay sends CLUSTER MEET to a new node or, with the given chance, to the member.
func meetEitherWay(e *episode, node, member string, chance int) {
	if e.source.Chance(chance) {
		node, member = member, node
	}
	e.meet(node, member)
}

// laterNode returns the name of a random node other than the first.
func laterNode(e *episode) string { return nodeName(2 + e.source.IntN(max(len(e.config.Nodes)-1, 1))) }

func bumpEpoch(e *episode) { e.send(e.any("node"), "CLUSTER", "BUMPEPOCH") }

// createCluster forms a cluster with the commands of `redis-cli --cluster create`, in the same
// order. In some runs, other operators concurrently introduce the first node and another one.
func createCluster(e *episode) {
	nodes := e.options.Nodes
	if nodes == 0 {
		nodes = 3 + e.source.IntN(5)
	}
	emptyNodes(e, nodes)
	e.config.Operators = 1 + e.source.IntN(3)
	e.at = time.Duration(e.source.IntN(3000)) * time.Millisecond
	for i := range nodes {
		addSlots(e, i+1, i*slots.Count/nodes, (i+1)*slots.Count/nodes-1)
	}
	for i := range nodes {
		e.send(nodeName(i+1), "CLUSTER", "SET-CONFIG-EPOCH", fmt.Sprint(i+1))
	}
	for i := 1; i < nodes; i++ {
		e.meet(nodeName(i+1), "node-1")
	}
	// Pairs without node 1 could form two multi-node clusters, which never merge.
	for operator := 2; operator <= e.config.Operators; operator++ {
		every(4*time.Second, func(e *episode) { meetEitherWay(e, "node-1", laterNode(e), 500_000) })(e.by(operator))
	}
}

// formThroughSeeds starts new nodes that have seed peers, in any order, as a service manager would.
// One node has none and takes all slots at startup, as with cluster-init.
func formThroughSeeds(e *episode) {
	nodes := e.options.Nodes
	if nodes == 0 {
		nodes = 3 + e.source.IntN(6)
	}
	emptyNodes(e, nodes)
	byName := drawSeeds(e)
	var founder int
	var starts []time.Duration // of the other nodes
	for i, name := range e.config.NodeNames() {
		late := e.between(0, 15*time.Second)
		if e.source.Chance(500_000) {
			e.schedule(sim.FaultCrash, []string{name}, late)
		} else {
			late = 0
		}
		if len(e.config.Nodes[i].Seeds) > 0 {
			starts = append(starts, late)
		} else {
			founder = i + 1
			addSlots(e.when(late+e.between(0, 200*time.Millisecond)), founder, 0, slots.Count-1)
		}
	}
	classes := configurationFaults
	if byName { // names still resolve after a move
		frequent := addressChanges
		frequent.On, frequent.Every = 700_000, 5*time.Second
		classes = append(slices.Clone(classes), frequent)
		moveWhileOthersJoin(e.newEpisode("moving host"), founder, starts)
	}
	faults(classes)(e)
}

// drawSeeds gives seed peers to all nodes but one: either the same list for all, or individual
// lists that lead to that node. It reports whether they are names instead of addresses.
func drawSeeds(e *episode) (byName bool) {
	nodes := e.config.Nodes
	order := make([]int, len(nodes))
	for i := range order {
		order[i] = i + 1
	}
	e.source.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	alike, byName := e.source.Chance(500_000), e.source.Chance(300_000)
	for i, number := range order[1:] {
		node, via := &nodes[number-1], order[e.source.IntN(i+1)]
		node.SeedNames = byName
		for other := 1; other <= len(nodes); other++ {
			if alike || other == via || other != number && e.source.Chance(200_000) {
				node.Seeds = append(node.Seeds, other)
			}
		}
	}
	return byName
}

// moveWhileOthersJoin, in some runs, changes a node's address at about the times when others join
// through it, and gives it a slow disk.
func moveWhileOthersJoin(e *episode, node int, starts []time.Duration) {
	if !e.source.Chance(500_000) {
		return
	}
	e.config.Nodes[node-1].DiskLatency = e.between(50*time.Millisecond, 500*time.Millisecond)
	for _, start := range starts {
		e.at = start + e.between(0, 2*time.Second)
		if length := e.between(time.Millisecond, time.Second); e.at < e.options.Duration {
			e.schedule(sim.FaultMove, []string{nodeName(node)}, length)
		}
	}
}

// ring is the number of nodes in the ring. With more, two pairs could form separate clusters, which
// never merge.
const ring = 3

// meetInRing tells three new nodes to join each other in a ring at the same time. A fourth claims
// slots that one of them also has, and must drop its claim. One or more others claim all slots and
// hold a key, so each may be rejected until it has been flushed.
func meetInRing(e *episode) {
	emptyNodes(e, ring+2+e.stream("keepers").IntN(4))
	anyCoverage(e)
	if e.config.Repeats > 0 { // replay messages of one attempt during the next
		e.config.Repeats = 500_000
	}
	e.at = time.Second + e.between(0, time.Second)
	for i := range ring {
		e := e.by(i + 1).when(e.at + e.between(0, 5*time.Millisecond))
		addSlots(e, i+1, i*slots.Count/ring, (i+1)*slots.Count/ring-1)
		e.meet(nodeName(i+1), nodeName(1+(i+1)%ring))
	}
	// The remaining joins wait for the earlier commands, because joining before two ring nodes have
	// met could create a second cluster.
	e.at += 10 * time.Millisecond
	addSlots(e, ring+1, 100, 200)
	e.meet(nodeName(ring+1), "node-1")
	for keeper := ring + 2; keeper <= len(e.config.Nodes); keeper++ {
		e, node := e.by(1+keeper%ring), nodeName(keeper)
		addSlots(e, keeper, 0, slots.Count-1)
		e.send(node, "SET", "claimed", "with a key")
		e.meet(node, nodeName(e.operator))
		e.send(node, "FLUSHALL")
		e.meet(node, nodeName(e.operator))
	}
}

// joinAtOnce makes all nodes but three join the cluster within a few seconds, through any member.
func joinAtOnce(e *episode) {
	const members = 3
	for i := members; i < len(e.config.Nodes); i++ {
		e.config.Nodes[i].Share, e.config.Nodes[i].Empty = 0, true
		member := nodeName(1 + e.source.IntN(members))
		e.at = time.Second + e.between(0, 3*time.Second)
		meetEitherWay(e.by(1+i%e.config.Operators), nodeName(i+1), member, 300_000)
	}
}

// joinAndLeave adds a node that joins through one of the first members, and may be reset or
// forgotten later.
func joinAndLeave(e *episode, members int) {
	node := addNode(e, cluster.NodeConfig{Empty: true, DiskLatency: e.between(50*time.Microsecond, 5*time.Millisecond)})
	member := func() string { return nodeName(1 + e.source.IntN(members)) }
	rest := (e.options.Duration - e.at) / 2
	e = e.when(e.at + e.between(0, rest))
	meetEitherWay(e, node, member(), 300_000)
	if e.source.Chance(300_000) {
		e.when(e.at+e.between(0, rest)).send(node, "CLUSTER", "RESET", "SOFT")
	}
	if e.source.Chance(300_000) {
		e.when(e.at+e.between(0, rest)).send(member(), "CLUSTER", "FORGET", "#"+node)
	}
}

// joinLate adds a node that joins in the first half of the run.
func joinLate(e *episode) { e.anyTime(50).meet(addNode(e, cluster.NodeConfig{Empty: true}), "node-1") }

// oneOwner gives all slots to the first node.
func oneOwner(e *episode) { e.makeSpares(len(e.config.Nodes)) }

// changeSlots asks any node for a change of the first few slots, or of its epoch.
func changeSlots(e *episode) {
	node, slot := e.any("node"), fmt.Sprint(e.source.IntN(8))
	del, add := []string{"CLUSTER", "DELSLOTS", slot}, []string{"CLUSTER", "ADDSLOTS", slot}
	e.send(node, oneOf(e.source, del, del, add, add, []string{"CLUSTER", "BUMPEPOCH"}, []string{"CLUSTER", "SETSLOT", slot, "STABLE"})...)
}

// forgetAndRejoin forgets a node, perhaps a voter, which rejoins as a new node.
func forgetAndRejoin(e *episode) {
	e, node := e.by(1+e.source.IntN(e.config.Operators)), laterNode(e)
	e.send("node-1", "CLUSTER", "FORGET", "#"+node)
	e.meet(node, "node-1")
}

// rejoinRepeatedly makes nodes, most of them voters, be forgotten and rejoin. A node may get an
// epoch that no member has while it is alone, and other operators request changes on the very node
// that is about to be forgotten.
func rejoinRepeatedly(e *episode) {
	nodes := e.options.Nodes
	if nodes == 0 { // in a large cluster, nodes relay changes to each other
		nodes = 3 + e.source.IntN(4) + onlyIf(e.source.Chance(500_000), 7)
	}
	e.config.Nodes = nil
	for range nodes {
		slowest := 10 * time.Millisecond
		if e.source.Chance(300_000) {
			slowest = 150 * time.Millisecond // it lags behind the others
		}
		addNode(e, cluster.NodeConfig{DiskLatency: e.between(50*time.Microsecond, slowest)})
	}
	e.config.Nodes[0].Share = 1
	every(time.Duration(2000+e.source.IntN(2000))*time.Millisecond, func(e *episode) {
		node := laterNode(e)
		if e.source.Chance(500_000) {
			node = "node-2" // it rejoins only briefly, while others still address its old identity
		}
		e.send("node-1", "CLUSTER", "FORGET", "#"+node)
		if e.source.Chance(500_000) {
			e.send(node, "CLUSTER", "RESET", "SOFT")
			e.send(node, "CLUSTER", "SET-CONFIG-EPOCH", fmt.Sprint(1+e.source.IntN(200)))
		}
		e.meet(node, "node-1")
	})(e)
	for operator := 2; operator <= e.config.Operators; operator++ {
		every(400*time.Millisecond, func(e *episode) { e.send(laterNode(e), "CLUSTER", "BUMPEPOCH") })(e.by(operator))
	}
}

// loseQuorum takes a majority of the voters away every twenty seconds.
func loseQuorum(e *episode) {
	for e.at = 5 * time.Second; e.at < e.options.Duration; e.at += 20 * time.Second {
		e.schedule(sim.FaultPartition, e.pick(e.config.NodeNames(), 3, 3), 12*time.Second)
		e.when(e.at+time.Second).schedule(sim.FaultPause, e.pick(e.config.NodeNames(), 1, 2), 5*time.Second)
	}
}

// loseVoters loses four nodes for good, one after another. Each either goes silent or keeps running
// with a disk that rejects writes.
func loseVoters(e *episode) {
	e.config.VoterReplacement = 5 * time.Second
	nodes := e.config.NodeNames()
	for i, name := range e.pick(nodes[1:], 4, 4) {
		e.config.Nodes[slices.Index(nodes, name)].Unhealed = true
		f := sim.Fault{At: time.Duration(5+20*i) * time.Second, Kind: sim.FaultPause, Hosts: []string{name}, For: time.Hour}
		if e.source.Chance(400_000) {
			f.Kind, f.Amount = sim.FaultDiskWriteError, random.Million
		}
		e.fault(f)
	}
}

// remove takes a node out of the cluster, often a replica while its primary is down. A node that
// owns slots refuses.
func remove(e *episode) {
	node := 1 + e.source.IntN(len(e.config.Nodes))
	name := fmt.Sprintf("%s-%d", oneOf(e.source, "replica", "replica", "node"), node)
	if e.source.Chance(400_000) {
		e.inject(fmt.Sprintf("primary-%d", node), oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultPartition), 30*time.Second)
		e.wait(20 * time.Second)
	}
	if e.source.Chance(500_000) {
		e.send(name, "CLUSTER", "RESET", "SOFT")
	} else {
		e.send(e.any("node"), "CLUSTER", "FORGET", "#"+name)
	}
}

// wipe restarts a node on an empty disk, and makes the cluster forget its old identity. It happens
// at most once in a run, so that a majority of the voters remains.
func wipe(e *episode) {
	e.at = e.between(0, e.options.Duration*3/4)
	number := 2 + e.source.IntN(len(e.config.Nodes)-1)
	node := nodeName(number)
	e.inject(node, sim.FaultWipe, 4*time.Second)
	if e.source.Chance(400_000) { // it was the founder, and stays a member, so it must fence itself
		e.config.Nodes[number-1].Init = true
		return
	}
	e.wait(15 * time.Second)
	e.send("node-1", "CLUSTER", "FORGET", "#"+node)
}

// forgetOrphan forgets a replica that has not heard its primary for more than five seconds, and has
// not taken over. It may have the only copy of the keys.
func forgetOrphan(e *episode) {
	const silence = 5100 * time.Millisecond
	if e.at = e.between(300*time.Millisecond, 600*time.Millisecond); e.at+silence >= e.options.Duration {
		return
	}
	primary, replica := e.shardMembers()
	for _, node := range e.config.NodeNames() {
		e.when(0).configure(node, "replica-priority", "0")
	}
	e.strike(primary, sim.Fault{Kind: sim.FaultPause, For: e.options.Duration - e.at})
	e.at += silence
	e.send("leader", "CLUSTER", "FORGET", "#"+replica)
}

// resetWhileWritten adds a node, gives it an empty slot, and resets it just before a client writes
// there. The node must refuse either the reset or the write.
func resetWhileWritten(e *episode) {
	const key = "private"
	node, client := addNode(e, cluster.NodeConfig{DiskLatency: e.between(time.Millisecond, 5*time.Millisecond)}), e.anyClient()
	e.config.FullCoverage = false
	e.at = 100 * time.Millisecond
	e.migrate(slotOf(key), node)
	e.at += e.between(200*time.Millisecond, 400*time.Millisecond)
	e.send(node, "CLUSTER", "RESET", "SOFT")
	trip := e.config.Network.Latency + e.config.Network.Jitter
	e.when(e.at-50*time.Millisecond).ask(client, "GET", key)
	e.when(e.at+e.between(2*trip, 4*trip)).ask(client, "SET", key, "v")
}

// recoverVoters runs `embernode recover` in the second half of the run.
func recoverVoters(e *episode) {
	e.at = e.options.Duration / 2
	for range 5 { // until it meets a moment at which the nodes agree
		e.wait(2 * time.Second)
		e.send(e.any("node"), "RECOVER", "VOTERS")
	}
}

// place gives a run a policy, uneven zones and spare nodes. The cluster then rearranges the shards
// that were drawn, while operators change the policy or drain nodes, a node returns with an empty
// disk, or a zone is lost.
func (m *mix) place(e *episode) {
	config, source := &e.config, e.source
	config.Placement.Members, config.Placement.Shards = oneOf(source, 1, 2, 2, 2, 2, 3), oneOf(source, 0, 1, 2, 2, 3)
	config.Placement.Voters = oneOf(source, 0, 0, 3, 5)
	config.VoterReplacement = e.scale(e.between(2*time.Second, 8*time.Second))
	config.Settle = max(config.Settle, time.Minute)
	drawn := len(config.Nodes)
	if e.options.Nodes == 0 && source.Chance(500_000) {
		addNode(e, cluster.NodeConfig{})
	}
	zones, uneven := 2+source.IntN(2), source.Chance(400_000)
	for i := range config.Nodes {
		p := &config.Nodes[i].Placement
		if p.Zone, p.NonVoter = 1+i%zones, i > 0 && source.Chance(80_000); uneven {
			p.Zone = oneOf(source, -1, 1, 1, 2, zones)
		}
	}
	for e.wait(30 * time.Second); e.at < e.options.Duration; e.wait(30 * time.Second) {
		e.send(e.any("node"), append([]string{"CLUSTER", "PLACEMENT"}, oneOf(source,
			[]string{"SHARDS", oneOf(source, "1", "2", "3", "auto", "manual")}, []string{"REPLICAS", oneOf(source, "0", "1", "1", "2")},
			[]string{"VOTERS", oneOf(source, "auto", "3", "7")})...)...)
	}
	if source.Chance(400_000) {
		loseZone(e, 1+source.IntN(zones))
	}
	if source.Chance(max(m.risky(600_000), 300_000)) {
		e = e.rival()
		replaceNode(e)
	}
	liftMinimum(e, config.NodeNames()[drawn:])
	if source.Chance(400_000) {
		drainNodes(e)
	}
	if source.Chance(250_000) {
		e.at = e.between(0, e.options.Duration/2)
		e.send(e.any("node"), "CLUSTER", "PLACEMENT", "SLOTS", "manual")
	}
	if source.Chance(500_000) {
		for i := range config.Nodes {
			config.Nodes[i].Settings = append(config.Nodes[i].Settings, "cluster-spread-primaries=yes")
		}
	}
}

// drainNodes asks self-repair to empty one or two nodes. Sometimes the operator keeps one after all.
func drainNodes(e *episode) {
	e.at = e.between(0, e.options.Duration/2)
	first, second := "#"+e.any("node"), "#"+e.any("node")
	e.send(e.any("node"), "CLUSTER", "PLACEMENT", "SHARDS", oneOf(e.source, "auto", "auto", "1", "2"),
		"DRAIN", first, "DRAIN", oneOf(e.source, first, second))
	if e.source.Chance(250_000) {
		e.at += e.between(0, e.options.Duration/2)
		e.send(e.any("node"), "CLUSTER", "PLACEMENT", "KEEP", first)
	}
}

// loseZone takes all nodes of a zone away, often for long enough that spares take their places.
func loseZone(e *episode, zone int) {
	f := sim.Fault{
		At: e.between(0, e.options.Duration/2), Kind: oneOf(e.source, sim.FaultCrash, sim.FaultPartition),
		For: e.between(e.options.Duration/8, e.options.Duration),
	}
	for i, name := range e.config.NodeNames() {
		if e.config.Nodes[i].Placement.Zone == zone {
			f.Hosts = append(f.Hosts, name)
		}
	}
	if len(f.Hosts) > 0 && len(f.Hosts) < len(e.config.Nodes) && e.config.Tolerates(f) {
		e.fault(f)
	}
}

// replaceNode wipes a node, and lets a new one with its name join at another address. Sometimes the
// old node keeps its disk, so that the name proves nothing.
func replaceNode(e *episode) {
	old := 2 + e.source.IntN(max(len(e.config.Nodes)-1, 1))
	if old > len(e.config.Nodes) || e.config.Nodes[old-1].Empty {
		return
	}
	e.config.Nodes[old-1].Placement.Name = old
	successor := addNode(e, cluster.NodeConfig{Empty: true, Placement: e.config.Nodes[old-1].Placement})
	e.at = e.between(e.scale(2*time.Second), max(e.options.Duration/2, e.scale(2*time.Second)))
	if e.source.Chance(700_000) {
		e.inject(nodeName(old), sim.FaultWipe, 4*time.Second)
	} else {
		e.inject(nodeName(old), sim.FaultPartition, 30*time.Second)
	}
	e.wait(4 * time.Second)
	e.meet(successor, "node-1")
}

// removeMember resets or forgets a node, whose proposals may be slow.
func removeMember(e *episode) {
	if e.source.Chance(500_000) {
		addNode(e, cluster.NodeConfig{Share: 1})
		e.idleClients = len(e.config.Clients) // the node must have no keys
	}
	node := nodeName(len(e.config.Nodes))
	if e.source.Chance(600_000) {
		e.when(e.at+e.source.Exponential(5*time.Millisecond)).strike(oneOf(e.source, node, "leader"), drawTrialFault(e))
	}
	if e.source.Chance(600_000) {
		e.send(node, "CLUSTER", "RESET", "SOFT")
	} else {
		e.send("node-1", "CLUSTER", "FORGET", "#"+node)
	}
}

// addMember joins a new node to the cluster, and makes it a replica. The node may first claim a
// slot in which the cluster has keys.
func addMember(e *episode) {
	node, member := addNode(e, cluster.NodeConfig{Empty: true}), nodeName(1+e.source.IntN(4))
	if e.source.Chance(500_000) {
		slot := hotSlot(e)
		e.send("owner-"+slot, "CLUSTER", "ADDSLOTS", slot)
		e.send(node, "CLUSTER", "ADDSLOTS", slot)
	}
	meetEitherWay(e, member, node, 500_000)
	e.send(node, "CLUSTER", "REPLICATE", "#primary-1")
}

// loseJoinHost stops the member through which a new node has begun to join, so that the node must
// continue through another.
func loseJoinHost(e *episode) {
	node, member := addNode(e, cluster.NodeConfig{Empty: true}), nodeName(3+e.source.IntN(2))
	e.at /= 2 // the node waits three seconds for its host
	e.after(marks.JoinBegun, 0).strike(member, sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultPause), For: e.options.Duration})
	e.meet(node, member)
}

// moveMember restarts nodes at other addresses. Node 1 keeps its own, so that they find each other.
func moveMember(e *episode) {
	e.schedule(sim.FaultMove, e.pick(e.config.NodeNames()[1:], 1, 2), e.between(time.Millisecond, 2*e.config.Lease))
}

// isolateSpare cuts off a node that neither votes nor replicates, until both sides have given up on
// each other. Only the failure detector can then bring them together again.
func isolateSpare(e *episode) {
	spare := addNode(e, cluster.NodeConfig{Placement: cluster.NodePlacement{NonVoter: true}})
	e.config.Placement.Voters = 1
	gossip := &e.config.Gossip
	gossip.ProbeInterval, gossip.ProbeTimeout, gossip.Alpha, gossip.Beta = 50*time.Millisecond, 25*time.Millisecond, 2, 1
	gossip.LHAProbe, gossip.GossipToTheDead = false, 200*time.Millisecond
	e.config.HoldFaults = false
	e.strike(spare, sim.Fault{Kind: sim.FaultPartition, For: e.options.Duration})
	// Otherwise the streams would deliver old probes after the partition.
	e.when(e.options.Duration-time.Millisecond).schedule(sim.FaultReset, e.config.NodeNames(), 0)
}

// changeVoters changes the number of voters, often by two at once. The leader's proposal may end
// without a known outcome.
func changeVoters(e *episode) {
	counts := oneOf(e.source, [2]int{1, 3}, [2]int{3, 5}, [2]int{3, 1}, [2]int{5, 3})
	e.config.Placement.Voters = counts[0]
	e.send("node-1", "CLUSTER", "PLACEMENT", "VOTERS", fmt.Sprint(counts[1]))
	if e.source.Chance(500_000) {
		point := oneOf(e.source, marks.LostProposal, marks.HastyProposal)
		e.at += 400 * time.Millisecond
		e.strike("leader", pointFor(point, 2500*time.Millisecond))
	}
}

// withdrawVote makes a node, often the leader, give up its vote.
func withdrawVote(e *episode) {
	e.configure(oneOf(e.source, "leader", e.any("node")), "cluster-voter", "no")
}

// outrunVoter commits so many changes without a voter that it needs a snapshot. The leader's
// streams may then fail while its heartbeats arrive.
func outrunVoter(e *episode) {
	e.config.Scale = 35
	e.shrinkThresholds(e.source)
	e.config.Placement.Voters, e.config.Network.Latency = 0, 100*time.Microsecond
	for i := range e.config.Nodes {
		e.config.Nodes[i].DiskLatency = 200 * time.Microsecond
	}
	away := 400 * time.Millisecond
	e.strike(e.any("replica"), sim.Fault{Kind: oneOf(e.source, sim.FaultPartition, sim.FaultKill), For: away})
	for i := range 20 { // each has its own operator, because the reply waits for the absent voter
		e.by(e.config.Operators+1).when(e.at+time.Duration(i)*away/25).send(fmt.Sprint("primary-", 1+i%2), "CLUSTER", "BUMPEPOCH")
	}
	e.at += away - time.Millisecond
	f := lostMessages("raft-stream", e.options.Duration)
	if e.source.Chance(300_000) {
		e.at += e.between(0, 100*time.Millisecond)
		f = drawTrialFault(e)
	}
	e.strike("leader", f)
}
