package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// A drill is a situation that takes several faults in the right order, and that any other fault
// would spoil. Most drills must wait for the cluster between their steps, so package cluster runs
// them, and this file draws only the cluster and the order.

func drawDrill(e *episode) {
	evenly(e.options.Seed, variantStep,
		drillShard, drillShard, drillAttrition, drillSuccession, drillZones, drillReshaping, drillRecovery,
		drillRejectedWrites, drillHandovers, drillLateCommits, drillLostPurge, drillDepartures, drillSpare, drillStaleSeed,
		drillDepartures, drillSpare, drillSpare, drillClients, drillClients, drillClients,
		drillHangingDisks, drillHangingDisks, drillDistantVoters, drillFlood, drillSlowLinks, drillReplacements,
		drillTroubledPrimary,
	)(e)
}

// beginDrills prepares a lossless lifetime of the given length.
func beginDrills(e *episode, length time.Duration, shape lifetimeShape) {
	e.limitTo(length)
	drawLifetimeCluster(e, shape)
	e.config.AppendFsync = cluster.FsyncAlways
	e.config.VoterReplacement = 10 * time.Second
}

// stepTime draws the time of a lifetime's step.
func stepTime(e *episode, shortest, longest time.Duration) string {
	return e.between(shortest, longest).Round(time.Millisecond).String()
}

// slowDisks draws disks whose syncs a fault can stretch to seconds.
var slowDisks = diskLatencies(5*time.Millisecond, 10*time.Millisecond)

func drillShard(e *episode) {
	shape := oneOf(e.source, lifetimeShape{nodes: 6}, lifetimeShape{nodes: 6}, lifetimeShape{nodes: 3, standalone: true})
	beginDrills(e, 30*time.Second, shape)
	e.config.ShutdownTimeout = 10
	slowDisks(e)
	drill := func(node, name string) {
		lifetimeStep(e, "DRILL", node, name, stepTime(e, time.Millisecond, time.Second))
	}
	names := []string{"distant-leader", "distant-leader", "below-minimum", "save", "mass-expiry", "stop-together"}
	e.source.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for _, name := range names {
		drill(e.any("node"), name)
	}
	// These come last, because a node is unready for long afterwards. A primary whose disk has hung
	// is a replica the next time.
	node := e.any("node")
	drill(node, "hanging-disk")
	drill(node, oneOf(e.source, "hanging-disk", "stalling-replica", "stalling-replica"))
}

// drillHangingDisks makes syncs hang under the policies that do not wait for them.
func drillHangingDisks(e *episode) {
	beginDrills(e, 20*time.Second, oneOf(e.source, lifetimeShape{nodes: 4}, lifetimeShape{nodes: 3, standalone: true}))
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncEverySecond, cluster.FsyncNever)
	e.config.VoterReplacement = time.Minute // longer than a sync hangs
	diskLatencies(20*time.Millisecond, 25*time.Millisecond)(e)
	lifetimeStep(e, "DRILL", e.any("node"), "hanging-disk", "1ms")
}

// drillFlood has a network that is much faster than the disks, and small limits on the data log.
func drillFlood(e *episode) {
	beginDrills(e, 15*time.Second, oneOf(e.source, lifetimeShape{nodes: 4}, lifetimeShape{nodes: 3, standalone: true}))
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncEverySecond, cluster.FsyncNever)
	e.config.Scale = 50
	e.config.LogSegment = e.source.Between(1_000, 4_000)
	e.config.Network.Latency = e.between(20*time.Microsecond, 100*time.Microsecond)
	diskLatencies(time.Millisecond, 5*time.Millisecond)(e)
	lifetimeStep(e, "DRILL", e.any("node"), "flood", "1ms")
}

// drillSlowLinks has links that are slower than the writes.
func drillSlowLinks(e *episode) {
	beginDrills(e, 20*time.Second, lifetimeShape{nodes: 4})
	e.config.Scale = 75
	e.config.VoterReplacement = time.Hour // a full link drops raft's heartbeats
	lifetimeStep(e, "DRILL", e.any("node"), "slow-link", "1ms")
	lifetimeStep(e, "DRILL", e.any("node"), oneOf(e.source, "slow-full-sync", "slow-migration"), stepTime(e, time.Millisecond, time.Second))
}

