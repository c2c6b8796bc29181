package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file has the episodes in which a node holds keys of a slot that it does not own, or that it
// has owned before. Those keys must neither be lost nor come back.

// reassign unassigns a slot that clients use, and offers it to every primary in turn. Only the one
// with its keys may get it, unless there are none or that node has failed.
func reassign(e *episode) {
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

// reassignFailedSlots reassigns the slots of a failed node, as `redis-cli --cluster fix` does. When
// the old owner returns with its outdated configuration, it must never serve them.
func reassignFailedSlots(e *episode) {
	nodes := len(e.config.Nodes)
	for e.at = time.Second; e.at < e.options.Duration; e.at += 30 * time.Second {
		owner := e.source.IntN(nodes)
		e.schedule(sim.FaultKill, []string{nodeName(owner + 1)}, e.between(20*time.Second, 25*time.Second))
		successor := nodeName(1 + (owner+1+e.source.IntN(max(nodes-1, 1)))%nodes)
		later := e.when(e.at + e.between(15*time.Second, 20*time.Second))
		for _, slot := range e.usedSlots() {
			if int(slot)*nodes/slots.Count == owner && e.source.Chance(500_000) {
				later.send(successor, "CLUSTER", "DELSLOTS", fmt.Sprint(slot))
				later.send(successor, "CLUSTER", "ADDSLOTS", fmt.Sprint(slot))
			}
		}
	}
}

// returnSlot takes one end of a migration away at the freeze, and then begins another migration to
// it. That node still has the keys of its old copy when it learns of the new one.
func returnSlot(e *episode) {
	slot, owner := e.slot()
	source, target := e.any("primary"), e.any("primary")
	victim, again, delay := "partner-marked", target, time.Duration(0)
	if e.source.Chance(500_000) { // the source must have proposed the commit
		victim, again, delay = "node-marked", source, e.between(0, 8*e.config.Network.Latency+5*time.Millisecond)
		e.migrate(slot, source)
		e.at += 200 * time.Millisecond
	}
	kind := oneOf(e.source, sim.FaultPartition, sim.FaultKill, sim.FaultCrash)
	e.after(marks.MigrationFrozen, delay).strike(victim, sim.Fault{Kind: kind, For: e.scale(4 * time.Second)})
	e.migrate(slot, target)
	e.at += 100 * time.Millisecond
	if again == target {
		e.send(owner, "CLUSTER", "CANCELSLOTMIGRATIONS")
	}
	if e.source.Chance(500_000) {
		e.migrate(slot, again)
		return
	}
	e.setSlot(owner, slot, "MIGRATING", "#"+again)
	e.at += e.scale(6 * time.Second)
	e.setSlot(owner, slot, "STABLE")
}

// keyIn returns the first key with the prefix whose slot is suitable.
func keyIn(prefix string, suitable func(slots.Slot) bool) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(prefix, i); suitable(slots.Of([]byte(key))) {
			return key
		}
	}
}

// privateKey prepares a cluster whose nodes all vote. It returns a key of node 2, in a slot that
// the workload does not use.
func privateKey(e *episode) (key, slot string) {
	e.enableDataLog()
	e.config.AppendFsync, e.config.FullCoverage, e.config.Settle = cluster.FsyncAlways, false, 5*time.Minute
	e.config.Clients[0].Style = cluster.StyleRedisCLI
	e.workload.Pause = 500 * time.Millisecond
	nodes := len(e.config.Nodes)
	key = keyIn("private-", func(slot slots.Slot) bool {
		return int(slot)*nodes/slots.Count == min(1, nodes-1) && !slices.Contains(e.usedSlots(), slot)
	})
	return key, slotOf(key)
}

// returnPrivateSlot takes a slot from its owner and gives it back, with DELSLOTS and by migration.
// The owner must keep its keys while the slot is unassigned, and must not keep them if it has been
// down while the slot was elsewhere.
func returnPrivateSlot(e *episode) {
	key, slot := privateKey(e)
	e.at = time.Second
	e.send("node-2", "CLUSTER", "DELSLOTS", slot)
	e.send("node-3", "CLUSTER", "ADDSLOTS", slot)
	e.send("node-3", "CLUSTER", "DELSLOTS", slot)
	e.send("node-2", "CLUSTER", "ADDSLOTS", slot)
	e.when(2*time.Second).ask("client-1", "SET", key, "1")
	e.at = 3 * time.Second
	e.send("node-2", "CLUSTER", "DELSLOTS", slot)
	e.send("node-3", "CLUSTER", "ADDSLOTS", slot) // refused, because node 2 has the key
	e.send("node-2", "CLUSTER", "ADDSLOTS", slot)
	e.at = 4 * time.Second
	e.ask("client-1", "GET", key)
	// The source is down from about the commit until the slot is open toward it again.
	delay := e.between(0, 6*e.config.Network.Latency+20*time.Millisecond)
	e.after(marks.MigrationFrozen, delay).strike("node-2", sim.Fault{Kind: sim.FaultCrash, For: 4 * time.Second})
	e.when(5*time.Second).migrate(slot, "node-3")
	e.when(6*time.Second).ask("client-1", "DEL", key)
	e.when(8*time.Second).setSlot("node-3", slot, "MIGRATING", "#node-2")
	e.when(10*time.Second).setSlot("node-3", slot, "NODE", "#node-2")
	e.when(11*time.Second).ask("client-1", "GET", key)
}

