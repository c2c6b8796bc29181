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

// This file has the episodes in which a disk or a log fails, or a node restarts with less than it
// had.

// diskLatencies draws the latency of each disk. Slow syncs let crashes hit records that are not yet
// durable.
func diskLatencies(shortest, longest time.Duration) episodeFunc {
	return func(e *episode) {
		for i := range e.config.Nodes {
			e.config.Nodes[i].DiskLatency = e.between(shortest, longest)
		}
	}
}

// limitDisks sets the size that each disk claims to have.
func limitDisks(e *episode, size int64) { e.config.DiskSize, e.config.LogSegment = size, size/64 }

func smallDisks(e *episode) { limitDisks(e, 16<<10<<e.source.IntN(6)) }

// damageDisks restarts nodes repeatedly on disks that fail, some of which lose durable data. A node
// must either come back with its identity and keys, or report the damage and refuse to start. It
// must never reuse a boot number. A node whose disk was full or failing must resume configuration
// changes once the disk recovers, without a restart.
func damageDisks(e *episode) {
	e.makeSpares(3)
	drawDurability(e.builder, eitherSide)
	e.config.LogSegment = e.source.Between(1, 8_000)
	diskLatencies(50*time.Microsecond, 100*time.Millisecond)(e)
	for i := range e.config.Nodes {
		if e.config.Nodes[i].Share > 0 { // clients wait for this disk
			e.config.Nodes[i].DiskLatency /= 50
		}
	}
	voters, err := e.config.Voters()
	e.err = err
	nodes := e.config.NodeNames()
	victim := nodes[e.options.Seed%uint64(len(nodes))]
	// Any disk may fail temporarily, but at most one node loses durable data. A voter's syncs never
	// lie, because raft cannot tolerate a silently forgotten vote or entry when the quorum depends
	// on it.
	allow := func(f sim.Fault, _ []sim.Fault) bool {
		switch f.Kind {
		case sim.FaultDiskLyingSync:
			return f.Hosts[0] == victim && !slices.Contains(voters, victim)
		case sim.FaultDiskBitRot, sim.FaultWipe:
			return f.Hosts[0] == victim
		}
		return true
	}
	e.drawFaults(diskFaults, sim.FaultTargets{Hosts: nodes, From: time.Second, Until: e.options.Duration, Allow: allow})
}

// diskFaults crashes nodes often and includes every kind of disk fault. Most seeds enable only a
// few kinds, because a node that cannot start has nothing to lose.
var diskFaults = sim.FaultMix{
	{Kind: sim.FaultCrash, On: 1_000_000, Every: 4 * sec, Shortest: time.Millisecond, Longest: 5 * sec},
	{Kind: sim.FaultKill, On: 500_000, Every: 4 * sec, Shortest: time.Millisecond, Longest: sec},
	{Kind: sim.FaultDiskFull, On: 300_000, Every: 10 * sec, Shortest: sec, Longest: 5 * sec},
	{Kind: sim.FaultDiskSlow, On: 500_000, Every: 10 * sec, Shortest: sec, Longest: 5 * sec, Least: 2, Most: 500},
	{Kind: sim.FaultDiskReadError, On: 300_000, Every: 5 * sec, Shortest: sec, Longest: 5 * sec, Least: 10_000, Most: 1_000_000},
	{Kind: sim.FaultDiskWriteError, On: 300_000, Every: 5 * sec, Shortest: sec, Longest: 5 * sec, Least: 10_000, Most: 1_000_000},
	{Kind: sim.FaultDiskSyncError, On: 500_000, Every: 5 * sec, Shortest: sec, Longest: 5 * sec, Least: 10_000, Most: 600_000},
	{Kind: sim.FaultDiskLyingSync, On: 300_000, Every: 10 * sec, Shortest: sec, Longest: 10 * sec, Least: 10_000, Most: 1_000_000},
	{Kind: sim.FaultDiskBitRot, On: 300_000, Every: 60 * sec, Least: 1, Most: 2},
	{Kind: sim.FaultWipe, On: 200_000, Every: 30 * sec, Shortest: time.Millisecond, Longest: 5 * sec},
}

