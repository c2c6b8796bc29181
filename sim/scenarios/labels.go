package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// drawLabelSwitch makes some runs begin as a cluster of an earlier release, often in the middle of
// migrations. An operator lets the format level rise in the first half of the run.
func (s *builder) drawLabelSwitch() {
	source := random.Derive(s.options.Seed, "upgrade to labels")
	if s.config.Operators == 0 {
		return
	}
	if !source.Chance(s.risky(120_000)) {
		if !source.Chance(s.risky(120_000)) {
			return
		}
		s.config.HeldFormat = oneOf(source, 3, 4, 5)
	}
	single, shared := s.workload.Slots()
	used, operator := slices.Concat(single, shared), s.newOperator()
	s.config.HoldUpgrade = source.Duration(time.Millisecond, s.options.Duration/2)
	if source.Chance(500_000) {
		s.config.InheritedMigration = int(oneOf(source, used...))
	}
	if slot := oneOf(source, used...); source.Chance(500_000) {
		s.config.InheritedOpenSlot = int(slot)
		s.commandTo(source.Duration(0, s.config.HoldUpgrade), operator, ownerName(slot), "CLUSTER", "SETSLOT", fmt.Sprint(slot), "STABLE")
	}
	for node := range s.config.Nodes {
		s.command(s.config.HoldUpgrade, operator, node+1, "CONFIG", "SET", "cluster-hold-upgrade", "no")
	}
}

// reassign unassigns a slot that clients use, and offers it to every primary in turn. Only the one
// with its keys may get it, unless there are none or that node has failed.
func (e *episode) reassign() {
	number, owner := e.slot()
	e.send(owner, "CLUSTER", "DELSLOTS", number)
	e.wait(time.Second)
	first := e.source.IntN(len(e.config.Nodes))
	for i := range e.config.Nodes {
		if node := (first + i) % len(e.config.Nodes); !e.config.Nodes[node].Empty {
			e.send(fmt.Sprintf("primary-%d", node+1), "CLUSTER", "ADDSLOTS", number)
		}
	}
}

