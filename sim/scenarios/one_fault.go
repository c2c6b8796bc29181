package scenarios

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file draws the runs in which the checks know exactly what service to expect: a healthy
// cluster meets one fault or none, while a probe keeps writing to every shard.

func drawOneFault(e *episode) {
	drawHealthyCluster(e)
	lease := e.config.Lease
	begins := e.between(2*lease, 3*lease)
	// Some faults end before the shard has gone on without the nodes, and some long after.
	lasts := oneOf(e.source, e.between(lease/10, 2*lease), e.between(2*lease, 6*lease), 6*lease, 6*lease)
	e.limitTo((begins + lasts + 3*lease).Round(time.Millisecond))
	if e.source.Chance(100_000) {
		return
	}
	nodes := e.config.NodeNames()
	f := sim.Fault{At: begins, For: lasts, Hosts: drawVictims(e)}
	f.Kind = oneOf(e.source, sim.FaultCrash, sim.FaultCrash, sim.FaultKill, sim.FaultPause, sim.FaultSuspend,
		sim.FaultPartition, sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog)
	if f.Kind.Network() {
		f.Peers = without(nodes, f.Hosts)
		if e.source.Chance(500_000) {
			f.Hosts, f.Peers = f.Peers, f.Hosts
		}
	}
	e.fault(f)
}

// drawHealthyCluster draws shards of two or three members, their timeouts, disks and network.
func drawHealthyCluster(e *episode) {
	config := &e.config
	if len(config.Nodes) == 0 {
		config.Nodes = cluster.DefaultConfig(0, oneOf(e.source, 3, 4, 4, 5, 6, 6), 0).Nodes
	}
	e.replicate(oneOf(e.source, 2, 2, 3))
	config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncEverySecond, cluster.FsyncAlways, cluster.FsyncNever)
	config.DropBacklog = true
	config.FullCoverage = e.source.Chance(300_000)
	config.Placement.Voters = oneOf(e.source, 0, 3)
	config.Network.Tunnels = e.source.Chance(300_000)

	// Half of the runs have the timeouts of production.
	config.Lease = sec
	if e.source.Chance(500_000) {
		config.Lease = e.between(250*time.Millisecond, 2*sec).Round(time.Millisecond)
		config.ElectionTimeout = e.between(config.Lease/2, 3*config.Lease/2).Round(time.Millisecond)
	}
	config.ProbeInterval = (config.Lease / 20).Round(time.Millisecond)
	config.Network.Latency = e.between(50*time.Microsecond, config.Lease/oneOf[time.Duration](e.source, 1000, 200, 25))
	diskLatencies(100*time.Microsecond, config.Lease/oneOf[time.Duration](e.source, 1000, 100))(e)
	if e.source.Chance(300_000) { // one zone is far from the two others
		far := e.between(config.Network.Latency, config.Lease/8)
		config.Zones = 3
		config.Distances = []cluster.Distance{{A: 1, B: 2, Latency: far}, {A: oneOf(e.source, 1, 2), B: 3, Latency: far}}
	}
	e.workload = simpleWorkload()
	e.workload.Weights[cluster.FamilyCollections] = 0
	e.workload.Pause = config.Lease / 2
}

// drawVictims returns one node, which is usually a primary, or two nodes.
func drawVictims(e *episode) []string {
	nodes := e.config.NodeNames()
	victims := []string{oneOf(e.source, nodes[0], oneOf(e.source, nodes...))}
	if len(nodes) >= 5 && e.config.Placement.Voters == 0 && e.source.Chance(400_000) {
		victims = append(victims, oneOf(e.source, without(nodes, victims)...))
		slices.Sort(victims)
	}
	return victims
}