// drillReplacements replaces all nodes by empty ones within the default replacement delay.
func drillReplacements(e *episode) {
	beginDrills(e, 10*time.Second, lifetimeShape{nodes: 3, standalone: true})
	e.config.VoterReplacement = time.Minute // the default
	for i := range e.config.Nodes {
		e.config.Nodes[i].Placement.Machine = 0
	}
	lifetimeStep(e, "DRILL", e.any("node"), "replaced-in-turn", stepTime(e, time.Millisecond, 2*time.Second))
}

// drillDistantVoters has a shard with more members than there are voters.
func drillDistantVoters(e *episode) {
	beginDrills(e, 12*time.Second, lifetimeShape{nodes: 6, standalone: true})
	lifetimeStep(e, "DRILL", e.any("node"), "distant-voters", "1ms")
}

// drillDepartures makes members step aside, or keep their roles, in the ways that need no timeout.
func drillDepartures(e *episode) {
	beginDrills(e, 14*time.Second, oneOf(e.source, lifetimeShape{nodes: 4}, lifetimeShape{nodes: 3, standalone: true}))
	e.config.ShutdownTimeout = 10
	e.config.Scale = 75
	// A primary that has stopped is a replica afterwards.
	node := e.any("node")
	for _, name := range []string{"slow-read", "oversized", "busy-member", "planned-stop", "busy-member", "planned-stop"} {
		lifetimeStep(e, "DRILL", node, name, stepTime(e, time.Millisecond, 500*time.Millisecond))
	}
	lifetimeStep(e, "DRILL", e.any("node"), "failed-disk", "1ms")
}

// drillTroubledPrimary has a primary that must keep its role, and then one that must lose it.
func drillTroubledPrimary(e *episode) {
	beginDrills(e, 25*time.Second, lifetimeShape{nodes: 3, standalone: true})
	lifetimeStep(e, "DRILL", e.any("node"), "saturation", stepTime(e, 400*time.Millisecond, 600*time.Millisecond))
	lifetimeStep(e, "DRILL", e.any("node"), "crash-loop", "1ms")
}

// drillClients has the drills of unusual clients, and then cuts a primary off in one direction.
func drillClients(e *episode) {
	beginDrills(e, 8*time.Second, oneOf(e.source, lifetimeShape{nodes: 4}, lifetimeShape{nodes: 3, standalone: true}))
	slowDisks(e)
	e.config.Clients[0].Depth = 32 // it writes faster than the disks sync
	for _, name := range []string{"libraries", "hang-up", "under-load", oneOf(e.source, "deaf-primary", "deaf-primary", "mute-primary")} {
		lifetimeStep(e, "DRILL", e.any("node"), name, "1ms")
	}
}

// drillSpare gives a cluster a spare, and a reason to use it. Few nodes vote, because a change of
// the voters would make the planner look again.
func drillSpare(e *episode) {
	beginDrills(e, 10*time.Second, lifetimeShape{nodes: 5, repairs: true})
	e.config.Placement.Voters = 3
	e.config.VoterReplacement = e.between(3*time.Second, 8*time.Second)
	if e.source.Chance(300_000) {
		lifetimeStep(e, "DRILL", "node-1", "needed-replica", stepTime(e, time.Second, 2*time.Second))
		return
	}
	for range 3 { // the first may name the spare
		lifetimeStep(e, "DRILL", e.any("node"), oneOf(e.source, "lost-member", "needed-member", "sick-member", "sick-member"), "1ms")
	}
}

// drillStaleSeed starts a new node whose seed peers lead to two clusters. It has no assertion of
// its own: a test of core holds that the node joins neither.
func drillStaleSeed(e *episode) {
	e.limitTo(4 * time.Second)
	e.config.Nodes = cluster.DefaultConfig(0, 4, 0).Nodes
	e.config.Clients = nil
	for _, seeds := range [][]int{nil, nil, {1, 5}} {
		addNode(e, cluster.NodeConfig{Empty: true, Seeds: seeds})
	}
	e.schedule(sim.FaultKill, []string{"node-7"}, 2*time.Second)
	e.at = 100 * time.Millisecond
	addSlots(e, 5, 0, slots.Count-1)
	e.meet("node-6", "node-5")
}

