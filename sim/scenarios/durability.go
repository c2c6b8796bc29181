package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// The scenarios in this file check that the keys that survive a crash are those that the fsync
// policy promises, whenever and wherever the crash happens.

// crashEverywhere tests crashes exhaustively. After each write and each sync, it simulates a power
// loss on copies of the node's disk and tries to recover from them.
var crashEverywhere = clusterScenario("crash-everywhere", "recovery from a power loss is tested after every write and every sync",
	defaults{nodes: 2, clients: 2, duration: 3 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.Rehearse = true
		s.config.RewriteMinSize, s.config.RewritePercentage = s.random.Between(100, 2_000), s.random.Between(1, 50)
		s.config.LogSegment, s.config.RecordBytes = s.random.Between(100, 2_000), 50+s.random.IntN(500)
		s.workload = cluster.DrawWorkload(random.Derive(s.options.Seed, "workload"))
		s.workload.Weights[cluster.FamilyLarge] = 0 // one large record costs as much as hundreds
		// Slow the nodes down, so that client commands interleave with the pages of a log rewrite.
		slow := s.random.Duration(100*time.Microsecond, 5*time.Millisecond)
		s.fault(sim.Fault{At: 0, Kind: sim.FaultSlow, Hosts: s.config.NodeNames(), Amount: int64(slow)})
		s.fault(sim.Fault{At: s.options.Duration / 2, Kind: sim.FaultCrash, Hosts: []string{"node-1"}, For: 100 * time.Millisecond})
	}).requiring(marks.DataLoaded)

// powerLoss repeatedly cuts the power to all nodes at once.
var powerLoss = clusterScenario("power-loss", "all nodes repeatedly lose power at once, and must recover their keys",
	defaults{nodes: 4, clients: 5, duration: 20 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		for i := range s.config.Nodes { // Slow syncs ensure that there is always unsynced data.
			s.config.Nodes[i].DiskLatency = s.random.Duration(time.Millisecond, 100*time.Millisecond)
		}
		nodes := s.config.NodeNames()
		s.repeat(2*time.Second, func(at time.Duration) {
			s.fault(sim.Fault{At: at, Kind: sim.FaultCrash, Hosts: nodes, For: s.random.Duration(time.Millisecond, 2*time.Second)})
		})
	}).requiring(marks.DataLoaded)

// restartStorm stops nodes so often that many are stopped again while they are loading their keys.
var restartStorm = clusterScenario("restart-storm", "nodes are killed and lose power constantly, even while they load their keys",
	defaults{nodes: 5, clients: 4, duration: 40 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.FullCoverage = false
		nodes := s.config.NodeNames()
		s.repeat(500*time.Millisecond, func(at time.Duration) {
			hosts := s.pick(nodes, 1, 2)
			for range 1 + s.random.IntN(5) {
				kind := sim.FaultCrash
				if s.random.Chance(300_000) {
					kind = sim.FaultKill
				}
				length := s.random.Duration(time.Microsecond, 20*time.Millisecond)
				s.fault(sim.Fault{At: at, Kind: kind, Hosts: hosts, For: length})
				at += length + s.random.Exponential(5*time.Millisecond)
			}
		})
	}).requiring(marks.DataLoaded)

// rewriteCrash rewrites the data logs continually while nodes lose power, some of them on slow or
// full disks.
var rewriteCrash = clusterScenario("rewrite-crash", "data logs are rewritten constantly while nodes lose power",
	defaults{nodes: 4, clients: 5, duration: time.Minute},
	func(s *builder) {
		s.enableDataLog()
		s.config.RewriteMinSize, s.config.RewritePercentage = s.random.Between(300, 20_000), s.random.Between(1, 50)
		s.config.LogSegment, s.config.RecordBytes = s.random.Between(200, 10_000), 50+s.random.IntN(3_000)
		s.workload = cluster.DrawWorkload(random.Derive(s.options.Seed, "workload"))
		s.workload.Crowd, s.workload.Weights[cluster.FamilyCrowd] = 200+s.random.IntN(1500), 100
		s.drawFaults(rewriteFaults, sim.FaultTargets{Hosts: s.config.NodeNames(), From: time.Second, Until: s.options.Duration})
	}).requiring(marks.DataLoaded, marks.DataRewritten)

