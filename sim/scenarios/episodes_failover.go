package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file has the episodes in which a shard changes its primary or its members.

// failoverCommand draws a manual failover that must lose nothing.
func failoverCommand(source *random.Stream) []string {
	if source.Chance(300_000) {
		return []string{"CLUSTER", "FAILOVER", "FORCE"}
	}
	return []string{"CLUSTER", "FAILOVER"}
}

func failOver(e *episode) { e.send(e.any("replica"), failoverCommand(e.source)...) }

// replacePrimary sends REPLICAOF NO ONE, which fails unless the primary has.
func replacePrimary(e *episode) { e.send(e.any("replica"), "REPLICAOF", "NO", "ONE") }

// attachReplica attaches a node to another primary. A node with slots refuses.
func attachReplica(e *episode) { e.send(e.any("node"), "CLUSTER", "REPLICATE", "#"+e.any("primary")) }

// switchOver makes replicas take over again and again. The old primary then still runs, so its
// clients move to the new one in whatever state they are.
func switchOver(e *episode) {
	for e.at = e.between(0, time.Second); e.at < e.options.Duration; e.at += e.between(200*time.Millisecond, time.Second) {
		e.send("replica-1", "CLUSTER", "FAILOVER")
	}
}

// raceFailovers sends CLUSTER FAILOVER to two nodes at once.
func raceFailovers(e *episode) {
	failOver(e)
	failOver(e.rival().when(e.at + e.source.Exponential(20*time.Millisecond)))
}

// changeMinimum changes min-in-sync now and then.
func changeMinimum(e *episode) {
	e.config.MinInSync = oneOf[int64](e.source, 0, 2, 2)
	for e.wait(20 * time.Second); e.at < e.options.Duration; e.wait(20 * time.Second) {
		e.configure(e.any("node"), "min-in-sync", oneOf(e.source, "1", "2", "2", "3"))
	}
	liftMinimum(e, e.config.NodeNames())
}

// useAutoMinimum gives the nodes the server's default for min-in-sync.
func useAutoMinimum(e *episode) { e.config.MinInSync = cluster.AutoMinInSync }

// liftMinimum sets min-in-sync to 1 at the heal, because a shard with too few members would never
// serve again.
func liftMinimum(e *episode, nodes []string) {
	for _, node := range nodes {
		e.when(e.options.Duration).configure(node, "min-in-sync", "1")
	}
}

// failMembers takes members of a shard away, in a random order. Each leaves at about its
// own time from the start of the episode, and stays away for about the same length.
func failMembers(length time.Duration, starts ...time.Duration) episodeFunc {
	return func(e *episode) {
		var members []string
		nodes, shards := e.config.NodeNames(), len(e.config.Nodes)-len(e.config.Spares())
		for i := e.source.IntN(shards); i < len(nodes); i += shards {
			members = append(members, nodes[i])
		}
		e.source.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		began := e.at
		for i := range min(len(members), len(starts)) {
			kind := oneOf(e.source, sim.FaultCrash, sim.FaultKill, sim.FaultPause, sim.FaultPartition)
			at := began + starts[i] + e.between(0, 2*time.Second)
			end := e.when(at).schedule(kind, members[i:i+1], length+e.between(0, 3*time.Second))
			e.at = max(e.at, end)
		}
	}
}

// isolation returns a partition of a random node from the other nodes, but not from clients.
func isolation(e *episode, shortest, longest time.Duration) sim.Fault {
	nodes := e.config.NodeNames()
	node := e.pick(nodes, 1, 1)
	return sim.Fault{At: e.at, Kind: sim.FaultPartition, Hosts: node, Peers: without(nodes, node), For: e.between(shortest, longest)}
}

// isolateFromWriters cuts a node off, often also from the writing clients, which then find the new
// primary. Read-only clients still reach the old one.
func isolateFromWriters(e *episode) {
	cut := isolation(e, 1500*time.Millisecond, 8*time.Second)
	if e.source.Chance(700_000) {
		cut.Peers = append(cut.Peers, writers(e)...)
	}
	e.fault(cut)
	e.at += cut.For
}

func writers(e *episode) []string {
	return e.config.ClientNames()[:len(e.config.Clients)-e.workload.Readers]
}

// replicateAsynchronously makes a primary acknowledge writes before its replicas have them, as
// Redis does, and cuts nodes off. The checks still demand that no write is lost.
func replicateAsynchronously(e *episode) {
	e.config.Async, e.config.Lossless = true, true
	followFirstNode(e.config.Nodes)
	e.workload.Weights = [cluster.FamilyCount]int{cluster.FamilyGet: 1, cluster.FamilySet: 1}
	every(2*time.Second, func(e *episode) { e.fault(isolation(e, time.Second, 4*time.Second)) })(e)
}