func drillAttrition(e *episode) {
	beginDrills(e, 80*time.Second, lifetimeShape{nodes: 5, standalone: true})
	e.config.VoterReplacement = 40 * time.Second
	e.config.Placement.Voters = 5
	for range 2 {
		lifetimeStep(e, "DRILL", e.any("node"), "attrition", stepTime(e, 15*time.Second, 25*time.Second))
	}
}

// drillSuccession replaces nodes that keep their names, and that must therefore get their votes
// long before the replacement delay has passed.
func drillSuccession(e *episode) {
	beginDrills(e, 25*time.Second, lifetimeShape{nodes: 3, standalone: true})
	e.config.VoterReplacement = time.Hour
	for i := range e.config.Nodes {
		e.config.Nodes[i].Placement.Name = 1 + i
	}
	for range 3 {
		lifetimeStep(e, "REPLACE", e.any("node"), stepTime(e, time.Millisecond, 3*time.Second))
	}
	lifetimeStep(e, "DRILL", e.any("node"), "no-majority", stepTime(e, time.Millisecond, time.Second))
}

// drillZones takes zones away, whose voters are replaced before their failure is detected.
func drillZones(e *episode) {
	beginDrills(e, time.Minute, lifetimeShape{nodes: 5, standalone: e.source.Chance(500_000)})
	e.config.Zones = 3
	for i := range e.config.Nodes {
		e.config.Nodes[i].Placement.Machine = 0
	}
	e.config.VoterReplacement = e.between(3*time.Second, 4*time.Second)
	gossip := &e.config.Gossip
	gossip.ProbeInterval, gossip.Alpha, gossip.Beta = 3*time.Second, 2, 1
	for range 2 {
		lifetimeStep(e, "DRILL", e.any("node"), "zone-returns", stepTime(e, 35*time.Second, 40*time.Second))
	}
}

// drillReshaping lowers the number of shards twice: at first without memory, and then together with
// a higher number of replicas.
func drillReshaping(e *episode) {
	beginDrills(e, 20*time.Second, lifetimeShape{nodes: 8, repairs: true})
	lifetimeStep(e, "DRILL", e.any("node"), "failed-shrink", stepTime(e, 3*time.Second, 6*time.Second))
	lifetimeStep(e, "POLICY", "2", "2", "auto")
	lifetimeStep(e, "REPAIR")
}

func drillRecovery(e *episode) {
	beginDrills(e, 10*time.Second, lifetimeShape{nodes: 5})
	slowDisks(e)
	lifetimeStep(e, "DRILL", e.any("node"), "recovery", stepTime(e, time.Second, 2*time.Second))
}

// drillRejectedWrites makes the primaries' logs reject writes whose replies wait for a quorum read,
// but not for a commit.
func drillRejectedWrites(e *episode) {
	quietCluster(e, 4)
	e.config.AppendFsync = cluster.FsyncEverySecond
	e.config.Async = true
	e.config.QuorumReads = true
	for e.at = time.Second / 2; e.at < e.options.Duration; e.at += time.Second {
		e.strike(e.any("primary"), sim.Fault{Kind: sim.FaultDiskWriteError, Amount: random.Million, For: 200 * time.Millisecond})
	}
}

func drillHandovers(e *episode) {
	quietCluster(e, 4)
	for e.at = time.Second / 2; e.at < e.options.Duration; e.at += 2 * e.config.Lease {
		handOverSlowly(e)
	}
}

// drillLateCommits holds up the commits of migrations until clients give up on the source, and try
// the target.
func drillLateCommits(e *episode) {
	quietCluster(e, 4)
	e.workload.Strings, e.workload.Counters, e.workload.Tags = 1, 1, 1
	for i := range e.config.Clients {
		e.config.Clients[i] = cluster.ClientConfig{Depth: 4, Cache: cluster.CacheEmpty, Style: cluster.StyleNaive}
	}
	for e.at = time.Second / 2; e.at < e.options.Duration; e.at += 2 * time.Second {
		number, _ := e.slot()
		lost := pointFor(marks.LostProposal, 1500*time.Millisecond)
		e.after(marks.MigrationFrozen, 0).strike("node-marked", lost)
		e.migrate(number, "other-"+number)
	}
}

func drillLostPurge(e *episode) {
	e.limitTo(16 * time.Second)
	e.config.Nodes = cluster.DefaultConfig(0, 4, 0).Nodes
	losePrivatePurge(e)
	e.workload.Pause = time.Minute // another operation would keep the client at the cut-off target
}