// recoverFromStaleVoter runs `embernode recover` on a voter that has missed a migration. The slot's
// only copy is then an orphan, which must survive until the operator assigns the slot to its node.
func recoverFromStaleVoter(e *episode) {
	key, slot := privateKey(e)
	nodes := e.config.NodeNames()
	e.when(time.Second).ask("client-1", "SET", key, "1")
	e.fault(sim.Fault{At: 2 * time.Second, Kind: sim.FaultPartition, Hosts: nodes[:1], Peers: nodes[1:], For: 6 * time.Second})
	e.when(5*time.Second).migrate(slot, "node-3")
	e.when(7*time.Second).ask("client-1", "SET", key, "2")
	e.when(7500*time.Millisecond).send("node-1", "RECOVER")
	// A restart in the old generation would be one more change that the recovery loses.
	if e.source.Chance(500_000) {
		e.when(e.between(13*time.Second, 15*time.Second)).schedule(sim.FaultCrash, e.pick(nodes[1:], 1, 2), time.Second)
	}
	e.when(16*time.Second).setSlot("node-2", slot, "NODE", "#node-3")
	e.when(18*time.Second).ask("client-1", "GET", key)
}

// losePrivatePurge makes both ends of an open slot restart with an old log. The source has its key
// again and makes the target purge it. The target then has its copy again, and is cut off while a
// client deletes the key at the source.
func losePrivatePurge(e *episode) {
	key, slot := privateKey(e)
	const source, target = "node-2", "node-3"
	e.when(time.Second).ask("client-1", "SET", key, "1")
	e.when(2*time.Second).configure(source, "appendonly", "no")
	e.when(2*time.Second).setSlot(source, slot, "MIGRATING", "#"+target)
	moveKeys(e.when(3*time.Second), slot, target, 10, 500)
	e.when(3*time.Second).configure(target, "appendonly", "no")
	e.when(4*time.Second).strike(source, quickRestart(sim.FaultKill))
	e.when(8*time.Second).strike(target, sim.Fault{Kind: sim.FaultPartition, For: 3 * time.Second})
	e.when(8100*time.Millisecond).strike(target, quickRestart(sim.FaultKill))
	e.when(9*time.Second).ask("client-1", "DEL", key)
	if e.source.Chance(500_000) {
		e.when(10*time.Second).strike(source, quickRestart(sim.FaultKill))
	}
	e.when(15*time.Second).ask("client-1", "GET", key)
}

// losePurge is losePrivatePurge for the keys of the workload. If the target keeps its log, it
// claims the keys that it has served, and the source must give its old copies up.
func losePurge(e *episode) {
	number, owner := e.slot()
	target, bothLose := "other-"+number, e.source.Chance(400_000)
	e.configure(owner, "appendonly", "no")
	e.setSlot(owner, number, "MIGRATING", "#"+target)
	moveKeys(e, number, target, 10, 500)
	if bothLose {
		e.configure(target, "appendonly", "no")
	}
	e.at += e.between(50*time.Millisecond, 300*time.Millisecond) // clients use the keys at the target
	e.inject(owner, sim.FaultKill, 20*time.Millisecond)
	if bothLose {
		e.at += e.scale(3 * time.Second)
		e.inject(target, sim.FaultPartition, 3*time.Second)
	}
	if bothLose || e.source.Chance(400_000) {
		e.inject(target, sim.FaultKill, 20*time.Millisecond)
	}
	e.at += e.scale(4 * time.Second)
	if e.source.Chance(500_000) {
		e.setSlot(owner, number, "STABLE")
		return
	}
	moveKeys(e, number, target, 10, 500)
	e.setSlot(owner, number, "NODE", "#"+target)
}

// losePurgeAlone is losePurge without replicas, which would have the writes that a source loses.
func losePurgeAlone(e *episode) {
	e.config.Nodes = cluster.DefaultConfig(0, 3, 0).Nodes
	e.workload.Pause /= 4
	hotSlot(e)
	losePurge(e)
}

// beginAtLastRelease makes a run begin at the last release's format level, and holds it there for a
// while. It draws nothing unless this release has a higher level.
func beginAtLastRelease(e *episode) {
	if topology.LowestServedFormat < topology.NewestFormat() {
		holdUpgrade(e, topology.LowestServedFormat, e.options.Duration)
	}
}

// beginAtOldFormat makes a run begin at a format level that the cluster must leave before it serves,
// in spite of cluster-hold-upgrade. Half of these runs begin at the lowest level, because a cluster
// has no slot labels at level 2.
func beginAtOldFormat(e *episode) {
	lowest := topology.Format2
	if e.config.Databases > 0 {
		lowest = topology.Format3 // the first with standalone mode
	}
	higher := lowest + 1 + topology.Format(e.source.IntN(int(topology.LowestServedFormat-lowest-1)))
	holdUpgrade(e, oneOf(e.source, lowest, higher), e.options.Duration/2)
	inheritMigrations(e)
}

// holdUpgrade makes a run begin at a format level, with cluster-hold-upgrade set on all nodes. An
// operator clears the setting by the given time.
func holdUpgrade(e *episode, level topology.Format, latest time.Duration) {
	e.config.HeldFormat = int(level)
	e.config.HoldUpgrade = e.between(time.Millisecond, max(latest, time.Millisecond))
	for _, node := range e.config.NodeNames() {
		e.when(e.config.HoldUpgrade).configure(node, "cluster-hold-upgrade", "no")
	}
}

// inheritMigrations makes most upgrades begin in the middle of a migration.
func inheritMigrations(e *episode) {
	if e.source.Chance(500_000) {
		e.config.InheritedMigration = int(oneOf(e.source, e.usedSlots()...))
	}
	if slot := oneOf(e.source, e.usedSlots()...); e.source.Chance(500_000) {
		e.config.InheritedOpenSlot = int(slot)
		e.when(e.between(0, e.config.HoldUpgrade)).setSlot(fmt.Sprint("owner-", slot), fmt.Sprint(slot), "STABLE")
	}
}
