package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// An episode is a few commands and faults that belong together, and that independent draws would
// almost never combine.

// drawEpisodes gives each kind of episode to some of the runs, with an operator of its own.
func (s *builder) drawEpisodes() {
	if s.replicated() {
		s.drawMinimum()
	}
	if source := random.Derive(s.options.Seed, "wipe"); s.removesNodes() && source.Chance(s.risky(400_000)) {
		(&episode{builder: s, source: source, operator: s.newOperator()}).wipe()
	}
	restores := keepsLog(s.config.AppendFsync) && s.config.MinInSync == 0
	for _, kind := range []struct {
		name  string
		share int // of the runs, in parts per million
		pause time.Duration
		// replicated is set if the episode needs replicas.
		replicated bool
		draw       func(e *episode)
	}{
		{"failover", 600_000, 8 * time.Second, true, (*episode).failOver},
		{"replicate", 300_000, 15 * time.Second, true, (*episode).replicate},
		{"removal", onlyIf(s.removesNodes(), random.Million), 30 * time.Second, true, (*episode).remove},
		{"takeover", s.risky(120_000), 20 * time.Second, true, (*episode).takeOver},
		{"restore", onlyIf(restores, s.risky(300_000)), 20 * time.Second, false, (*episode).restore},
		{"setting", 500_000, 4 * time.Second, false, (*episode).changeSetting},
		{"shutdown", onlyIf(s.config.MinInSync == 0, 200_000), 15 * time.Second, false, (*episode).shutDown},
		{"power loss", 250_000, 20 * time.Second, false, (*episode).losePower},
		{"absence", 250_000, 20 * time.Second, false, (*episode).missConfigurations},
		{"failed log", onlyIf(keepsLog(s.config.AppendFsync), 200_000), 15 * time.Second, false, (*episode).interruptRewrite},
		{"return", 300_000, 8 * time.Second, false, (*episode).returnSlot},
		{"reassignment", onlyIf(!s.removesNodes(), s.risky(200_000)), 10 * time.Second, false, (*episode).reassign},
		{"slow migration", 250_000, 15 * time.Second, false, (*episode).migrateSlowly},
		{"gap", onlyIf(keepsLog(s.config.AppendFsync), s.risky(150_000)), 8 * time.Second, false, (*episode).openGap},
		{"any restore", onlyIf(restores && s.dense(), s.risky(110_000)), 7 * time.Second, true, (*episode).restoreAny},
		{"lost replica", onlyIf(s.dense(), 60_000), 15 * time.Second, true, (*episode).loseReplica},
		{"slow rejoin", onlyIf(keepsLog(s.config.AppendFsync) && s.dense(), 100_000), 10 * time.Second, true, (*episode).rejoinSlowly},
		{"restarts", onlyIf(keepsLog(s.config.AppendFsync), 100_000), 15 * time.Second, true, (*episode).restartUnregistered},
		{"round trip", 120_000, 5 * time.Second, true, (*episode).leaveAndReturn},
		{"lost purge", onlyIf(keepsLog(s.config.AppendFsync) && !s.replicated(), 200_000), 15 * time.Second, false, (*episode).losePurge},
		{"large key", onlyIf(s.config.Scale > 0, 500_000), 4 * time.Second, false, (*episode).interruptLargeKey},
	} {
		source := random.Derive(s.options.Seed, "episodes/"+kind.name)
		if !source.Chance(s.focus.episodeShare(kind.name, kind.share)) || kind.replicated && !s.replicated() {
			continue
		}
		operator, pause := s.newOperator(), s.scale(kind.pause)
		for at := source.Duration(0, pause); at < s.options.Duration; at += source.Exponential(pause) {
			kind.draw(&episode{builder: s, source: source, operator: operator, at: at})
		}
	}
}

// onlyIf returns share if the condition holds, and otherwise 0.
func onlyIf(condition bool, share int) int {
	if condition {
		return share
	}
	return 0
}