// sec keeps each row of a table on one line.
const sec = time.Second

// checkEveryCrash simulates a power loss on copies of a node's disk after each write and each sync,
// and tries to recover from them.
func checkEveryCrash(e *episode) {
	e.config.Rehearse = true
	e.config.RewriteMinSize, e.config.RewritePercentage = e.source.Between(100, 2_000), e.source.Between(1, 50)
	e.config.LogSegment, e.config.RecordBytes = e.source.Between(100, 2_000), 50+e.source.IntN(500)
	e.workload = cluster.DrawWorkload(e.stream("workload"))
	e.workload.Weights[cluster.FamilyLarge] = 0 // one large record costs as much as hundreds
	// Slow the nodes down, so that client commands interleave with the pages of a log rewrite.
	e.fault(sim.Fault{Kind: sim.FaultSlow, Hosts: e.config.NodeNames(), Amount: int64(e.between(100*time.Microsecond, 5*time.Millisecond))})
	e.when(e.options.Duration/2).schedule(sim.FaultCrash, []string{"node-1"}, 100*time.Millisecond)
}

func crashAll(e *episode) {
	e.schedule(sim.FaultCrash, e.config.NodeNames(), e.between(time.Millisecond, 2*time.Second))
}

// rewriteConstantly gives the nodes many keys, and low thresholds for rewriting their data logs.
func rewriteConstantly(e *episode) {
	e.config.RewriteMinSize, e.config.RewritePercentage = e.source.Between(300, 20_000), e.source.Between(1, 50)
	e.config.LogSegment, e.config.RecordBytes = e.source.Between(200, 10_000), 50+e.source.IntN(3_000)
	e.workload = cluster.DrawWorkload(e.stream("workload"))
	e.workload.Crowd, e.workload.Weights[cluster.FamilyCrowd] = 200+e.source.IntN(1500), 100
}

var rewriteFaults = sim.FaultMix{
	{Kind: sim.FaultCrash, On: 1_000_000, Every: 2 * sec, Shortest: time.Millisecond, Longest: sec},
	{Kind: sim.FaultKill, On: 500_000, Every: 4 * sec, Shortest: time.Millisecond, Longest: sec},
	// Slow the nodes down, so that client commands interleave with the pages of a rewrite.
	{Kind: sim.FaultSlow, On: 800_000, Every: 4 * sec, Shortest: sec, Longest: 10 * sec, Least: 100_000, Most: int64(5 * time.Millisecond)},
	{Kind: sim.FaultDiskFull, On: 300_000, Every: 10 * sec, Shortest: sec, Longest: 5 * sec},
	{Kind: sim.FaultDiskSlow, On: 500_000, Every: 10 * sec, Shortest: sec, Longest: 5 * sec, Least: 2, Most: 50},
	{Kind: sim.FaultDiskWriteError, On: 300_000, Every: 5 * sec, Shortest: sec, Longest: 5 * sec, Least: 10_000, Most: 1_000_000},
	{Kind: sim.FaultDiskSyncError, On: 300_000, Every: 5 * sec, Shortest: sec, Longest: 5 * sec, Least: 10_000, Most: 600_000},
}

// overwriteOnSmallDisks overwrites the same keys without a pause, on disks of a few times their
// size.
func overwriteOnSmallDisks(e *episode) {
	shards := len(e.config.Nodes)
	if e.source.Chance(500_000) {
		e.replicate(2)
		shards = max(shards/2, 1)
	}
	e.enableDataLog()
	e.workload = cluster.Workload{Strings: 300 + e.source.IntN(300), Counters: 1, Tags: 3, Pause: 4 * time.Millisecond}
	e.workload.Weights = [cluster.FamilyCount]int{cluster.FamilySet: 100, cluster.FamilyGet: 5, cluster.FamilyRename: 2}
	for i := range e.config.Clients {
		e.config.Clients[i].Depth = 8
	}
	e.config.RewriteMinSize, e.config.RewritePercentage = e.source.Between(500, 5_000), 100
	e.config.RecordBytes = 50 + e.source.IntN(200)
	// Most disks are barely large enough, so that the free space paces the rewrites.
	const keyBytes, otherBytes = 32, 1500
	data := int64(e.workload.Strings*keyBytes/shards + otherBytes)
	limitDisks(e, e.source.Between(3*data, 7*data/2)*oneOf[int64](e.source, 1, 1, 4))
}

