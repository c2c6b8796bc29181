package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// rollingRestart shuts down every node in turn, in a random order, while clients keep writing.
var rollingRestart = clusterScenario("rolling-restart", "every node is shut down and restarted in turn; no write fails or takes more than 100 ms",
	defaults{nodes: 6, clients: 4, duration: 30 * time.Second},
	func(s *builder) {
		s.replicate(2 + s.random.IntN(2))
		s.enableDataLog()
		s.config.FullCoverage, s.config.ShutdownTimeout, s.config.LongestWrite = true, 10, 100*time.Millisecond
		// The bound holds for a local network and solid-state disks.
		s.config.Network.Latency = s.random.Duration(100*time.Microsecond, time.Millisecond)
		for i := range s.config.Nodes {
			s.config.Nodes[i].DiskLatency = s.random.Duration(50*time.Microsecond, 2*time.Millisecond)
		}
		// A leader transfers its leadership only if no other node can take its vote.
		if random.Derive(s.options.Seed, "spare voters").Chance(500_000) {
			for i := range s.config.Nodes {
				s.config.Nodes[i].Placement.NonVoter = i >= 3
			}
		}
		s.workload.Pause, s.workload.Burst = 40*time.Millisecond, 1
		s.workload.Weights = [cluster.FamilyCount]int{cluster.FamilyGet: 1, cluster.FamilySet: 2, cluster.FamilyCounter: 2}
		nodes, operator := s.config.NodeNames(), s.newOperator()
		s.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		// A node needs about 2.5 s to stop, start and get back in sync.
		at := 5 * time.Second
		for i := 0; at < s.options.Duration-3*time.Second; i, at = i+1, at+4*time.Second {
			s.commandTo(at, operator, nodes[i%len(nodes)], "SHUTDOWN")
		}
	}).requiring(marks.StopHandedOver, marks.ReplicaLeaves, marks.LeadershipPassed, marks.VotePassed)

// drawHandovers makes SHUTDOWN hand over in most runs, and adds planned stops and failed disks.
func (s *builder) drawHandovers() {
	source := random.Derive(s.options.Seed, "handovers")
	if source.Chance(900_000) {
		s.config.ShutdownTimeout = source.Between(1, 3)
	}
	if !s.withOperators || !s.replicated() || s.focus == onQuiet || s.restoresLonePrimary() {
		return
	}
	draw := func(share int, pause time.Duration, one func(*episode)) {
		if !source.Chance(share) {
			return
		}
		operator, rival := s.newOperator(), s.newOperator()
		for at := source.Duration(0, s.scale(pause)); at < s.options.Duration; at += source.Exponential(s.scale(pause)) {
			one(&episode{builder: s, source: source, operator: operator, rival: rival, at: at})
		}
	}
	draw(onlyIf(s.config.MinInSync == 0, 200_000), 15*time.Second, (*episode).stopPlanned)
	draw(onlyIf(keepsLog(s.config.AppendFsync), 200_000), 20*time.Second, (*episode).failDisk)
	draw(onlyIf(s.dense(), 100_000), 8*time.Second, (*episode).handOverSlowly)
}

// stopPlanned shuts down a node that has a role to pass on. Often another member of its shard
// stops or fails meanwhile.
func (e *episode) stopPlanned() {
	number := 1 + e.source.IntN(len(e.config.Nodes))
	primary, replica := fmt.Sprintf("primary-%d", number), fmt.Sprintf("replica-%d", number)
	node := oneOf(e.source, primary, primary, replica, "leader")
	e.send(node, "SHUTDOWN")
	e.at += e.source.Exponential(10 * time.Millisecond)
	switch e.source.IntN(8) {
	case 0:
		e.commandTo(e.at, e.rival, oneOf(e.source, primary, replica), "SHUTDOWN")
	case 1:
		e.commandTo(e.at, e.rival, node, "SHUTDOWN", oneOf(e.source, "NOW", "ABORT"))
	case 2, 3:
		e.inject(oneOf(e.source, primary, replica, "leader"), oneOf(e.source, sim.FaultCrash, sim.FaultPause, sim.FaultPartition), 4*time.Second)
	}
}

// handOverSlowly makes a primary hand over while a slot begins to migrate to it. The successor gets
// the yield late, together with the slot's label, so the primary must yield again.
func (e *episode) handOverSlowly() {
	number, owner := e.slot()
	kind := oneOf(e.source, sim.FaultClog, sim.FaultPause)
	delay := sim.Fault{Kind: kind, For: e.source.Duration(e.config.Lease/4, e.config.Lease/2).Round(time.Millisecond)}
	if !e.switchedOff(kind) {
		e.send("after", append([]string{marks.HandoverYielded.String(), "0s", "replica-marked"}, faultWords(delay)...)...)
	}
	e.send("after", marks.HandoverBegun.String(), "0s", owner,
		"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", "#primary-marked")
	e.commandTo(e.at, e.rival, e.any("replica"), "CLUSTER", "FAILOVER")
}

// failDisk fills or breaks the disk of a primary, a replica, a whole shard or the raft leader,
// often for longer than the node timeout.
func (e *episode) failDisk() {
	f := sim.Fault{
		Kind: oneOf(e.source, sim.FaultDiskFull, sim.FaultDiskWriteError, sim.FaultDiskSyncError),
		For:  e.scale(e.source.Duration(time.Second, 12*time.Second)).Round(time.Millisecond),
	}
	if f.Kind != sim.FaultDiskFull {
		f.Amount = oneOf[int64](e.source, random.Million, 200_000)
	}
	if !e.switchedOff(f.Kind) {
		e.send(oneOf(e.source, e.any("primary"), e.any("primary"), e.any("replica"), e.any("shard"), "leader"), faultWords(f)...)
	}
}