// removesNodes reports whether operators remove initial members in this run. They then send no
// MEET or ADDSLOTS, which would begin a second cluster if it reached a removed node.
func (s *builder) removesNodes() bool {
	return s.withOperators && s.replicated() && s.drawsRemovals()
}

func (s *builder) drawsRemovals() bool {
	return random.Derive(s.options.Seed, "removals").Chance(200_000 + onlyIf(s.focus == onRestarts, 200_000))
}

// drawMinimum makes an operator change min-in-sync in some runs. It sets it to 1 at the heal,
// because a shard with too few members would never serve again.
func (s *builder) drawMinimum() {
	source := random.Derive(s.options.Seed, "minimum")
	if !source.Chance(250_000) {
		return
	}
	e := episode{builder: s, source: source, operator: s.newOperator()}
	s.config.MinInSync = oneOf[int64](source, 0, 2, 2)
	for e.wait(20 * time.Second); e.at < s.options.Duration; e.wait(20 * time.Second) {
		e.send(e.any("node"), "CONFIG", "SET", "min-in-sync", oneOf(source, "1", "2", "2", "3"))
	}
	for _, node := range s.config.NodeNames() {
		s.commandTo(s.options.Duration, e.operator, node, "CONFIG", "SET", "min-in-sync", "1")
	}
}

// episode draws one episode.
type episode struct {
	*builder
	source   *random.Stream
	operator int
	// rival is a second operator, or 0.
	rival int
	// at is the time of the next command or fault.
	at time.Duration
}

// wait lets up to the given time pass, which is scaled.
func (e *episode) wait(most time.Duration) { e.at += e.source.Duration(0, e.scale(most)) }

func (e *episode) send(node string, words ...string) { e.commandTo(e.at, e.operator, node, words...) }

// inject makes a fault of up to the given length, which is scaled, strike a node or a shard.
func (e *episode) inject(target string, kind sim.FaultKind, most time.Duration) {
	if !e.switchedOff(kind) {
		length := e.scale(e.source.Duration(most/4, most)).Round(time.Millisecond)
		f := sim.Fault{Kind: kind, For: length}
		if kind == sim.FaultSlow {
			f.Amount = int64(time.Millisecond)
		}
		e.send(target, faultWords(f)...)
	}
}

// any returns the name of a random node's role, such as "replica-3".
func (e *episode) any(role string) string {
	return fmt.Sprintf("%s-%d", role, 1+e.source.IntN(len(e.config.Nodes)))
}

// slot returns a slot that clients use, and a name for its owner.
func (e *episode) slot() (number, owner string) {
	single, shared := e.workload.Slots()
	slot := oneOf(e.source, slices.Concat(single, shared, shared)...)
	return fmt.Sprint(slot), ownerName(slot)
}

func (e *episode) failOver() { e.send(e.any("replica"), failoverCommand(e.source)...) }

// replicate attaches a node to another primary. A node with slots refuses.
func (e *episode) replicate() { e.send(e.any("node"), "CLUSTER", "REPLICATE", "#"+e.any("primary")) }

// remove takes a node out of the cluster, often a replica while its primary is down. A node that
// owns slots refuses.
func (e *episode) remove() {
	node := 1 + e.source.IntN(len(e.config.Nodes))
	name := fmt.Sprintf("%s-%d", oneOf(e.source, "replica", "replica", "node"), node)
	if e.source.Chance(400_000) {
		e.inject(fmt.Sprintf("primary-%d", node), oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultPartition), 30*time.Second)
		e.wait(20 * time.Second)
	}
	if e.source.Chance(500_000) {
		e.send(name, "CLUSTER", "RESET", "SOFT")
	} else {
		e.send(e.any("node"), "CLUSTER", "FORGET", "#"+name)
	}
}