var smallDiskFaults = sim.FaultMix{
	{Kind: sim.FaultCrash, On: 300_000, Every: 3 * sec, Shortest: time.Millisecond, Longest: 200 * time.Millisecond},
	{Kind: sim.FaultKill, On: 600_000, Every: 2 * sec, Shortest: time.Millisecond, Longest: 200 * time.Millisecond},
	{Kind: sim.FaultDiskSlow, On: 400_000, Every: 3 * sec, Shortest: sec, Longest: 2 * sec, Least: 2, Most: 100},
}

// stallDisk gives one node a disk that stalls again and again, as a throttled volume does. A
// blocked write stops the event loop and the busy signal, so it is a pause. A blocked sync stops
// only the log.
func stallDisk(e *episode) {
	node := e.source.IntN(len(e.config.Nodes))
	f := sim.Fault{Kind: sim.FaultPause, Hosts: []string{nodeName(node + 1)}, For: e.scale(e.between(1200*time.Millisecond, 4*time.Second))}
	if latency := e.config.Nodes[node].DiskLatency; latency > 0 && e.source.Chance(400_000) {
		f.Kind, f.Amount = sim.FaultDiskSlow, min(max(int64(f.For/latency), 2), 1_000)
	}
	period := f.For + e.scale(e.between(200*time.Millisecond, 2*time.Second))
	f.At = e.between(0, e.options.Duration/2)
	for stalls := 2 + e.source.IntN(4); stalls > 0 && f.At+f.For < e.options.Duration; stalls-- {
		e.fault(f)
		f.At += period
	}
}

// failDisk fills or breaks the disk of a primary, a replica, a whole shard or the raft leader,
// often for longer than the node timeout.
func failDisk(e *episode) {
	f := sim.Fault{Kind: oneOf(e.source, sim.FaultDiskFull, sim.FaultDiskWriteError, sim.FaultDiskSyncError)}
	f.For = e.scale(e.between(time.Second, 12*time.Second))
	if f.Kind != sim.FaultDiskFull {
		f.Amount = oneOf[int64](e.source, random.Million, 200_000)
	}
	e.strike(oneOf(e.source, e.any("primary"), e.any("primary"), e.any("replica"), e.any("shard"), "leader"), f)
}

// changeSetting changes a setting of one node until it restarts, or makes it rewrite its log or
// save.
func changeSetting(e *episode) {
	choices := [][]string{
		{"read-consistency", "quorum", "lease"},
		{"cluster-slot-migration-max-bandwidth", "0", "20000"},
	}
	if e.replicated() {
		choices = append(choices,
			[]string{"min-replicas-to-write", "0", "0", "1"}, []string{"repl-backlog-size", "1", "1kb", "16mb"},
			[]string{"replica-priority", "0", "1", "100", "200"}, []string{"cluster-migration-barrier", "0", "1"},
			[]string{"replica-serve-stale-data", "yes", "no"}, []string{"cluster-spread-primaries", "yes", "no"})
		if e.config.Async {
			choices = append(choices, []string{"replication-ack", "in-sync", "async"})
		}
	}
	if e.keepsLog() {
		policies := []string{"appendfsync", cluster.FsyncAlways, cluster.FsyncEverySecond, cluster.FsyncNever}
		choices = append(choices, policies, policies, []string{"appendonly", "yes", "yes", "no"})
	}
	if e.source.Chance(300_000) {
		e.send(e.any("node"), oneOf(e.source, "BGREWRITEAOF", "BGREWRITEAOF", "BGREWRITEAOF", "BGSAVE", "SAVE"))
		return
	}
	choice := oneOf(e.source, choices...)
	node := e.any("node")
	if e.replicated() && e.source.Chance(400_000) { // while writes wait for a replica
		number := strings.TrimPrefix(node, "node")
		e.inject("replica"+number, sim.FaultPause, 800*time.Millisecond)
		e.wait(300 * time.Millisecond)
		node = "primary" + number
	}
	e.configure(node, choice[0], oneOf(e.source, choice[1:]...))
}