var rewriteFaults = sim.FaultMix{
	{Kind: sim.FaultCrash, On: 1_000_000, Every: 2 * time.Second, Shortest: time.Millisecond, Longest: time.Second},
	{Kind: sim.FaultKill, On: 500_000, Every: 4 * time.Second, Shortest: time.Millisecond, Longest: time.Second},
	// Slow the nodes down, so that client commands interleave with the pages of a rewrite.
	{Kind: sim.FaultSlow, On: 800_000, Every: 4 * time.Second, Shortest: time.Second, Longest: 10 * time.Second, Least: 100_000, Most: int64(5 * time.Millisecond)},
	{Kind: sim.FaultDiskFull, On: 300_000, Every: 10 * time.Second, Shortest: time.Second, Longest: 5 * time.Second},
	{Kind: sim.FaultDiskSlow, On: 500_000, Every: 10 * time.Second, Shortest: time.Second, Longest: 5 * time.Second, Least: 2, Most: 50},
	{Kind: sim.FaultDiskWriteError, On: 300_000, Every: 5 * time.Second, Shortest: time.Second, Longest: 5 * time.Second, Least: 10_000, Most: 1_000_000},
	{Kind: sim.FaultDiskSyncError, On: 300_000, Every: 5 * time.Second, Shortest: time.Second, Longest: 5 * time.Second, Least: 10_000, Most: 600_000},
}

// smallDisks overwrites the same keys without a pause, on disks of a few times their size, while
// nodes restart.
var smallDisks = clusterScenario("small-disks", "steady overwrites on disks of a few times the data, with restarts and slow syncs",
	defaults{nodes: 2, clients: 4, duration: 6 * time.Second},
	func(s *builder) {
		shards := len(s.config.Nodes)
		if s.random.Chance(500_000) {
			s.replicate(2)
			shards = max(shards/2, 1)
		}
		s.enableDataLog()
		s.workload = cluster.Workload{Strings: 300 + s.random.IntN(300), Counters: 1, Tags: 3, Pause: 4 * time.Millisecond}
		w := &s.workload.Weights
		w[cluster.FamilySet], w[cluster.FamilyGet], w[cluster.FamilyRename] = 100, 5, 2
		for i := range s.config.Clients {
			s.config.Clients[i].Depth = 8
		}
		s.config.RewriteMinSize, s.config.RewritePercentage = s.random.Between(500, 5_000), 100
		s.config.RecordBytes = 50 + s.random.IntN(200)
		// Most disks are barely large enough, so that the free space paces the rewrites.
		const keyBytes, otherBytes = 32, 1500
		data := int64(s.workload.Strings*keyBytes/shards + otherBytes)
		s.config.DiskSize = s.random.Between(3*data, 7*data/2) * oneOf[int64](s.random, 1, 1, 4)
		s.config.LogSegment = s.config.DiskSize / 64
		s.drawFaults(smallDiskFaults, sim.FaultTargets{Hosts: s.config.NodeNames(), From: time.Second, Until: s.options.Duration})
	}).requiring(marks.DataRewritten, marks.RewriteResumed)

var smallDiskFaults = sim.FaultMix{
	{Kind: sim.FaultCrash, On: 300_000, Every: 3 * time.Second, Shortest: time.Millisecond, Longest: 200 * time.Millisecond},
	{Kind: sim.FaultKill, On: 600_000, Every: 2 * time.Second, Shortest: time.Millisecond, Longest: 200 * time.Millisecond},
	{Kind: sim.FaultDiskSlow, On: 400_000, Every: 3 * time.Second, Shortest: time.Second, Longest: 2 * time.Second, Least: 2, Most: 100},
}

// crashable returns the nodes that may go down. In half of the runs all nodes keep a data log, so
// any may. In the others, the last spares nodes own no slots and only they may.
func (s *builder) crashable(spares int) []string {
	if random.Derive(s.options.Seed, "mortals").Chance(500_000) {
		s.enableDataLog()
		return s.config.NodeNames()
	}
	s.makeSpares(spares)
	return s.config.Spares()
}

// enableDataLog gives all nodes a data log, with a random fsync policy.
func (s *builder) enableDataLog() {
	source := random.Derive(s.options.Seed, "durability")
	policies := []string{cluster.FsyncAlways, cluster.FsyncAlways, cluster.FsyncEverySecond, cluster.FsyncNever}
	s.config.AppendFsync = policies[source.IntN(len(policies))]
	s.config.LogSegment = source.Between(1_000, 30_000)
	s.drawRewriting(source)
	for i := range s.config.Nodes { // Slow syncs let crashes hit records that are not yet durable.
		s.config.Nodes[i].DiskLatency = source.Duration(50*time.Microsecond, 10*time.Millisecond)
	}
}