// takeOver forces a failover, often to a replica that has missed writes, or makes a restarted
// primary stop waiting for its replica.
func (e *episode) takeOver() {
	node := 1 + e.source.IntN(len(e.config.Nodes))
	primary, replica := fmt.Sprintf("primary-%d", node), fmt.Sprintf("replica-%d", node)
	successor := fmt.Sprintf("successor-%d", node)
	switch e.source.IntN(3) {
	case 0:
		e.inject(replica, sim.FaultPartition, 4*time.Second)
		e.wait(4 * time.Second)
		e.inject(primary, oneOf(e.source, sim.FaultCrash, sim.FaultPartition), 10*time.Second)
	case 1:
		e.inject(replica, sim.FaultCrash, 15*time.Second)
		e.inject(primary, sim.FaultCrash, time.Second)
		successor = primary
	}
	e.wait(3 * time.Second)
	e.send(successor, "CLUSTER", "FAILOVER", "TAKEOVER")
}

// restore puts an older copy of a node's directory back.
func (e *episode) restore() {
	if e.source.Chance(500_000) {
		e.send("observer", "BACKUP")
	} else { // the node detects such a copy only by its boot number
		e.send("observer", "COPY")
		for range 2 {
			e.wait(2 * time.Second)
			e.inject("observer", sim.FaultKill, 500*time.Millisecond)
			e.at += e.scale(time.Second)
		}
	}
	e.wait(10 * time.Second)
	e.send("observer", "RESTORE", e.scale(e.source.Duration(100*time.Millisecond, 3*time.Second)).Round(time.Millisecond).String())
}

// wipe restarts a node on an empty disk, and makes the cluster forget its old identity. It happens
// at most once in a run, so that a majority of the voters remains.
func (e *episode) wipe() {
	e.at = e.source.Duration(0, e.options.Duration*3/4)
	number := 2 + e.source.IntN(len(e.config.Nodes)-1)
	node := fmt.Sprintf("node-%d", number)
	e.inject(node, sim.FaultWipe, 4*time.Second)
	if e.source.Chance(400_000) { // it was the founder, and stays a member, so it must fence itself
		e.config.Nodes[number-1].Init = true
		return
	}
	e.wait(15 * time.Second)
	e.send("node-1", "CLUSTER", "FORGET", "#"+node)
}

// changeSetting changes a setting of one node until it restarts, or makes it rewrite its log.
func (e *episode) changeSetting() {
	choices := [][]string{
		{"read-consistency", "quorum", "lease"},
		{"cluster-slot-migration-max-bandwidth", "0", "20000"},
	}
	if e.replicated() {
		choices = append(choices,
			[]string{"min-replicas-to-write", "0", "0", "1"}, []string{"repl-backlog-size", "1", "1kb", "16mb"},
			[]string{"replica-priority", "0", "1", "100", "200"}, []string{"cluster-migration-barrier", "0", "1"})
		if e.config.Async {
			choices = append(choices, []string{"replication-ack", "in-sync", "async"})
		}
	}
	if keepsLog(e.config.AppendFsync) {
		policies := []string{"appendfsync", cluster.FsyncAlways, cluster.FsyncEverySecond, cluster.FsyncNever}
		choices = append(choices, policies, policies, []string{"appendonly", "yes", "yes", "no"})
	}
	if e.source.Chance(200_000) {
		e.send(e.any("node"), "BGREWRITEAOF")
		return
	}
	choice := oneOf(e.source, choices...)
	node := e.any("node")
	if e.replicated() && e.source.Chance(400_000) { // while writes wait for a replica
		number := strings.TrimPrefix(node, "node")
		e.inject("replica"+number, sim.FaultPause, 800*time.Millisecond)
		e.wait(300 * time.Millisecond)
		node = "primary" + number
	}
	e.send(node, "CONFIG", "SET", choice[0], oneOf(e.source, choice[1:]...))
}

