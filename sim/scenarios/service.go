package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file draws the runs for the laws of service: a healthy cluster meets faults, while a probe keeps
// writing to every shard.

func drawOneFault(e *episode) {
	drawHealthyCluster(e, oneOf(e.source, 2, 2, 3), 8)
	lease := e.config.Lease
	begins := e.between(2*lease, 3*lease)
	// Some faults end before the shard has gone on without the nodes, and some long after.
	lasts := oneOf(e.source, e.between(lease/10, 2*lease), e.between(2*lease, 6*lease), 6*lease, 6*lease)
	e.limitTo((begins + lasts + 3*lease).Round(time.Millisecond))
	if e.source.Chance(100_000) {
		return
	}
	e.fault(drawLoss(e, begins, lasts, drawVictims(e)))
}

// drawPassingFaults draws up to four faults. Some overlap, and some meet a cluster that is healthy again.
func drawPassingFaults(e *episode) {
	drawHealthyCluster(e, oneOf(e.source, 2, 3, 3), neverLate)
	lease, nodes := e.config.Lease, e.config.NodeNames()
	var faults []sim.Fault
	at, ends := e.between(2*lease, 3*lease), time.Duration(0)
	for range e.source.Between(2, 4) {
		hosts := oneOf(e.source, drawVictims(e), drawVictims(e), nodes[:2], nodes)
		f := drawLoss(e, at, e.between(lease/10, oneOf(e.source, 2*lease, 5*lease)), hosts)
		if e.source.Chance(400_000) {
			f = drawHindrance(e, f.At, f.For, hosts)
		}
		faults = append(faults, f)
		ends = max(ends, f.At+f.For)
		at = oneOf(e.source, at+e.between(0, lease), at+e.between(0, 3*lease), ends+e.between(lease/2, 4*lease))
	}
	e.limitTo((ends + 5*lease).Round(time.Millisecond))
	for _, f := range faults {
		e.fault(f)
	}
}

// drawFailingMachine draws a machine that fails again soon after each return, in a shard of three.
func drawFailingMachine(e *episode) {
	if len(e.config.Nodes) == 0 {
		e.config.Nodes = cluster.DefaultConfig(0, oneOf(e.source, 3, 3, 6), 0).Nodes
	}
	drawHealthyCluster(e, 3, neverLate)
	lease, victim := e.config.Lease, drawVictims(e)[:1]
	var faults []sim.Fault
	at, onlyRestarts := e.between(2*lease, 3*lease), e.source.Chance(600_000)
	for range e.source.Between(7, 10) {
		f := drawLoss(e, at, e.between(lease/2, 2*lease), victim)
		switch {
		case onlyRestarts || f.Kind == sim.FaultPartitionOneWay:
			f = sim.Fault{At: f.At, For: f.For, Hosts: victim, Kind: oneOf(e.source, sim.FaultKill, sim.FaultCrash)}
		case !f.Kind.Down():
			f.For += 2 * lease
		}
		faults = append(faults, f)
		at += f.For + e.between(lease/10, 2*lease)
	}
	e.limitTo((at + 2*lease).Round(time.Millisecond))
	for _, f := range faults {
		e.fault(f)
	}
}

// drawHindrance draws a fault that leaves its hosts running and connected, but slow or unable to write.
func drawHindrance(e *episode, at, lasts time.Duration, hosts []string) sim.Fault {
	f := oneOf(e.source,
		sim.Fault{Kind: sim.FaultLoss, Amount: e.source.Between(100_000, 700_000)},
		sim.Fault{Kind: sim.FaultDelay, Amount: int64(e.between(e.config.Lease/5, e.config.Lease))},
		sim.Fault{Kind: sim.FaultMTU, Amount: 1400},
		sim.Fault{Kind: sim.FaultBusy},
		sim.Fault{Kind: sim.FaultDiskFull},
		sim.Fault{Kind: sim.FaultDiskSlow, Amount: e.source.Between(20, 300)})
	f.At, f.For, f.Hosts = at, lasts, hosts
	if f.Kind.Network() {
		f.Peers = e.config.NodeNames()
	}
	return f
}

// drawLoss draws a fault that stops some nodes, or cuts them off.
func drawLoss(e *episode, at, lasts time.Duration, hosts []string) sim.Fault {
	nodes := e.config.NodeNames()
	f := sim.Fault{At: at, For: lasts, Hosts: hosts}
	f.Kind = oneOf(e.source, sim.FaultCrash, sim.FaultCrash, sim.FaultKill, sim.FaultPause, sim.FaultSuspend,
		sim.FaultPartition, sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog)
	if f.Kind.Network() {
		f.Peers = without(nodes, f.Hosts)
		if len(f.Peers) == 0 { // no node reaches another
			f.Peers = nodes
		}
		if e.source.Chance(500_000) {
			f.Hosts, f.Peers = f.Peers, f.Hosts
		}
	}
	return f
}

// neverLate divides the lease into a latency at which no round trip is late, although the network may split a
// message in each direction. A replica that was slow stays out of the in-sync set while some are.
const neverLate = 14

// drawHealthyCluster draws shards of some members, their timeouts, disks and network. No link takes more than
// the lease divided by farShare.
func drawHealthyCluster(e *episode, members int, farShare time.Duration) {
	config := &e.config
	if len(config.Nodes) == 0 {
		config.Nodes = cluster.DefaultConfig(0, oneOf(e.source, 3, 4, 4, 5, 6, 6), 0).Nodes
	}
	e.replicate(members)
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
	var far time.Duration
	if e.source.Chance(300_000) { // one zone is far from the two others
		far = e.between(config.Network.Latency, config.Lease/farShare)
		config.Zones = 3
		config.Distances = []cluster.Distance{{A: 1, B: 2, Latency: far}, {A: oneOf(e.source, 1, 2), B: 3, Latency: far}}
	}
	if e.source.Chance(400_000) {
		// A replica that is always later than the timeout stays out of sync, so its cluster would not be healthy.
		setLagTimeout(config, max(e.between(config.Lease/20, config.Lease/4), 3*far))
	}
	e.workload = simpleWorkload()
	e.workload.Weights[cluster.FamilyCollections] = 0
	e.workload.Pause = config.Lease / 2
}

// setLagTimeout gives all nodes a replica-lag-timeout.
func setLagTimeout(config *cluster.Config, timeout time.Duration) {
	for i := range config.Nodes {
		node := &config.Nodes[i]
		node.Settings = append(node.Settings, fmt.Sprint("replica-lag-timeout=", max(timeout.Milliseconds(), 1)))
	}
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
