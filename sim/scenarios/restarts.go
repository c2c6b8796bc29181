package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file has the episodes in which a node restarts with less than it had, or leaves its shard.

// shardMembers returns names for the primary and a replica of a random shard.
func (e *episode) shardMembers() (primary, replica string) {
	node := 1 + e.source.IntN(len(e.config.Nodes))
	return fmt.Sprintf("primary-%d", node), fmt.Sprintf("replica-%d", node)
}

// activateAt activates a buggify point on one node for a time, which is scaled.
func (e *episode) activateAt(node string, point points.Point, length time.Duration) {
	if !e.switchedOff(sim.FaultPoint) {
		e.send(node, faultWords(sim.Fault{Kind: sim.FaultPoint, Point: point.String(), Amount: random.Million, For: e.scale(length)})...)
	}
}

// strike is inject for a fault of an exact length, which is not scaled.
func (e *episode) strike(node string, f sim.Fault) {
	if f.For = f.For.Round(time.Millisecond); !e.switchedOff(f.Kind) {
		e.send(node, faultWords(f)...)
	}
}

// restoreAny puts back a copy of the directory of any node, often a primary or a voter. The node
// returns before a failover, or its replica is down until the others consider it failed.
func (e *episode) restoreAny() {
	primary, replica := e.shardMembers()
	node := oneOf(e.source, primary, primary, primary, replica)
	copies := oneOf(e.source, "BACKUP", "BACKUP", "COPY")
	e.send(node, copies, "ANY")
	if e.wait(3 * time.Second); copies == "BACKUP" && node == primary && e.source.Chance(600_000) {
		e.strike(replica, sim.Fault{Kind: sim.FaultKill, For: e.source.Duration(2*time.Second, 4*time.Second)})
		e.at += e.source.Duration(500*time.Millisecond, 1500*time.Millisecond)
	}
	e.send(node, "RESTORE", e.source.Duration(time.Millisecond, oneOf(e.source, 50*time.Millisecond, 500*time.Millisecond)).Round(time.Millisecond).String())
}

// restoreVoter puts back a backup that lacks the latest raft entries, if the node is a voter. It
// does so just before the heal, so that no later election repairs the voter's log by chance.
func (e *episode) restoreVoter() {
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
func (e *episode) restoreLonePrimary() {
	// Each of three shards has one voter and one other member.
	for len(e.config.Nodes) < 6 {
		e.config.Nodes = append(e.config.Nodes, e.config.Nodes[0])
	}
	for i := range e.config.Nodes {
		node := &e.config.Nodes[i]
		node.Number, node.Share, node.Follows = 0, onlyIf(i < 3, 1), onlyIf(i >= 3, 1+i%3)
	}
	e.at = e.source.Duration(300*time.Millisecond, 600*time.Millisecond)
	e.send("observer", "CLUSTER", "FAILOVER")
	e.at += e.source.Duration(100*time.Millisecond, 300*time.Millisecond)
	e.send("observer", "BACKUP")
	e.strike("observer-replica", sim.Fault{Kind: sim.FaultKill, For: e.source.Duration(3*time.Second, 4*time.Second)})
	e.at += e.source.Duration(600*time.Millisecond, 1500*time.Millisecond)
	e.send("observer", "RESTORE", e.source.Duration(time.Millisecond, 100*time.Millisecond).Round(time.Millisecond).String())
}

// restoresLonePrimary reports whether the run has that episode, and no other, which would spoil it.
func (s *builder) restoresLonePrimary() bool {
	return s.focus == onRestarts && s.config.Databases == 0 && s.options.Nodes == 0 && !s.removesNodes() &&
		random.Derive(s.options.Seed, "lone primary").Chance(s.risky(400_000))
}

// loseReplica cuts the power of a shard, and only its primary returns soon. The replica may have
// more, and stays away until the others consider it failed.
func (e *episode) loseReplica() {
	primary, replica := e.shardMembers()
	e.strike(replica, sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultCrash), For: e.source.Duration(2*time.Second, 4*time.Second)})
	e.at += oneOf(e.source, 0, 0, e.source.Duration(0, time.Second))
	e.strike(primary, sim.Fault{Kind: sim.FaultCrash, For: e.source.Duration(time.Millisecond, time.Second)})
}

// restartUnregistered restarts a node several times while it cannot reach the voters. Its primary
// may be down too, so that the shard needs it when it is back.
func (e *episode) restartUnregistered() {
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
			e.at += 10*time.Millisecond + e.source.Duration(0, 10*time.Millisecond)
			continue
		}
		e.at += restart
	}
}

// forgetOrphan forgets a replica that has not heard its primary for more than five seconds, and has
// not taken over. It may have the only copy of the keys.
func (e *episode) forgetOrphan() {
	const silence = 5100 * time.Millisecond
	if e.at = e.source.Duration(300*time.Millisecond, 600*time.Millisecond); e.at+silence >= e.options.Duration {
		return
	}
	primary, replica := e.shardMembers()
	for _, node := range e.config.NodeNames() {
		e.commandTo(0, e.operator, node, "CONFIG", "SET", "replica-priority", "0")
	}
	e.strike(primary, sim.Fault{Kind: sim.FaultPause, For: e.options.Duration - e.at})
	e.at += silence
	e.send("leader", "CLUSTER", "FORGET", "#"+replica)
}