// shutDown stops a node cleanly. It must then lose nothing, even if its machine is switched off.
func (e *episode) shutDown() {
	node := e.any("node")
	e.send(node, "SHUTDOWN")
	if e.source.Chance(600_000) {
		e.wait(500 * time.Millisecond)
		e.inject(node, sim.FaultCrash, 3*time.Second)
	}
}

// losePower cuts the power of a whole shard. Its members often return at different times.
func (e *episode) losePower() {
	node := 1 + e.source.IntN(len(e.config.Nodes))
	if e.source.Chance(500_000) { // one of them has a shorter log
		e.inject(fmt.Sprintf("replica-%d", node), sim.FaultPartition, 2*time.Second)
		e.wait(2 * time.Second)
	}
	e.inject(fmt.Sprintf("shard-%d", node), sim.FaultCrash, 2*time.Second)
	if e.source.Chance(600_000) {
		e.inject(fmt.Sprintf("%s-%d", oneOf(e.source, "primary", "replica"), node), sim.FaultCrash, 12*time.Second)
	}
}

// missConfigurations takes a node away while a slot moves several times and shards fail over. The
// node then sees only the outcome, and its shard may need it at once.
func (e *episode) missConfigurations() {
	node := 1 + e.source.IntN(len(e.config.Nodes))
	kind := oneOf(e.source, sim.FaultPartition, sim.FaultPartition, sim.FaultKill, sim.FaultCrash, sim.FaultPause)
	e.inject(fmt.Sprintf("node-%d", node), kind, 12*time.Second)
	home := fmt.Sprintf("primary-%d", node)
	number, owner := e.slot()
	for move := range 2 + e.source.IntN(3) {
		e.wait(3 * time.Second)
		target := []string{home, "other-" + number}[move%2]
		e.send(owner, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", "#"+target)
		if e.replicated() && e.source.Chance(200_000) {
			e.failOver()
		}
	}
	if e.source.Chance(500_000) {
		e.wait(5 * time.Second)
		e.inject(home, sim.FaultKill, 4*time.Second)
	}
}

// interruptRewrite leaves a gap in a data log, and stops the node, fails its disk or starts a
// full sync before the rewrite has closed that gap.
func (e *episode) interruptRewrite() {
	node := e.any("node")
	e.inject(node, sim.FaultSlow, 10*time.Second)
	if !e.switchedOff(sim.FaultPoint) && e.source.Chance(600_000) {
		e.send(node, faultWords(sim.Fault{Kind: sim.FaultPoint, Point: points.SlowRewrite.String(), Amount: random.Million, For: e.scale(5 * time.Second)})...)
	}
	if e.source.Chance(600_000) {
		e.send(node, "CONFIG", "SET", "appendonly", "no")
		e.wait(2 * time.Second)
		e.send(node, "CONFIG", "SET", "appendonly", "yes")
	} else {
		e.send(node, "BGREWRITEAOF")
	}
	e.at += e.source.Exponential(15 * time.Millisecond)
	if e.replicated() && e.source.Chance(500_000) {
		e.send(node, "CLUSTER", "REPLICATE", "#"+e.any("primary"))
		return
	}
	e.inject(node, oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultDiskFull), time.Second)
}

// migrateSlowly throttles a migration, so that clients write and faults strike while it copies.
func (e *episode) migrateSlowly() {
	number, owner := e.slot()
	target := "other-" + number
	e.send(owner, "CONFIG", "SET", "cluster-slot-migration-max-bandwidth", fmt.Sprint(int(e.speed)*(100+e.source.IntN(1000))))
	e.send(owner, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", "#"+target)
	e.wait(time.Second)
	switch e.source.IntN(5) {
	case 0:
		e.send(owner, "CLUSTER", "CANCELSLOTMIGRATIONS")
	default:
		e.inject(oneOf(e.source, owner, target), oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultPartition), 2*time.Second)
	}
	e.wait(5 * time.Second)
	e.send(owner, "CONFIG", "SET", "cluster-slot-migration-max-bandwidth", "0")
}