// followFirstNode makes all other nodes replicas of the first.
func followFirstNode(nodes []cluster.NodeConfig) {
	for i := 1; i < len(nodes); i++ {
		nodes[i].Share, nodes[i].Follows = 0, 1
	}
}

// driftToBound sets the clocks to the most drift that a lease allows.
func driftToBound(e *episode) {
	const bound = 100_000 // of replication.DefaultOptions, in parts per million
	for i := range e.config.Nodes {
		e.config.Nodes[i].ClockDrift = oneOf[int64](e.source, -bound, 0, bound)
	}
}

// driftBeyondBound makes the clocks drift far more than leases tolerate, and cuts each primary off.
// Reads must still be correct, because the replicas confirm each one.
func driftBeyondBound(e *episode) {
	// A long lease gives clients time to find the new primary while the old one still trusts its
	// lease.
	e.config.QuorumReads, e.config.Lease = true, 10*time.Second
	nodes := e.config.NodeNames()
	for i, node := range nodes {
		f := sim.Fault{At: time.Second, Kind: sim.FaultDrift, Hosts: []string{node}, For: e.options.Duration, Amount: 400_000}
		if primaries := len(nodes) / 2; i < primaries {
			f.Amount = -f.Amount
			e.fault(sim.Fault{
				At: 5*time.Second + time.Duration(i)*(e.options.Duration-5*time.Second)/time.Duration(primaries), Kind: sim.FaultPartition,
				Hosts: f.Hosts, Peers: append(without(nodes, f.Hosts), writers(e)...), For: e.between(14*time.Second, 17*time.Second),
			})
		}
		e.fault(f)
	}
}

// restartInTurn shuts down every node, in a random order, while clients keep writing.
func restartInTurn(e *episode) {
	e.replicate(2 + e.source.IntN(2))
	e.enableDataLog()
	e.config.FullCoverage, e.config.ShutdownTimeout, e.config.LongestWrite = true, 10, 100*time.Millisecond
	// The bound holds for a local network and solid-state disks.
	e.config.Network.Latency = e.between(100*time.Microsecond, time.Millisecond)
	diskLatencies(50*time.Microsecond, 2*time.Millisecond)(e)
	// A leader transfers its leadership only if no other node can take its vote.
	if e.stream("spare voters").Chance(500_000) {
		for i := range e.config.Nodes {
			e.config.Nodes[i].Placement.NonVoter = i >= 3
		}
	}
	e.workload.Pause, e.workload.Burst = 40*time.Millisecond, 1
	e.workload.Weights = [cluster.FamilyCount]int{cluster.FamilyGet: 1, cluster.FamilySet: 2, cluster.FamilyCounter: 2}
	nodes := e.config.NodeNames()
	e.source.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	// A node needs about 2.5 s to stop, start and get back in sync.
	for i, at := 0, 5*time.Second; at < e.options.Duration-3*time.Second; i, at = i+1, at+4*time.Second {
		e.when(at).send(nodes[i%len(nodes)], "SHUTDOWN")
	}
}

// takeOver forces a failover, often to a replica that has missed writes, or makes a restarted
// primary stop waiting for its replica.
func takeOver(e *episode) {
	primary, replica := e.shardMembers()
	successor := "successor" + strings.TrimPrefix(replica, "replica")
	switch e.source.IntN(3) {
	case 0:
		e.inject(replica, sim.FaultPartition, 4*time.Second)
		e.wait(4 * time.Second)
		e.inject(primary, oneOf(e.source, sim.FaultCrash, sim.FaultPartition), 10*time.Second)
	case 1:
		e.inject(replica, sim.FaultCrash, 15*time.Second)
		e.inject(primary, sim.FaultCrash, time.Second)
		successor = primary
	}
	e.wait(3 * time.Second)
	e.send(successor, "CLUSTER", "FAILOVER", "TAKEOVER")
}

// stopPlanned shuts down a node that has a role to pass on. Often another member of its shard
// stops or fails meanwhile.
func stopPlanned(e *episode) {
	primary, replica := e.shardMembers()
	node := oneOf(e.source, primary, primary, replica, "leader")
	e.send(node, "SHUTDOWN")
	e.at += e.source.Exponential(10 * time.Millisecond)
	switch e.source.IntN(8) {
	case 0:
		e.rival().send(oneOf(e.source, primary, replica), "SHUTDOWN")
	case 1, 2:
		e.rival().send(node, "SHUTDOWN", oneOf(e.source, "NOW", "ABORT", "ABORT"))
	case 3, 4:
		victim := oneOf(e.source, primary, replica, "leader")
		e.inject(victim, oneOf(e.source, sim.FaultCrash, sim.FaultPause, sim.FaultPartition), 4*time.Second)
	}
}