// rejoinSlowly restarts a primary while a replica is out of sync because of its disk. That replica
// answers, but lacks the end of the log for longer than it takes to qualify for the in-sync set.
func (e *episode) rejoinSlowly() {
	primary, replica := e.shardMembers()
	e.send(replica, "CONFIG", "SET", "appendfsync", cluster.FsyncAlways)
	e.strike(replica, sim.Fault{Kind: sim.FaultPartition, For: 2 * e.config.Lease})
	e.at += 2*e.config.Lease - e.source.Duration(0, e.config.Lease/4)
	e.strike(replica, sim.Fault{Kind: sim.FaultDiskSlow, Amount: e.source.Between(50, 200), For: 3 * e.config.Lease})
	e.strike(primary, sim.Fault{Kind: sim.FaultKill, For: e.source.Duration(time.Millisecond, e.config.Lease/2)})
}

// leaveAndReturn moves a replica to another shard and back, perhaps unnoticed by its primary. That
// takes two full syncs, during which the replica may be told to take over.
func (e *episode) leaveAndReturn() {
	first, second := 1+e.source.IntN(len(e.config.Nodes)), 1+e.source.IntN(2)
	node, home := fmt.Sprintf("node-%d", first), e.config.Nodes[first-1].Follows
	if home == 0 {
		return
	}
	if e.source.Chance(500_000) {
		e.inject(fmt.Sprintf("primary-%d", home), oneOf(e.source, sim.FaultPause, sim.FaultPartition), time.Second)
	}
	if e.source.Chance(200_000) {
		e.send("after", marks.FullSyncErased.String(), "0s", "successor-marked", "CLUSTER", "FAILOVER", "TAKEOVER")
	}
	e.send(node, "CLUSTER", "REPLICATE", fmt.Sprintf("#primary-%d", second%2+1))
	e.wait(oneOf(e.source, 0, time.Second))
	e.send(node, "CLUSTER", "REPLICATE", fmt.Sprintf("#primary-%d", home))
}

// openGap gives a node's data log a gap that lasts a while: the log is off for a moment, or a
// failed sync loses records that the node has taken for written. The node may then get another gap,
// or restart twice.
func (e *episode) openGap() {
	_, owner := e.slot()
	node := oneOf(e.source, e.any("node"), owner, "other"+owner[len("owner"):])
	if e.source.Chance(400_000) {
		e.send(node, "CONFIG", "SET", "appendfsync", cluster.FsyncNever)
		e.at += e.source.Duration(30*time.Millisecond, 200*time.Millisecond)
		e.strike(node, sim.Fault{Kind: sim.FaultDiskSyncError, Amount: random.Million, For: 30 * time.Millisecond})
		e.send(node, "CONFIG", "SET", "appendfsync", oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncAlways))
		e.activateAt(node, points.SlowRewrite, 6*time.Second)
		e.at += time.Second // until the node reopens its log
	} else {
		e.activateAt(node, points.SlowRewrite, 3*time.Second)
		for range 1 + e.source.IntN(2) {
			e.send(node, "CONFIG", "SET", "appendonly", "no")
			e.wait(oneOf(e.source, 0, 500*time.Millisecond))
			e.send(node, "CONFIG", "SET", "appendonly", "yes")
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

// resetWhileWritten adds a node, gives it an empty slot, and resets it just before a client writes
// there. The node must refuse either the reset or the write.
func (e *episode) resetWhileWritten() {
	e.config.Nodes = append(e.config.Nodes, cluster.NodeConfig{DiskLatency: e.source.Duration(time.Millisecond, 5*time.Millisecond)})
	e.config.FullCoverage = false
	const key = "private"
	node, slot, client := fmt.Sprintf("node-%d", len(e.config.Nodes)), slots.Of([]byte(key)), oneOf(e.source, e.config.ClientNames()...)
	e.at = 100 * time.Millisecond
	e.send(ownerName(slot), "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", fmt.Sprint(slot), fmt.Sprint(slot), "NODE", "#"+node)
	e.at += e.source.Duration(200*time.Millisecond, 400*time.Millisecond)
	e.send(node, "CLUSTER", "RESET", "SOFT")
	trip := e.config.Network.Latency + e.config.Network.Jitter
	e.plan.Inputs = append(e.plan.Inputs, sim.Input{At: e.at - 50*time.Millisecond, Host: client, Args: []string{"GET", key}},
		sim.Input{At: e.at + e.source.Duration(2*trip, 4*trip), Host: client, Args: []string{"SET", key, "v"}})
}

// drawRestarts adds the episodes of this file that happen at most once in a run.
func (s *builder) drawRestarts() {
	source := random.Derive(s.options.Seed, "restarts")
	if !s.focus.migrates() && !s.removesNodes() && source.Chance(s.risky(120_000)) {
		e := episode{builder: s, source: source, operator: s.newOperator(), at: s.options.Duration / 2}
		for range 5 { // until it meets a moment at which the nodes agree
			e.wait(2 * time.Second)
			e.send(e.any("node"), "RECOVER", "VOTERS")
		}
	}
	if source := random.Derive(s.options.Seed, "restored voter"); source.Chance(s.risky(200_000)) && s.replicated() &&
		keepsLog(s.config.AppendFsync) && s.config.MinInSync == 0 && s.config.Databases == 0 && !s.removesNodes() {
		(&episode{builder: s, source: source, operator: s.newOperator()}).restoreVoter()
	}
	if s.focus != onRestarts || !s.removesNodes() {
		return
	}
	if e := (&episode{builder: s, source: source, operator: s.newOperator()}); s.options.Duration > focusedLength {
		e.forgetOrphan()
	} else if s.config.Databases == 0 {
		e.resetWhileWritten()
	}
}
