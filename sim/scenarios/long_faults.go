package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Most runs heal within seconds, but a real outage lasts until somebody has repaired it. A long
// fault outlasts the timers that no other does:
//
//	3 minutes    the slowest failure detection, gossip to the dead, the replacement of a member
//	25 minutes   self-repair's backoff, the log that is kept for an absent replica, a voter's backoff
//	hours        the longest sleep of any timer
//
// Heartbeats are nearly the whole cost of such a run, so the longer ones are rare, and all have a
// longer lease and election timeout than the defaults. The timers above do not depend on those.

func drawLongFault(e *episode) {
	e.limitTo(drawLongDuration(e))
	config, source := &e.config, e.source
	config.Nodes = cluster.DefaultConfig(0, oneOf(source, 4, 5, 5), 0).Nodes
	e.replicate(2)
	config.AppendFsync = oneOf(source, cluster.FsyncAlways, cluster.FsyncAlways, cluster.FsyncEverySecond)
	config.Lease = 5 * time.Second
	config.ElectionTimeout = 5 * time.Second
	config.Placement.Voters = oneOf(source, 0, 3, 3)
	if source.Chance(500_000) {
		config.Placement.Shards, config.Placement.Members = 2, 2
	}
	config.DropBacklog = true
	config.HoldFaults = true
	e.workload = simpleWorkload()
	e.workload.Pause = e.options.Duration / 30

	e.at = trialStart + e.between(e.options.Duration/50, e.options.Duration/20)
	slot := hotSlot(e)
	if migration := e.newEpisode("migration"); source.Chance(300_000) {
		oneOf(source, migrateAtomically, reshard)(migration.when(e.at), slot)
	}
	write(e, "{t0}", 10)
	e.wait(50 * time.Millisecond)
	f := drawOutage(e)
	// Half of the faults are still there when the run checks that the shards serve.
	f.For = oneOf(source, e.options.Duration, e.options.Duration*9/10)
	e.fault(f)
	if source.Chance(400_000) { // a node forgets what it has detected, or a second one is missing
		second := drawOutage(e.anyTime(100))
		second.For = e.between(time.Millisecond, e.options.Duration/4)
		e.fault(second)
	}
}

func drawLongDuration(e *episode) time.Duration {
	switch share := e.stream("duration").IntN(100); {
	case share < 2:
		return e.between(70*time.Minute, 3*time.Hour).Round(time.Minute)
	case share < 12:
		return e.between(12*time.Minute, 30*time.Minute).Round(time.Minute)
	}
	return 3 * time.Minute
}

// drawOutage draws a fault that takes away one node or a few, which may be a majority.
func drawOutage(e *episode) sim.Fault {
	nodes := e.config.NodeNames()
	f := sim.Fault{At: e.at, Hosts: e.pick(nodes, 1, oneOf(e.source, 1, 3))}
	f.Kind = oneOf(e.source, sim.FaultPartition, sim.FaultPartition, sim.FaultPartition, sim.FaultPartition, sim.FaultPartitionOneWay,
		sim.FaultKill, sim.FaultCrash, sim.FaultPause, sim.FaultDiskWriteError)
	switch {
	case f.Kind == sim.FaultDiskWriteError:
		f.Amount = random.Million
	case f.Kind.Network(): // clients reach both sides
		f.Peers = without(nodes, f.Hosts)
		if e.source.Chance(500_000) {
			f.Hosts, f.Peers = f.Peers, f.Hosts
		}
	}
	return f
}