// returnSlot takes one end of a migration away at the freeze, and then begins another migration to
// it. That node still has the keys of its old copy when it learns of the new one.
func (e *episode) returnSlot() {
	number, owner := e.slot()
	source, target := "#"+e.any("primary"), "#"+e.any("primary")
	migrate := func(to string) { e.send(owner, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", to) }
	victim, again, delay := "partner-marked", target, time.Duration(0)
	if e.source.Chance(500_000) { // the source must have proposed the commit
		victim, again, delay = "node-marked", source, e.source.Duration(0, 8*e.config.Network.Latency+5*time.Millisecond)
		migrate(source)
		e.at += 200 * time.Millisecond
	}
	if kind := oneOf(e.source, sim.FaultPartition, sim.FaultKill, sim.FaultCrash); !e.switchedOff(kind) {
		fault := faultWords(sim.Fault{Kind: kind, For: e.scale(4 * time.Second)})
		e.send("after", append([]string{marks.MigrationFrozen.String(), delay.String(), victim}, fault...)...)
	}
	migrate(target)
	e.at += 100 * time.Millisecond
	if again == target {
		e.send(owner, "CLUSTER", "CANCELSLOTMIGRATIONS")
	}
	if e.source.Chance(500_000) {
		migrate(again)
		return
	}
	e.send(owner, "CLUSTER", "SETSLOT", number, "MIGRATING", again)
	e.at += e.scale(6 * time.Second)
	e.send(owner, "CLUSTER", "SETSLOT", number, "STABLE")
}

// privateSlot is a slot of node 2 with one key, which only a scenario's own commands use.
type privateSlot struct {
	s           *builder
	key, number string
}

// newPrivateSlot prepares a scenario of four nodes, all of which vote.
func (s *builder) newPrivateSlot() privateSlot {
	s.enableDataLog()
	s.config.AppendFsync, s.config.FullCoverage = cluster.FsyncAlways, false
	s.config.Operators, s.config.Settle = 1, 5*time.Minute
	s.config.Clients[0].Style = cluster.StyleRedisCLI
	s.workload.Pause = 500 * time.Millisecond
	single, shared := s.workload.Slots()
	for i := 0; ; i++ {
		key := fmt.Sprint("private-", i)
		slot := slots.Of([]byte(key))
		if int(slot)*len(s.config.Nodes)/slots.Count == min(1, len(s.config.Nodes)-1) && !slices.Contains(single, slot) && !slices.Contains(shared, slot) {
			return privateSlot{s, key, fmt.Sprint(slot)}
		}
	}
}

// ask makes a client send a command on the key.
func (p privateSlot) ask(at time.Duration, command string, rest ...string) {
	p.s.plan.Inputs = append(p.s.plan.Inputs, sim.Input{At: at, Host: "client-1", Args: append([]string{command, p.key}, rest...)})
}

// cluster makes the operator send a CLUSTER subcommand on the slot.
func (p privateSlot) cluster(at time.Duration, node int, subcommand string, rest ...string) {
	p.s.command(at, 1, node, append([]string{"CLUSTER", subcommand, p.number}, rest...)...)
}

func (p privateSlot) migrate(at time.Duration, from, to int) {
	p.s.command(at, 1, from, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", p.number, p.number, "NODE", fmt.Sprintf("#node-%d", to))
}

// slotReturns takes a slot from its owner and gives it back, with DELSLOTS and by migration. The
// owner must keep its keys while the slot is unassigned, and must not keep them if it has been down
// while the slot was elsewhere.
var slotReturns = clusterScenario("slot-returns", "a slot is unassigned, goes to another node and returns, while its owner misses some of that",
	defaults{nodes: 4, clients: 2, duration: 12 * time.Second},
	func(s *builder) {
		p := s.newPrivateSlot()
		p.cluster(time.Second, 2, "DELSLOTS")
		p.cluster(time.Second, 3, "ADDSLOTS")
		p.cluster(time.Second, 3, "DELSLOTS")
		p.cluster(time.Second, 2, "ADDSLOTS")
		p.ask(2*time.Second, "SET", "1")
		p.cluster(3*time.Second, 2, "DELSLOTS")
		p.cluster(3*time.Second, 3, "ADDSLOTS") // refused, because node 2 has the key
		p.cluster(3*time.Second, 2, "ADDSLOTS")
		p.ask(4*time.Second, "GET")
		// The source is down from about the commit until the slot is open toward it again.
		down := s.random.Duration(0, 6*s.config.Network.Latency+20*time.Millisecond)
		s.commandTo(4*time.Second, 1, "after", marks.MigrationFrozen.String(), down.String(), "node-2", "FAULT", "crash", "for=4s")
		p.migrate(5*time.Second, 2, 3)
		p.ask(6*time.Second, "DEL")
		p.cluster(8*time.Second, 3, "SETSLOT", "MIGRATING", "#node-2")
		p.cluster(10*time.Second, 3, "SETSLOT", "NODE", "#node-2")
		p.ask(11*time.Second, "GET")
	}).requiring(marks.MigrationCommitted)

// recovered runs `embernode recover` on a voter that has missed a migration. The slot's only copy
// is then an orphan, which must survive until the operator assigns the slot to its node.
var recovered = clusterScenario("recovered", "the configuration is recovered from a voter that has missed a migration",
	defaults{nodes: 4, clients: 2, duration: 20 * time.Second},
	func(s *builder) {
		p, names := s.newPrivateSlot(), s.config.NodeNames()
		p.ask(time.Second, "SET", "1")
		s.fault(sim.Fault{At: 2 * time.Second, Kind: sim.FaultPartition, Hosts: names[:1], Peers: names[1:], For: 6 * time.Second})
		p.migrate(5*time.Second, 2, 3)
		p.ask(7*time.Second, "SET", "2")
		s.command(7500*time.Millisecond, 1, 1, "RECOVER")
		if s.random.Chance(500_000) {
			s.fault(sim.Fault{At: s.random.Duration(8*time.Second, 12*time.Second), Kind: sim.FaultCrash, Hosts: s.pick(names[1:], 1, 2), For: time.Second})
		}
		p.cluster(16*time.Second, 2, "SETSLOT", "NODE", "#node-3")
		p.ask(18*time.Second, "GET")
	}).requiring(marks.MigrationCommitted)