// stopLeader shuts the raft leader down while no other node can take its vote, so that it must pass
// its leadership on.
func stopLeader(e *episode) {
	for i := range e.config.Nodes {
		e.config.Nodes[i].Placement.NonVoter = i >= 3
	}
	e.config.Placement.Voters = 3
	e.send("leader", "SHUTDOWN")
}

// handOver makes the only replica of a shard take over. It may be lost for good halfway.
func handOver(e *episode) {
	const successor = "node-4"
	if e.source.Chance(300_000) {
		lost := sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultPartition), For: e.options.Duration}
		e.after(oneOf(e.source, marks.HandoverBegun, marks.HandoverYielded), 0).strike(successor, lost)
	}
	e.send(successor, failoverCommand(e.source)...)
}

// handOverSlowly makes a primary hand over while a slot begins to migrate to it. The successor gets
// the yield late, together with the slot's label, so the primary must yield again.
func handOverSlowly(e *episode) {
	slot, _ := e.slot()
	delay := sim.Fault{Kind: oneOf(e.source, sim.FaultClog, sim.FaultPause), For: e.between(e.config.Lease/4, e.config.Lease/2)}
	e.after(marks.HandoverYielded, 0).strike("replica-marked", delay)
	e.after(marks.HandoverBegun, 0).migrate(slot, "primary-marked")
	e.rival().send(e.any("replica"), "CLUSTER", "FAILOVER")
}

// formOneShard makes nodes 1, 3 and 5 the only shard with slots. Nodes 2 and 4 only vote.
func formOneShard(e *episode) {
	for len(e.config.Nodes) < 5 {
		e.config.Nodes = append(e.config.Nodes, e.config.Nodes[2])
	}
	for i := range e.config.Nodes {
		e.config.Nodes[i].Number, e.config.Nodes[i].Share, e.config.Nodes[i].Follows = 0, onlyIf(i == 0, 1), onlyIf(i == 2 || i == 4, 1)
	}
}

// forceTakeover replaces a primary that is cut off, and still has its lease. The successor restarts
// before that lease has ended, and may have lost entries, so that the third member takes over.
func forceTakeover(e *episode) {
	formOneShard(e)
	// FORCE waits for half a lease. The rest has time for two takeovers, but not for a raft
	// election.
	e.config.Lease = 400 * time.Millisecond
	e.config.Nodes[0].Placement.NonVoter = true
	e.config.Placement.Voters = 3
	restart := quickRestart(oneOf(e.source, sim.FaultKill, sim.FaultCrash))
	e.config.Nodes[2].AppendFsync = cluster.FsyncOff
	if restart.Kind == sim.FaultCrash {
		e.config.Nodes[2].AppendFsync = cluster.FsyncEverySecond
	}
	e.after(marks.Promoted, e.between(0, 10*time.Millisecond).Round(time.Millisecond)).strike("node-marked", restart)
	e.strike("node-1", sim.Fault{Kind: sim.FaultPartition, For: 3 * e.config.Lease})
	e.send("node-3", "CLUSTER", "FAILOVER", "FORCE")
}

// hangSync makes a primary's sync take several leases, so that it stands aside for its replica.
func hangSync(e *episode) {
	e.config.AppendFsync = cluster.FsyncAlways
	e.config.Nodes[1].DiskLatency = 5 * time.Millisecond
	slowdown := 4 * e.config.Lease / e.config.Nodes[1].DiskLatency
	e.strike("node-2", sim.Fault{Kind: sim.FaultDiskSlow, Amount: int64(slowdown), For: e.config.Lease})
	write(e, "{t0}", 6)
}

// cutOffVoters makes a primary lose a replica while its proposals get lost. It cannot remove that
// replica from the in-sync set, so it stands aside for the other.
func cutOffVoters(e *episode) {
	formOneShard(e)
	length := 8 * e.config.Lease
	e.strike("node-1", pointFor(marks.LostProposal, length))
	e.strike("node-5", sim.Fault{Kind: sim.FaultKill, For: length})
	write(e, "{t0}", 6)
}

// divergeLogs stops a primary while only some of its replicas have its last entries. The next
// primary may reuse their numbers, and is replaced in turn.
func divergeLogs(e *episode) {
	formOneShard(e)
	for i := range e.config.Clients {
		e.config.Clients[i] = cluster.ClientConfig{Depth: 4, Cache: cluster.CacheRight, Timeout: e.config.Lease / 2}
	}
	lease := e.config.Lease
	e.strike("node-3", sim.Fault{Kind: sim.FaultPartition, For: lease / 2})
	if e.source.Chance(500_000) { // its sync of those entries outlasts the failover
		e.config.Nodes[4].DiskLatency = 5 * time.Millisecond
		slowdown := e.between(lease, 3*lease) / e.config.Nodes[4].DiskLatency
		e.strike("node-5", sim.Fault{Kind: sim.FaultDiskSlow, Amount: int64(slowdown), For: lease})
	}
	e.at += 5 * time.Millisecond
	write(e, "{t0}", 6)
	e.at += 20 * time.Millisecond
	e.strike("node-1", sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultPartition), For: e.between(2*lease, 4*lease)})
	e.at += 2 * lease
	write(e, "{t0}", 6)
	e.at += lease / 2
	e.send(oneOf(e.source, "node-3", "node-5"), "CLUSTER", "FAILOVER")
}