// interruptRewrite leaves a gap in a data log, and stops the node, fails its disk or starts a
// full sync before the rewrite has closed that gap.
func interruptRewrite(e *episode) {
	node := e.any("node")
	e.inject(node, sim.FaultSlow, 10*time.Second)
	if e.source.Chance(600_000) {
		e.strike(node, pointFor(marks.SlowRewrite, e.scale(5*time.Second)))
	}
	if e.source.Chance(600_000) {
		e.configure(node, "appendonly", "no")
		e.wait(2 * time.Second)
		e.configure(node, "appendonly", "yes")
	} else {
		e.send(node, "BGREWRITEAOF")
	}
	e.at += e.source.Exponential(15 * time.Millisecond)
	if e.replicated() && e.source.Chance(500_000) {
		e.send(node, "CLUSTER", "REPLICATE", "#"+e.any("primary"))
		return
	}
	e.inject(node, oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultDiskFull), time.Second)
}

// openGap gives a node's data log a gap that lasts a while: the log is off for a moment, or a
// failed sync loses records that the node has taken for written. The node may then get another gap,
// or restart twice.
func openGap(e *episode) {
	_, owner := e.slot()
	node := oneOf(e.source, e.any("node"), owner, "other"+owner[len("owner"):])
	if e.source.Chance(400_000) {
		e.configure(node, "appendfsync", cluster.FsyncNever)
		e.at += e.between(30*time.Millisecond, 200*time.Millisecond)
		e.strike(node, sim.Fault{Kind: sim.FaultDiskSyncError, Amount: random.Million, For: 30 * time.Millisecond})
		e.configure(node, "appendfsync", oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncAlways))
		e.strike(node, pointFor(marks.SlowRewrite, e.scale(6*time.Second)))
		e.at += time.Second // until the node reopens its log
	} else {
		e.strike(node, pointFor(marks.SlowRewrite, e.scale(3*time.Second)))
		for range 1 + e.source.IntN(2) {
			e.configure(node, "appendonly", "no")
			e.wait(oneOf(e.source, 0, 500*time.Millisecond))
			e.configure(node, "appendonly", "yes")
			e.wait(time.Second)
		}
	}
	switch e.source.IntN(5) {
	case 0:
		for range 2 {
			e.inject(node, oneOf(e.source, sim.FaultKill, sim.FaultCrash), 200*time.Millisecond)
			e.at += 300 * time.Millisecond
		}
	case 1:
		if e.replicated() {
			e.send(node, "CLUSTER", "REPLICATE", "#"+e.any("primary"))
		}
	}
}

// enableLog turns a primary's data log off and on again. Clients wait for their writes to reach the
// disks before the rewrite has ended, and the node may then lose power.
func enableLog(e *episode) {
	owner := "owner-" + hotSlot(e)
	e.strike(owner, pointFor(marks.SlowRewrite, 400*time.Millisecond))
	e.configure(owner, "appendonly", "no")
	write(e, "{t0}", 3)
	e.at += 20 * time.Millisecond
	e.configure(owner, "appendonly", "yes")
	for range 6 {
		e.at += e.between(0, 20*time.Millisecond)
		wait := []string{"WAITAOF", "1", oneOf(e.source, "0", "1"), oneOf(e.source, "50", "500")}
		e.ask(e.anyClient(), append([]string{"read-replicas", "{t0}replicated", "SET"}, wait...)...)
	}
	if e.source.Chance(500_000) {
		e.at += e.between(0, 200*time.Millisecond)
		e.strike(owner, quickRestart(sim.FaultCrash))
	}
}

