package scenarios

import (
	"errors"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// drills has the situations that take several faults in the right order, and that any other fault
// would spoil.
var drills = clusterScenario("drills",
	"a healthy cluster meets a chain of faults, such as a hanging disk or the loss of three voters in turn",
	defaults{clients: 2},
	func(s *builder) {
		if s.options.Nodes > 0 {
			s.err = errors.New("this scenario chooses its own number of nodes")
			return
		}
		s.drawDrills()
	})

// drawsDrills reports whether a swarm run is one of the scenario drills.
func drawsDrills(o Options) bool {
	return !o.adjusted() && random.Derive(o.Seed, "drill").Chance(140_000)
}

func (s *builder) drawDrills() {
	oneOf(s.random,
		s.drillShard, s.drillShard, s.drillAttrition, s.drillSuccession, s.drillZones, s.drillReshaping, s.drillRecovery,
		s.drillRejectedWrites, s.drillHandovers, s.drillLateCommits, s.drillLostPurge, s.drillDepartures, s.drillSpare, s.drillStaleSeed,
		s.drillDepartures, s.drillSpare, s.drillSpare, s.drillClients, s.drillClients, s.drillClients,
		s.drillHangingDisks, s.drillHangingDisks, s.drillDistantVoters,
	)()
}

// beginDrills prepares a lifetime inside the main promise.
func (s *builder) beginDrills(shape lifetimeShape) {
	s.drawLifetimeCluster(shape)
	s.drawLifetimeWorkload()
	s.config.AppendFsync = cluster.FsyncAlways
	s.config.VoterReplacement = 10 * time.Second
	s.limitTo(time.Minute)
}

// limitTo sets the run's duration, unless it has one already.
func (s *builder) limitTo(length time.Duration) {
	if s.options.Duration == 0 {
		s.options.Duration = length
		s.config.Chaos = length
	}
}

func (s *builder) anyNode() string { return oneOf(s.random, s.config.NodeNames()...) }

// between draws the time of a lifetime's step.
func (s *builder) between(shortest, longest time.Duration) string {
	return s.random.Duration(shortest, longest).Round(time.Millisecond).String()
}

// drawSlowDisks draws disks whose syncs a fault can stretch to seconds.
func (s *builder) drawSlowDisks() {
	for i := range s.config.Nodes {
		s.config.Nodes[i].DiskLatency = s.random.Duration(5*time.Millisecond, 10*time.Millisecond)
	}
}

func (s *builder) drillShard() {
	s.limitTo(30 * time.Second)
	s.beginDrills(oneOf(s.random, lifetimeShape{nodes: 6}, lifetimeShape{nodes: 6}, lifetimeShape{nodes: 3, standalone: true}))
	s.config.ShutdownTimeout = 10
	s.drawSlowDisks()
	drill := func(node, name string) { s.lifetimeStep("DRILL", node, name, s.between(time.Millisecond, time.Second)) }
	names := []string{"distant-leader", "distant-leader", "below-minimum", "save", "mass-expiry", "stop-together"}
	s.random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for _, name := range names {
		drill(s.anyNode(), name)
	}
	// These come last, because a node is unready for long afterwards. A primary whose disk has hung
	// is a replica the next time.
	node := s.anyNode()
	drill(node, "hanging-disk")
	drill(node, oneOf(s.random, "hanging-disk", "stalling-replica", "stalling-replica"))
}

// drillHangingDisks makes syncs hang under the policies that do not wait for them.
func (s *builder) drillHangingDisks() {
	s.limitTo(20 * time.Second)
	s.beginDrills(oneOf(s.random, lifetimeShape{nodes: 4}, lifetimeShape{nodes: 3, standalone: true}))
	s.config.AppendFsync = oneOf(s.random, cluster.FsyncEverySecond, cluster.FsyncEverySecond, cluster.FsyncNever)
	s.config.VoterReplacement = time.Minute // longer than a sync hangs
	for i := range s.config.Nodes {
		s.config.Nodes[i].DiskLatency = s.random.Duration(20*time.Millisecond, 25*time.Millisecond)
	}
	name := "hanging-disk"
	if s.config.AppendFsync == cluster.FsyncEverySecond {
		name = oneOf(s.random, name, "hanging-shard")
	}
	s.lifetimeStep("DRILL", s.anyNode(), name, "1ms")
}

// drillDistantVoters has a shard with more members than there are voters.
func (s *builder) drillDistantVoters() {
	s.limitTo(12 * time.Second)
	s.beginDrills(lifetimeShape{nodes: 6, standalone: true})
	s.lifetimeStep("DRILL", s.anyNode(), "distant-voters", "1ms")
}

// drillDepartures makes members step aside, or keep their roles, in the ways that need no timeout.
func (s *builder) drillDepartures() {
	s.limitTo(14 * time.Second)
	s.beginDrills(oneOf(s.random, lifetimeShape{nodes: 4}, lifetimeShape{nodes: 3, standalone: true}))
	s.config.ShutdownTimeout = 10
	s.config.Scale = 75
	// A primary that has stopped is a replica afterwards.
	node := s.anyNode()
	for _, name := range []string{"slow-read", "oversized", "busy-member", "planned-stop", "busy-member", "planned-stop"} {
		s.lifetimeStep("DRILL", node, name, s.between(time.Millisecond, 500*time.Millisecond))
	}
	s.lifetimeStep("DRILL", s.anyNode(), "failed-disk", "1ms")
}

// drillClients has the drills of unusual clients, and then cuts a primary off in one direction.
func (s *builder) drillClients() {
	s.limitTo(8 * time.Second)
	s.beginDrills(oneOf(s.random, lifetimeShape{nodes: 4}, lifetimeShape{nodes: 3, standalone: true}))
	s.drawSlowDisks()
	s.config.Clients[0].Depth = 32 // it writes faster than the disks sync
	for _, name := range []string{"libraries", "hang-up", "under-load", oneOf(s.random, "deaf-primary", "deaf-primary", "mute-primary")} {
		s.lifetimeStep("DRILL", s.anyNode(), name, "1ms")
	}
}

// drillSpare gives a cluster a spare, and a reason to use it. Few nodes vote, because a change of
// the voters would make the planner look again.
func (s *builder) drillSpare() {
	s.limitTo(10 * time.Second)
	s.beginDrills(lifetimeShape{nodes: 5, repairs: true})
	s.config.Placement.Voters = 3
	s.config.VoterReplacement = s.random.Duration(3*time.Second, 8*time.Second)
	if s.random.Chance(300_000) {
		s.lifetimeStep("DRILL", "node-1", "needed-replica", s.between(time.Second, 2*time.Second))
		return
	}
	for range 3 { // the first may name the spare
		s.lifetimeStep("DRILL", s.anyNode(), oneOf(s.random, "lost-member", "sick-member", "sick-member"), "1ms")
	}
}

// drillStaleSeed starts a new node whose seed peers lead to two clusters.
func (s *builder) drillStaleSeed() {
	s.limitTo(4 * time.Second)
	s.config.Nodes = cluster.DefaultConfig(0, 4, 0).Nodes
	s.config.Clients = nil
	for _, seeds := range [][]int{nil, nil, {1, 5}} {
		s.config.Nodes = append(s.config.Nodes, cluster.NodeConfig{Empty: true, DiskLatency: time.Millisecond, Seeds: seeds})
	}
	operator := s.newOperator()
	s.addSlots(100*time.Millisecond, operator, 5, 0, slots.Count-1)
	s.meet(100*time.Millisecond, operator, 6, 5)
	s.fault(sim.Fault{Kind: sim.FaultKill, Hosts: []string{"node-7"}, For: 2 * time.Second})
}

func (s *builder) drillAttrition() {
	s.limitTo(80 * time.Second)
	s.beginDrills(lifetimeShape{nodes: 5, standalone: true})
	s.config.VoterReplacement = 40 * time.Second
	s.config.Placement.Voters = 5
	for range 2 {
		s.lifetimeStep("DRILL", s.anyNode(), "attrition", s.between(15*time.Second, 25*time.Second))
	}
}

// drillSuccession replaces nodes that keep their names, and that must therefore get their votes
// long before the replacement delay has passed.
func (s *builder) drillSuccession() {
	s.limitTo(25 * time.Second)
	s.beginDrills(lifetimeShape{nodes: 3, standalone: true})
	s.config.VoterReplacement = time.Hour
	for i := range s.config.Nodes {
		s.config.Nodes[i].Placement.Name = 1 + i
	}
	for range 3 {
		s.lifetimeStep("REPLACE", s.anyNode(), s.between(time.Millisecond, 3*time.Second))
	}
	s.lifetimeStep("DRILL", s.anyNode(), "no-majority", s.between(time.Millisecond, time.Second))
}

// drillZones takes zones away, whose voters are replaced before their failure is detected.
func (s *builder) drillZones() {
	s.beginDrills(lifetimeShape{nodes: 5, standalone: s.random.Chance(500_000)})
	s.config.Zones = 3
	for i := range s.config.Nodes {
		s.config.Nodes[i].Placement.Machine = 0
	}
	s.config.VoterReplacement = s.random.Duration(3*time.Second, 4*time.Second)
	gossip := &s.config.Gossip
	gossip.ProbeInterval, gossip.Alpha, gossip.Beta = 3*time.Second, 2, 1
	for range 2 {
		s.lifetimeStep("DRILL", s.anyNode(), "zone-returns", s.between(35*time.Second, 40*time.Second))
	}
}

// drillReshaping lowers the number of shards twice: at first without memory, and then together with
// a higher number of replicas.
func (s *builder) drillReshaping() {
	s.limitTo(20 * time.Second)
	s.beginDrills(lifetimeShape{nodes: 8, repairs: true})
	s.lifetimeStep("DRILL", s.anyNode(), "failed-shrink", s.between(3*time.Second, 6*time.Second))
	s.lifetimeStep("POLICY", "2", "2", "auto")
	s.lifetimeStep("REPAIR")
}

func (s *builder) drillRecovery() {
	s.limitTo(10 * time.Second)
	s.beginDrills(lifetimeShape{nodes: 5})
	s.drawSlowDisks()
	s.lifetimeStep("DRILL", s.anyNode(), "recovery", s.between(time.Second, 2*time.Second))
}

// beginEpisodes prepares two shards with short timeouts and a simple workload, for one kind of
// episode.
func (s *builder) beginEpisodes(nodes int) *episode {
	s.limitTo(focusedLength)
	s.speed = denseSpeed
	s.config.Nodes = cluster.DefaultConfig(0, nodes, 0).Nodes
	s.replicate(2)
	s.config.AppendFsync = cluster.FsyncAlways
	s.config.DropBacklog = true
	s.drawLifetimeWorkload()
	s.compress()
	return &episode{builder: s, source: s.random, operator: s.newOperator(), rival: s.newOperator()}
}

// drillRejectedWrites makes the primaries' logs reject writes whose replies wait for a quorum read,
// but not for a commit.
func (s *builder) drillRejectedWrites() {
	e := s.beginEpisodes(4)
	s.config.AppendFsync = cluster.FsyncEverySecond
	s.config.Async = true
	s.config.QuorumReads = true
	for e.at = time.Second / 2; e.at < s.options.Duration; e.at += time.Second {
		e.strike(e.any("primary"), sim.Fault{Kind: sim.FaultDiskWriteError, Amount: random.Million, For: 200 * time.Millisecond})
	}
}

func (s *builder) drillHandovers() {
	e := s.beginEpisodes(4)
	for e.at = time.Second / 2; e.at < s.options.Duration; e.at += 2 * s.config.Lease {
		e.handOverSlowly()
	}
}

// drillLateCommits holds up the commits of migrations until clients give up on the source, and try
// the target.
func (s *builder) drillLateCommits() {
	e := s.beginEpisodes(4)
	s.workload.Strings, s.workload.Counters, s.workload.Tags = 1, 1, 1
	for i := range s.config.Clients {
		s.config.Clients[i] = cluster.ClientConfig{Depth: 4, Cache: cluster.CacheEmpty, Style: cluster.StyleNaive}
	}
	for e.at = time.Second / 2; e.at < s.options.Duration; e.at += 2 * time.Second {
		number, owner := e.slot()
		lost := sim.Fault{Kind: sim.FaultPoint, Point: points.LostProposal.String(), Amount: random.Million, For: 1500 * time.Millisecond}
		e.strikeAfter(marks.MigrationFrozen, 0, "node-marked", lost)
		e.send(owner, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", "#other-"+number)
	}
}

func (s *builder) drillLostPurge() {
	s.limitTo(16 * time.Second)
	s.config.Nodes = cluster.DefaultConfig(0, 4, 0).Nodes
	s.drawLostPurge()
	s.workload.Pause = time.Minute // another operation would keep the client at the cut-off target
}

// strikeAfter is strike, a delay after some node has hit a mark.
func (e *episode) strikeAfter(mark marks.Mark, delay time.Duration, node string, f sim.Fault) {
	if !e.switchedOff(f.Kind) {
		e.send("after", append([]string{mark.String(), delay.String(), node}, faultWords(f)...)...)
	}
}
