package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// drawDumps lets the nodes of most runs without a data log save dumps, and restart from them.
func (s *builder) drawDumps() {
	config, source := &s.config, random.Derive(s.options.Seed, "dumps")
	if config.AppendFsync != cluster.FsyncOff || !source.Chance(800_000) {
		return
	}
	config.SavePoint = oneOf[int64](source, 1, 1, 2, 3600)
	if !s.withOperators || s.focus == onQuiet {
		return
	}
	if source := random.Derive(s.options.Seed, "old dump"); s.dense() && s.replicated() && source.Chance(600_000) {
		(&episode{builder: s, source: source, operator: s.newOperator()}).restartFromOldDump()
		return
	}
	operator, pause := s.newOperator(), s.scale(10*time.Second)
	for at := source.Duration(0, pause); at < s.options.Duration; at += source.Exponential(pause) {
		(&episode{builder: s, source: source, operator: operator, at: at}).restartFromDumps()
	}
}

// restartFromDumps makes the members of a shard save at different times, and restarts the primary
// or all of them. The replica may have been cut off, so that it is older than the primary's dump.
func (e *episode) restartFromDumps() {
	primary, replica := e.shardMembers()
	if e.source.Chance(400_000) {
		e.strike(replica, sim.Fault{Kind: sim.FaultPartition, For: e.source.Duration(2*e.config.Lease, 5*e.config.Lease) + time.Second})
		e.at += 2 * e.config.Lease
	}
	if e.source.Chance(300_000) {
		e.send("after", marks.FullSyncErased.String(), "0s", "node-marked", "BGSAVE")
		e.activateAt(primary, points.SmallPage, 10*time.Second)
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
func (e *episode) restartFromOldDump() {
	gossip := &e.config.Gossip
	gossip.ProbeInterval, gossip.ProbeTimeout, gossip.Alpha, gossip.Beta = 150*time.Millisecond, 75*time.Millisecond, 2, 1
	for i := range e.config.Nodes {
		e.config.Nodes[i].AppendFsync = "" // no member has a log
	}
	primary, replica := "primary-2", "replica-2" // the first shard more often has a second replica
	e.at = e.source.Duration(100*time.Millisecond, 300*time.Millisecond)
	e.send(primary, "BGSAVE")
	e.wait(time.Second)
	e.strike(replica, sim.Fault{Kind: oneOf(e.source, sim.FaultPause, sim.FaultPartition), For: 3 * time.Second})
	e.at += e.source.Duration(3*e.config.Lease, 5*e.config.Lease)
	e.inject(primary, sim.FaultKill, 200*time.Millisecond)
}