// loseUnsyncedRecords fails a sync of a primary's data log, while clients write before the failure
// and during the repair.
func loseUnsyncedRecords(e *episode) {
	owner := "owner-" + hotSlot(e)
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncNever)
	if e.source.Chance(500_000) { // no replica can take over
		e.config.Nodes = cluster.DefaultConfig(0, 3, 0).Nodes
	}
	e.at -= 50 * time.Millisecond
	write(e, "{t0}", 10)
	e.at += 50 * time.Millisecond
	e.strike(owner, pointFor(marks.SlowRewrite, 1500*time.Millisecond))
	e.strike(owner, sim.Fault{Kind: sim.FaultDiskSyncError, Amount: random.Million, For: 30 * time.Millisecond})
	e.configure(owner, "appendfsync", cluster.FsyncAlways) // it syncs at once
	e.configure(owner, "appendfsync", e.config.AppendFsync)
	e.send(owner, "SAVE")
	e.at += 950 * time.Millisecond // the node is about to reopen its log
	for range 5 {
		e.at += 40 * time.Millisecond
		write(e, "{t0}", 3)
	}
}

// shutDown stops a node cleanly. It must then lose nothing, even if its machine is switched off.
func shutDown(e *episode) {
	node := e.any("node")
	e.send(node, "SHUTDOWN")
	if e.source.Chance(600_000) {
		e.wait(500 * time.Millisecond)
		e.inject(node, sim.FaultCrash, 3*time.Second)
	}
}

// losePower cuts the power of a whole shard. Its members often return at different times.
func losePower(e *episode) {
	node := 1 + e.source.IntN(len(e.config.Nodes))
	if e.source.Chance(500_000) { // one of them has a shorter log
		e.inject(fmt.Sprintf("replica-%d", node), sim.FaultPartition, 2*time.Second)
		e.wait(2 * time.Second)
	}
	e.inject(fmt.Sprintf("shard-%d", node), sim.FaultCrash, 2*time.Second)
	if e.source.Chance(600_000) {
		e.inject(fmt.Sprintf("%s-%d", oneOf(e.source, "primary", "replica"), node), sim.FaultCrash, 12*time.Second)
	}
}

// loseReplica cuts the power of a shard, and only its primary returns soon. The replica may have
// more, and stays away until the others consider it failed.
func loseReplica(e *episode) {
	primary, replica := e.shardMembers()
	e.strike(replica, sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultCrash), For: e.between(2*time.Second, 4*time.Second)})
	e.at += oneOf(e.source, 0, 0, e.between(0, time.Second))
	e.strike(primary, sim.Fault{Kind: sim.FaultCrash, For: e.between(time.Millisecond, time.Second)})
}

// restartUnregistered restarts a node several times while it cannot reach the voters. Its primary
// may be down too, so that the shard needs it when it is back.
func restartUnregistered(e *episode) {
	node := e.any("node")
	const restart = 150 * time.Millisecond
	times := 2 + e.source.IntN(2)
	away := time.Duration(times) * restart
	if e.source.Chance(500_000) {
		e.strike("primary"+node[len("node"):], sim.Fault{Kind: sim.FaultKill, For: away + 3*e.config.Lease})
	}
	e.strike(node, sim.Fault{Kind: sim.FaultPartition, For: away})
	for range times {
		e.strike(node, sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultKill, sim.FaultCrash), For: 10 * time.Millisecond})
		if e.source.Chance(300_000) { // while it loads
			e.at += 10*time.Millisecond + e.between(0, 10*time.Millisecond)
			continue
		}
		e.at += restart
	}
}

// rejoinSlowly restarts a primary while a replica is out of sync because of its disk. That replica
// answers, but lacks the end of the log for longer than it takes to qualify for the in-sync set.
func rejoinSlowly(e *episode) {
	primary, replica := e.shardMembers()
	e.configure(replica, "appendfsync", cluster.FsyncAlways)
	e.strike(replica, sim.Fault{Kind: sim.FaultPartition, For: 2 * e.config.Lease})
	e.at += 2*e.config.Lease - e.between(0, e.config.Lease/4)
	e.strike(replica, sim.Fault{Kind: sim.FaultDiskSlow, Amount: e.source.Between(50, 200), For: 3 * e.config.Lease})
	e.strike(primary, sim.Fault{Kind: sim.FaultKill, For: e.between(time.Millisecond, e.config.Lease/2)})
}

