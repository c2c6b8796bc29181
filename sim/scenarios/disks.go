package scenarios

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
)

// disks restarts nodes repeatedly on disks that fail, some of which lose durable data. A node must
// either come back with its identity and keys, or report the damage and refuse to start. It must
// never reuse a boot number. A node whose disk was full or failing must resume configuration
// changes once the disk recovers, without a restart.
var disks = clusterScenario("disks", "nodes restart on disks with I/O errors, bit rot, lying syncs and wipes",
	defaults{nodes: 8, clients: 4, duration: 2 * time.Minute},
	func(s *builder) {
		s.makeSpares(3)
		s.drawDurability()
		s.config.FullCoverage = false // a node and its slots may be lost permanently
		s.config.LogSegment = s.random.Between(1, 8_000)
		// Slow syncs let crashes hit records that are not yet durable.
		for i := range s.config.Nodes {
			s.config.Nodes[i].DiskLatency = s.random.Duration(50*time.Microsecond, 100*time.Millisecond)
			if s.config.Nodes[i].Share > 0 { // clients wait for this disk
				s.config.Nodes[i].DiskLatency /= 50
			}
		}
		voters, err := s.config.Voters()
		s.err = err
		s.drawFaults(diskFaults, sim.FaultTargets{
			Hosts: s.config.NodeNames(),
			From:  time.Second,
			Until: s.options.Duration,
			Allow: func(f sim.Fault, _ []sim.Fault) bool { return s.allowDiskFault(f, voters) },
		})
	}).requiring(marks.RebootFromRecord, marks.LogFailed, marks.LogReopened, marks.DataLogFailed, marks.DataLogReopened)

// diskFaults crashes nodes often and includes every kind of disk fault. Most seeds enable only a
// few kinds, because a node that cannot start has nothing to lose.
var diskFaults = sim.FaultMix{
	{Kind: sim.FaultCrash, On: 1_000_000, Every: 4 * time.Second, Shortest: time.Millisecond, Longest: 5 * time.Second},
	{Kind: sim.FaultKill, On: 500_000, Every: 4 * time.Second, Shortest: time.Millisecond, Longest: time.Second},
	{Kind: sim.FaultDiskFull, On: 300_000, Every: 10 * time.Second, Shortest: time.Second, Longest: 5 * time.Second},
	{Kind: sim.FaultDiskSlow, On: 500_000, Every: 10 * time.Second, Shortest: time.Second, Longest: 5 * time.Second, Least: 2, Most: 500},
	{Kind: sim.FaultDiskReadError, On: 300_000, Every: 5 * time.Second, Shortest: time.Second, Longest: 5 * time.Second, Least: 10_000, Most: 1_000_000},
	{Kind: sim.FaultDiskWriteError, On: 300_000, Every: 5 * time.Second, Shortest: time.Second, Longest: 5 * time.Second, Least: 10_000, Most: 1_000_000},
	{Kind: sim.FaultDiskSyncError, On: 500_000, Every: 5 * time.Second, Shortest: time.Second, Longest: 5 * time.Second, Least: 10_000, Most: 600_000},
	{Kind: sim.FaultDiskLyingSync, On: 300_000, Every: 10 * time.Second, Shortest: time.Second, Longest: 10 * time.Second, Least: 10_000, Most: 1_000_000},
	{Kind: sim.FaultDiskBitRot, On: 300_000, Every: 60 * time.Second, Least: 1, Most: 2},
	{Kind: sim.FaultWipe, On: 200_000, Every: 30 * time.Second, Shortest: time.Millisecond, Longest: 5 * time.Second},
}

// allowDiskFault keeps faults within Ember's fault model. Any disk may fail temporarily, but at
// most one node loses durable data. A voter's syncs never lie, because raft cannot tolerate a
// silently forgotten vote or entry when the quorum depends on it.
func (s *builder) allowDiskFault(f sim.Fault, voters []string) bool {
	switch f.Kind {
	case sim.FaultDiskLyingSync, sim.FaultDiskBitRot, sim.FaultWipe:
		nodes := s.config.NodeNames()
		victim := nodes[s.options.Seed%uint64(len(nodes))]
		return f.Hosts[0] == victim && (f.Kind != sim.FaultDiskLyingSync || !slices.Contains(voters, victim))
	}
	return true
}