// syncFully moves a replica to the second shard, which has the slot that clients use most.
func syncFully(e *episode) {
	slot := hotSlot(e)
	e.config.RecordBytes = oneOf(e.source, 0, 100)
	const replica = "node-3"
	if e.source.Chance(500_000) { // no role names the replica at the primary's mark
		e.after(marks.FullSyncBegun, 0).strike(replica, drawTrialFault(e))
	}
	e.send(replica, "CLUSTER", "REPLICATE", "#owner-"+slot)
	write(e, "{t0}", 10)
}

// limitReplicaDisk gives the second shard's replica room for a few large values, and returns its
// name. Its primary has no data log, so it refuses no write, and has no log to catch up from.
func limitReplicaDisk(e *episode) (replica string) {
	e.config.Nodes[1].AppendFsync = cluster.FsyncOff
	limitDisks(e, 4<<10)
	e.shrinkThresholds(e.source)
	e.workload.Weights[cluster.FamilyLarge] = 0
	return "node-4"
}

// fillReplicaDisk overwrites a key so often at once that a replica has no room left to rewrite its
// log. It must then ask for a full sync.
func fillReplicaDisk(e *episode) {
	limitReplicaDisk(e)
	set := []string{";", "SET", "s{t0}a", strings.Repeat("1.1,", 250)}
	e.when(e.at/2).ask("client-1", slices.Concat([]string{"MULTI"}, set, set, set, []string{";", "EXEC"})...)
}

// syncOntoSmallDisk gives a replica a full sync that fits on its disk, but not beside its old copy.
func syncOntoSmallDisk(e *episode) {
	replica := limitReplicaDisk(e)
	e.config.Backlog = 1
	set := func(key string) { e.ask("client-1", "sized", "1000", "SET", "s{t0}"+key, "1.1,") }
	e.at -= 400 * time.Millisecond
	set("a")
	e.at += 100 * time.Millisecond
	e.strike(replica, sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultPartition), For: 3 * e.config.Lease})
	for _, key := range []string{"a", "b", "c"} {
		e.at += e.config.Lease * 2 / 3
		set(key)
	}
}

// leaveAndReturn moves a replica to another shard and back, perhaps unnoticed by its primary. That
// takes two full syncs, during which the replica may be told to take over.
func leaveAndReturn(e *episode) {
	first, second := 1+e.source.IntN(len(e.config.Nodes)), 1+e.source.IntN(2)
	node, home := nodeName(first), e.config.Nodes[first-1].Follows
	if home == 0 {
		return
	}
	if e.source.Chance(500_000) {
		e.inject(fmt.Sprintf("primary-%d", home), oneOf(e.source, sim.FaultPause, sim.FaultPartition), time.Second)
	}
	if e.source.Chance(200_000) {
		e.after(marks.FullSyncErased, 0).send("successor-marked", "CLUSTER", "FAILOVER", "TAKEOVER")
	}
	e.send(node, "CLUSTER", "REPLICATE", fmt.Sprintf("#primary-%d", second%2+1))
	e.wait(oneOf(e.source, 0, time.Second))
	e.send(node, "CLUSTER", "REPLICATE", fmt.Sprintf("#primary-%d", home))
}

// stayAway gives a run a backlog of a few writes, and takes members of its shards away for many
// leases. A member that returns then catches up from its primary's data log, or gets a full sync if
// a rewrite has released that part. Most of those full syncs are slow, so that they are
// interrupted.
func stayAway(e *episode) {
	length := e.options.Duration
	e.config.Backlog = 1 << e.source.IntN(12)
	if e.source.Chance(700_000) {
		slow := pointFor(marks.SlowFullSync, length*5/6)
		slow.At, slow.Hosts = length/6, e.config.NodeNames()
		e.fault(slow)
	}
	// A small disk may not hold two copies.
	if e.keepsLog() && e.config.DiskSize == 0 && e.source.Chance(250_000) {
		limitDisks(e, 4<<10<<e.source.IntN(4))
	}
	for range 1 + e.source.IntN(2) {
		f := sim.Fault{
			At: e.between(0, length/2), For: e.between(length/6, length/2),
			Kind: oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultPartition), Hosts: []string{laterNode(e)},
		}
		if e.config.Tolerates(f) {
			e.fault(f)
		}
	}
}