// restore puts an older copy of a node's directory back.
func restore(e *episode) {
	if e.source.Chance(500_000) {
		e.send("observer", "BACKUP")
	} else { // the node detects such a copy only by its boot number
		e.send("observer", "COPY")
		for range 2 {
			e.wait(2 * time.Second)
			e.inject("observer", sim.FaultKill, 500*time.Millisecond)
			e.at += e.scale(time.Second)
		}
	}
	e.wait(10 * time.Second)
	e.send("observer", "RESTORE", e.scale(e.between(100*time.Millisecond, 3*time.Second)).Round(time.Millisecond).String())
}

// restoreAny puts back a copy of the directory of any node, often a primary or a voter. The node
// returns before a failover, or its replica is down until the others consider it failed.
func restoreAny(e *episode) {
	primary, replica := e.shardMembers()
	node := oneOf(e.source, primary, primary, primary, replica)
	copies := oneOf(e.source, "BACKUP", "BACKUP", "COPY")
	e.send(node, copies, "ANY")
	if e.wait(3 * time.Second); copies == "BACKUP" && node == primary && e.source.Chance(600_000) {
		e.strike(replica, sim.Fault{Kind: sim.FaultKill, For: e.between(2*time.Second, 4*time.Second)})
		e.at += e.between(500*time.Millisecond, 1500*time.Millisecond)
	}
	down := e.between(time.Millisecond, oneOf(e.source, 50*time.Millisecond, 500*time.Millisecond))
	e.send(node, "RESTORE", down.Round(time.Millisecond).String())
}

// restoreVoter puts back a backup that lacks the latest raft entries, if the node is a voter. It
// does so just before the heal, so that no later election repairs the voter's log by chance.
func restoreVoter(e *episode) {
	node := e.any("node")
	e.at = e.options.Duration / 4
	for range 4 { // until it meets a moment at which the voters agree
		e.send(node, "BACKUP", "ANY")
		e.at += e.options.Duration / 10
	}
	for range 3 {
		e.send(e.any("primary"), "CLUSTER", "BUMPEPOCH")
	}
	e.at = e.options.Duration * 99 / 100
	e.send(node, "RESTORE", "1ms")
}

// restoreLonePrimary makes a node that is no voter the primary, and restores its backup while its
// replica, which may have much more, is out of sync and considered failed.
func restoreLonePrimary(e *episode) {
	// Each of three shards has one voter and one other member.
	for len(e.config.Nodes) < 6 {
		e.config.Nodes = append(e.config.Nodes, e.config.Nodes[0])
	}
	for i := range e.config.Nodes {
		node := &e.config.Nodes[i]
		node.Number, node.Share, node.Follows = 0, onlyIf(i < 3, 1), onlyIf(i >= 3, 1+i%3)
	}
	e.at = e.between(300*time.Millisecond, 600*time.Millisecond)
	e.send("observer", "CLUSTER", "FAILOVER")
	e.at += e.between(100*time.Millisecond, 300*time.Millisecond)
	e.send("observer", "BACKUP")
	e.strike("observer-replica", sim.Fault{Kind: sim.FaultKill, For: e.between(3*time.Second, 4*time.Second)})
	e.at += e.between(600*time.Millisecond, 1500*time.Millisecond)
	e.send("observer", "RESTORE", e.between(time.Millisecond, 100*time.Millisecond).Round(time.Millisecond).String())
}

