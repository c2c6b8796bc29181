package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
)

// purgeLost makes both ends of an open slot restart with an old log. The source has its key again
// and makes the target purge it. The target then has its copy again, and is cut off while a client
// deletes the key at the source.
var purgeLost = clusterScenario("purge-lost", "the target of an open slot loses a purge, and the source deletes the key before it knows",
	defaults{nodes: 4, clients: 2, duration: 16 * time.Second},
	(*builder).drawLostPurge).requiring(marks.KeysDisowned)

func (s *builder) drawLostPurge() {
	p, names := s.newPrivateSlot(), s.config.NodeNames()
	source, target := names[1:2], names[2:3]
	p.ask(time.Second, "SET", "1")
	s.command(2*time.Second, 1, 2, "CONFIG", "SET", "appendonly", "no")
	p.cluster(2*time.Second, 2, "SETSLOT", "MIGRATING", "#"+target[0])
	s.command(3*time.Second, 1, 2, "MOVEKEYS", p.number, "@"+target[0], "10", "500")
	s.command(3*time.Second, 1, 3, "CONFIG", "SET", "appendonly", "no")
	s.fault(sim.Fault{At: 4 * time.Second, Kind: sim.FaultKill, Hosts: source, For: time.Millisecond})
	others := without(names, target)
	s.fault(sim.Fault{At: 8 * time.Second, Kind: sim.FaultPartition, Hosts: target, Peers: others, For: 3 * time.Second})
	s.fault(sim.Fault{At: 8100 * time.Millisecond, Kind: sim.FaultKill, Hosts: target, For: time.Millisecond})
	p.ask(9*time.Second, "DEL")
	if s.random.Chance(500_000) {
		s.fault(sim.Fault{At: 10 * time.Second, Kind: sim.FaultKill, Hosts: source, For: time.Millisecond})
	}
	p.ask(15*time.Second, "GET")
}

// losePurge is purgeLost for the keys of the workload.
func (e *episode) losePurge() {
	number, owner := e.slot()
	target := "other-" + number
	e.send(owner, "CONFIG", "SET", "appendonly", "no")
	e.send(owner, "CLUSTER", "SETSLOT", number, "MIGRATING", "#"+target)
	e.send(owner, "MOVEKEYS", number, "@"+target, "10", "500")
	e.send(target, "CONFIG", "SET", "appendonly", "no")
	e.inject(owner, sim.FaultKill, 20*time.Millisecond)
	e.at += e.scale(3 * time.Second)
	e.inject(target, sim.FaultPartition, 3*time.Second)
	e.inject(target, sim.FaultKill, 20*time.Millisecond)
	e.at += e.scale(4 * time.Second)
	e.send(owner, "CLUSTER", "SETSLOT", number, "STABLE")
}

// interruptLargeKey strikes the target of a migration when a value is being copied in parts.
func (e *episode) interruptLargeKey() {
	number, owner := e.slot()
	target := "other-" + number
	if kind := oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultPartition); !e.switchedOff(kind) {
		fault := faultWords(sim.Fault{Kind: kind, For: e.scale(2 * time.Second)})
		delay := e.source.Duration(0, 4*e.config.Network.Latency+2*time.Millisecond)
		e.send("after", append([]string{marks.CopiedInParts.String(), delay.String(), oneOf(e.source, target, target, owner)}, fault...)...)
	}
	if e.source.Chance(500_000) {
		e.send(owner, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", "#"+target)
		return
	}
	e.send(owner, "CLUSTER", "SETSLOT", number, "MIGRATING", "#"+target)
	e.send(owner, "MOVEKEYS", number, "@"+target, "10", "500")
	e.send(owner, "CLUSTER", "SETSLOT", number, "NODE", "#"+target)
}