// restoreAndRestart puts back an old copy of a replica's directory. The node then restarts without
// reaching the voters, until its boot number has passed the one that they know.
func restoreAndRestart(e *episode) {
	const node = "node-4"
	e.config.MinInSync = 2 // the replica stays in the in-sync set meanwhile
	liftMinimum(e.rival(), e.config.NodeNames())
	restart := func(times int, pause time.Duration) {
		for range times {
			e.strike(node, quickRestart(sim.FaultKill))
			e.at += pause
		}
	}
	e.send(node, "COPY", "ANY")
	restart(2, 200*time.Millisecond)
	e.send(node, "RESTORE", "1ms")
	e.strike(node, sim.Fault{Kind: sim.FaultPartition, For: 250 * time.Millisecond})
	e.at += 60 * time.Millisecond
	restart(e.source.IntN(4), 60*time.Millisecond)
}

// restartFromDumps makes the members of a shard save at different times, and restarts the primary
// or all of them. The replica may have been cut off, so that it is older than the primary's dump.
func restartFromDumps(e *episode) {
	primary, replica := e.shardMembers()
	if e.source.Chance(400_000) {
		e.strike(replica, sim.Fault{Kind: sim.FaultPartition, For: e.between(2*e.config.Lease, 5*e.config.Lease) + time.Second})
		e.at += 2 * e.config.Lease
	}
	if e.source.Chance(300_000) {
		e.after(marks.FullSyncErased, 0).send("node-marked", "BGSAVE")
		e.strike(primary, pointFor(marks.SmallPage, e.scale(10*time.Second)))
	}
	for range 2 {
		e.send(oneOf(e.source, primary, replica), "BGSAVE")
		e.wait(time.Second)
	}
	switch e.source.IntN(3) {
	case 0:
		e.send(primary, "BGSAVE") // it lacks the writes that arrive while it runs
		e.send(primary, "SHUTDOWN", "NOW")
	case 1:
		e.inject(primary, sim.FaultKill, time.Second)
	default:
		e.inject("shard"+primary[len("primary"):], sim.FaultKill, time.Second)
	}
}

// restartFromOldDump restarts a primary from a dump while its replica, which has more, is out of
// sync and stays away until the primary considers it failed.
func restartFromOldDump(e *episode) {
	gossip := &e.config.Gossip
	gossip.ProbeInterval, gossip.ProbeTimeout, gossip.Alpha, gossip.Beta = 150*time.Millisecond, 75*time.Millisecond, 2, 1
	for i := range e.config.Nodes {
		e.config.Nodes[i].AppendFsync = "" // no member has a log
	}
	primary, replica := "primary-2", "replica-2" // the first shard more often has a second replica
	e.at = e.between(100*time.Millisecond, 300*time.Millisecond)
	e.send(primary, "BGSAVE")
	e.wait(time.Second)
	e.strike(replica, sim.Fault{Kind: oneOf(e.source, sim.FaultPause, sim.FaultPartition), For: 3 * time.Second})
	e.at += e.between(3*e.config.Lease, 5*e.config.Lease)
	e.inject(primary, sim.FaultKill, 200*time.Millisecond)
}

// saveWithoutLog makes nodes without a data log save their dumps during a full sync or while
// clients write, and then shuts one down. A second operator may abort that.
func saveWithoutLog(e *episode) {
	e.config.AppendFsync, e.config.SavePoint, e.config.ShutdownTimeout = cluster.FsyncOff, 3600, 0
	owner := "owner-" + hotSlot(e)
	e.idleClients = len(e.config.Clients) // a later write would call for another dump
	if e.source.Chance(500_000) {
		e.strike("node-2", lostMessages("replication", e.config.Lease/2))
		e.send("node-3", "CLUSTER", "REPLICATE", "#node-2")
		e.send("node-3", "BGSAVE")
		return
	}
	for i := range e.config.Nodes { // the writes arrive before the dump is on the disk
		e.config.Nodes[i].DiskLatency = 20 * time.Millisecond
	}
	e.send(owner, "BGSAVE")
	e.at += 5 * time.Millisecond
	write(e, "{t0}", 2)
	e.at += 100 * time.Millisecond
	e.send(owner, "SHUTDOWN")
	if e.source.Chance(700_000) {
		e.rival().when(e.at+e.between(time.Millisecond, 30*time.Millisecond)).send(owner, "SHUTDOWN", "ABORT")
	}
}
