package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file has the episodes in which slots change their owners.

func slotOf(key string) string { return fmt.Sprint(slots.Of([]byte(key))) }

// primaryOf returns the operator's name for the primary of a node's shard.
func primaryOf(e *episode, node int) string {
	if e.replicated() {
		return fmt.Sprint("primary-", node)
	}
	return nodeName(node)
}

// initialMembers returns the numbers of the nodes that begin in the cluster.
func initialMembers(e *episode) (numbers []int) {
	for i, node := range e.config.Nodes {
		if !node.Empty {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// migrateRange sends CLUSTER MIGRATESLOTS for a range of slots to the owner of one of them.
func migrateRange(e *episode, owned, first, last slots.Slot, target int) {
	e.send(fmt.Sprint("owner-", owned),
		"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", fmt.Sprint(first), fmt.Sprint(last), "NODE", "#"+primaryOf(e, target))
}

// migrations makes every operator run atomic migrations, with the given mean pause between them.
func migrations(pause time.Duration) episodeFunc {
	return byEach(every(pause, func(e *episode) {
		slot := oneOf(e.source, e.usedSlots()...)
		first, last := slot, slot
		if e.source.Chance(300_000) { // include neighbouring slots, which may have another owner
			first, last = slot-min(slot, slots.Slot(e.source.IntN(100))), min(slot+slots.Slot(e.source.IntN(100)), slots.Count-1)
		}
		migrateRange(e, slot, first, last, oneOf(e.source, initialMembers(e)...))
		if e.source.Chance(100_000) {
			e.when(e.at+e.source.Exponential(pause)).send(fmt.Sprint("owner-", slot), "CLUSTER", "CANCELSLOTMIGRATIONS")
		}
	}))
}

// reshards makes every operator run key-by-key migrations, with the given mean pause between them.
// A random target often owns the slot already, so a share of them goes to the next shard instead.
func reshards(pause time.Duration, toNextShard int) episodeFunc {
	return func(e *episode) {
		single, shared := e.workload.Slots()
		// With few slots, a migration starts while the previous one is still finishing.
		pause := pause
		if e.source.Chance(300_000) {
			single, shared, pause = single[:1], shared[:1], pause/2
		}
		holders := slices.DeleteFunc(initialMembers(e), func(number int) bool {
			node := &e.config.Nodes[number-1]
			return node.Share == 0 && (e.config.AppendFsync == "" || node.Follows > 0)
		})
		byEach(every(pause, func(e *episode) {
			slot, targets := oneOf(e.source, single...), holders
			switch e.source.IntN(3) {
			case 0:
				slot = oneOf(e.source, shared...)
			case 1: // a slot without keys may go to a node that crashes
				if slot = slots.Slot(e.source.IntN(slots.Count)); !slices.Contains(e.usedSlots(), slot) {
					targets = initialMembers(e)
				}
			}
			target := primaryOf(e, oneOf(e.source, targets...))
			if toNextShard > 0 && e.source.Chance(toNextShard) {
				target = fmt.Sprint("other-", slot)
			}
			reshardCarelessly(e, fmt.Sprint(slot), target)
		}))(e)
	}
}

// openSlot begins a key-by-key migration, as `redis-cli --cluster reshard` does.
func openSlot(e *episode, slot, target string) {
	e.setSlot(target, slot, "IMPORTING", "#owner-"+slot)
	e.setSlot("owner-"+slot, slot, "MIGRATING", "#"+target)
}

// moveKeys migrates a slot's keys in batches, with a timeout in milliseconds. The option ONCE stops
// after the first batch.
func moveKeys(e *episode, slot, target string, batch, timeout int, options ...string) {
	e.send("owner-"+slot, append([]string{"MOVEKEYS", slot, "@" + target, fmt.Sprint(batch), fmt.Sprint(timeout)}, options...)...)
}

// reshardCarelessly migrates a slot key by key, with random pauses and omitted steps.
func reshardCarelessly(e *episode, slot, target string) {
	owner := "owner-" + slot
	openSlot(e, slot, target)
	e.at += e.source.Exponential(e.scale(time.Second))
	for e.source.Chance(700_000) { // migrate all keys or only some
		batch, timeout := 1+e.source.IntN(20), 1+e.source.IntN(1000)
		if e.source.Chance(300_000) {
			moveKeys(e, slot, target, batch, timeout, "ONCE")
		} else {
			moveKeys(e, slot, target, batch, timeout)
		}
		e.at += e.source.Exponential(e.scale(100 * time.Millisecond))
	}
	// Unassign the slot in mid-migration. Only a node that has its keys may claim it again.
	if e.source.Chance(100_000) && !e.removesNodes {
		e.send(owner, "CLUSTER", "DELSLOTS", slot)
		for _, node := range initialMembers(e) {
			e.send(nodeName(node), "CLUSTER", "ADDSLOTS", slot)
		}
	}
	if e.source.Chance(700_000) {
		e.setSlot(target, slot, "NODE", "#"+target)
		for _, node := range initialMembers(e) {
			if primary := primaryOf(e, node); primary != target && e.config.Nodes[node-1].Follows == 0 {
				e.setSlot(primary, slot, "NODE", "#"+target)
			}
		}
	}
	if e.source.Chance(900_000) {
		e.setSlot(target, slot, "STABLE")
		e.setSlot(owner, slot, "STABLE")
	}
}

// reshard migrates a slot key by key to the next shard, or gives that up halfway, while a second
// operator or a fault interferes.
func reshard(e *episode, slot string) {
	source, target := "owner-"+slot, "other-"+slot
	openSlot(e, slot, target)
	move := func(keys int, options ...string) {
		e.wait(300 * time.Millisecond)
		moveKeys(e, slot, target, keys, oneOf(e.source, 5, 50, 500), options...)
	}
	if e.source.Chance(100_000) {
		abortWhileAssigned(e.rival(), slot)
		move(100)
		e.setSlot(source, slot, "NODE", "#"+target)
		return
	}
	for range e.source.IntN(4) {
		move(1+e.source.IntN(3), "ONCE")
	}
	if e.source.Chance(300_000) {
		e.wait(300 * time.Millisecond)
		// The target restarts once it has returned its keys.
		if kind := oneOf(e.source, sim.FaultKill, sim.FaultCrash); e.source.Chance(400_000) {
			e.after(marks.KeysArrived, 0).strike("partner-marked", quickRestart(kind))
		}
		delayCommit(e, target)
		e.setSlot(oneOf(e.source, source, target, target), slot, "STABLE")
		return
	}
	if e.source.Chance(300_000) { // it does not wait for the reply to MIGRATE
		delay := e.between(0, 40*time.Millisecond).Round(time.Millisecond)
		e.rival().after(marks.KeysArrived, delay).setSlot(source, slot, "NODE", "#"+target)
	}
	move(1 + e.source.IntN(30))
	delayCommit(e, source)
	e.setSlot(oneOf(e.source, source, target), slot, "NODE", "#"+target)
}

// abortWhileAssigned makes the source's proposal to give a slot away get lost, and the target
// abort the import while that outcome is unknown. The source may restart and forget its proposal.
func abortWhileAssigned(e *episode, slot string) {
	e.after(marks.KeysMoved, 0).strike("node-marked", pointFor(marks.LostProposal, 80*time.Millisecond))
	delay := e.between(20*time.Millisecond, 100*time.Millisecond).Round(time.Millisecond)
	e.after(marks.KeysArrived, delay).setSlot("node-marked", slot, "STABLE")
	if e.source.Chance(500_000) {
		e.after(marks.ProposalUnknown, 0).strike("node-marked", quickRestart(sim.FaultKill))
	}
}

// delayCommit sometimes holds up a node's next proposal for longer than the node waits for it.
func delayCommit(e *episode, node string) {
	if e.source.Chance(80_000) {
		e.inject(oneOf(e.source, node, "leader"), sim.FaultClog, 4*time.Second)
	}
}

// cancelMigrations cancels a node's atomic migrations, with Valkey's command or with Redis's.
func cancelMigrations(e *episode, node string) {
	e.send(node, oneOf(e.source, []string{"CLUSTER", "CANCELSLOTMIGRATIONS"}, []string{"CLUSTER", "MIGRATION", "CANCEL", "ALL"})...)
}

// migrateAtomically asks either end for an atomic migration of a slot, and sometimes cancels that.
func migrateAtomically(e *episode, slot string) {
	if e.source.Chance(100_000) {
		// The stream reaches a boot of the target that the configuration does not have yet.
		e.strike("other-"+slot, pointFor(marks.LostProposal, e.scale(time.Second)))
		e.after(marks.MigrationBegun, 0).strike("partner-marked", quickRestart(sim.FaultKill))
	}
	if e.source.Chance(250_000) {
		e.send("other-"+slot, "CLUSTER", "MIGRATION", "IMPORT", slot, slot)
	} else {
		e.migrate(slot, "other-"+slot)
	}
	if e.source.Chance(200_000) {
		e.wait(100 * time.Millisecond)
		cancelMigrations(e, oneOf(e.source, "owner-", "owner-", "other-")+slot)
	}
	e.wait(time.Second)
}

// migrateHotSlots migrates up to three slots with the most keys without a pause, each by an
// operator of its own. The given share of the migrations is key by key.
func migrateHotSlots(keyByKey int) episodeFunc {
	return func(e *episode) {
		single, shared := e.workload.Slots()
		hot := slices.Concat(shared[:min(len(shared), 2)], single[:1])
		for _, slot := range hot[:1+e.source.IntN(len(hot))] {
			e := e.by(e.config.Operators + 1)
			pause := oneOf(e.source, 300*time.Millisecond, time.Second, 2*time.Second)
			for e.wait(time.Second); e.at < e.options.Duration; e.wait(pause) {
				if e.source.Chance(keyByKey) {
					reshard(e, fmt.Sprint(slot))
				} else {
					migrateAtomically(e, fmt.Sprint(slot))
				}
			}
		}
	}
}

// drainNode migrates all slots of a node to the others in batches, as when decommissioning it.
func drainNode(e *episode) {
	nodes, pieces := len(e.config.Nodes), 16
	drained, share := e.source.IntN(nodes), slots.Count/nodes
	for piece := range pieces {
		first, last := slots.Slot(drained*share+piece*share/pieces), slots.Slot(drained*share+(piece+1)*share/pieces-1)
		e.at = time.Second + time.Duration(piece)*500*time.Millisecond
		migrateRange(e, first, first, last, 1+(drained+1+piece%max(nodes-1, 1))%nodes)
	}
}

// askTargetsEarly makes clients send some commands to a migration's target before it owns the slot.
func askTargetsEarly(e *episode) { e.config.Heirs = 100_000 }

// loseReply cuts the target of the next MIGRATE off as the keys arrive. The source cannot tell
// whether they have, and the operator sends them again.
func loseReply(e *episode) {
	cut := sim.Fault{Kind: sim.FaultPartitionOneWay, For: e.between(20*time.Millisecond, 600*time.Millisecond)}
	e.after(marks.KeysArrived, 0).strike("node-marked", cut)
}

// useSiblingKeys makes scripts use undeclared keys, which may be at the other end of a migration.
func useSiblingKeys(e *episode) { e.config.SiblingKeys = 300_000 }

// failOverInMigration replaces the primary at either end of the next migration that reaches some
// phase, with CLUSTER FAILOVER or by killing it.
func failOverInMigration(e *episode) {
	e = e.after(oneOf(e.source, marks.MigrationBegun, marks.MigrationFrozen, marks.KeysArrived, marks.KeysMoved), 0)
	if e.source.Chance(500_000) {
		failOverMarked(e)
		return
	}
	e.inject(markedNode(e), sim.FaultKill, 4*time.Second)
}

// migrateSlowly throttles a migration, so that a fault interrupts it with only some keys staged.
// Clients change and delete such keys before the next attempt compares them.
func migrateSlowly(e *episode) {
	slot := slotOf("{t0}")
	owner, target := "owner-"+slot, "other-"+slot
	const keys = 12
	key := func(i int) string { return fmt.Sprint("s{t0}staged", i) }
	for i := range keys {
		e.ask(e.anyClient(), "SET", key(i), fmt.Sprint(e.source.IntN(random.Million)))
	}
	e.at += 30 * time.Millisecond
	e.strike(owner, pointFor(marks.SmallPage, e.scale(6*time.Second)))
	e.configure(owner, "cluster-slot-migration-max-bandwidth", fmt.Sprint(int(e.speed)*(200+e.source.IntN(800))))
	e.migrate(slot, target)
	e.at += e.scale(e.between(100*time.Millisecond, time.Second))
	if e.source.Chance(150_000) {
		cancelMigrations(e, owner)
	} else {
		e.inject(oneOf(e.source, owner, target, target), oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultPartition), time.Second)
	}
	e.wait(200 * time.Millisecond)
	for i := range keys * 2 / 3 {
		e.ask(e.anyClient(), oneOf(e.source, []string{"DEL", key(i)}, []string{"APPEND", key(i), "v"})...)
	}
	e.wait(5 * time.Second)
	e.configure(owner, "cluster-slot-migration-max-bandwidth", "0")
}

// missConfigurations takes a node away while a slot moves several times and shards fail over. The
// node then sees only the outcome, and its shard may need it at once.
func missConfigurations(e *episode) {
	node := 1 + e.source.IntN(len(e.config.Nodes))
	kind := oneOf(e.source, sim.FaultPartition, sim.FaultPartition, sim.FaultKill, sim.FaultCrash, sim.FaultPause)
	e.inject(nodeName(node), kind, 12*time.Second)
	home := fmt.Sprintf("primary-%d", node)
	number, _ := e.slot()
	for move := range 2 + e.source.IntN(3) {
		e.wait(3 * time.Second)
		target := []string{home, "other-" + number}[move%2]
		e.migrate(number, target)
		if e.replicated() && e.source.Chance(200_000) {
			failOver(e)
		}
	}
	if e.source.Chance(500_000) {
		e.wait(5 * time.Second)
		e.inject(home, sim.FaultKill, 4*time.Second)
	}
}

// migrateHotSlot migrates a slot atomically.
func migrateHotSlot(e *episode) {
	migrateAtomically(e, hotSlot(e))
	e.at = trialStart
	write(e, "{t0}", 10)
}

// migrateWithoutReplica migrates a slot to a shard while one of its replicas is cut off. That
// replica returns to a new primary, which has not seen the migration as such.
func migrateWithoutReplica(e *episode) {
	for len(e.config.Nodes) < 6 {
		e.config.Nodes = append(e.config.Nodes, e.config.Nodes[len(e.config.Nodes)-2])
		e.config.Nodes[len(e.config.Nodes)-1].Number = 0
	}
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncNever)
	slot, lease := hotSlot(e), e.config.Lease
	for _, replica := range []string{"node-5", "node-6"} {
		e.strike(replica, sim.Fault{Kind: sim.FaultPartition, For: e.between(5*lease/2, 3*lease)})
	}
	e.migrate(slot, "other-"+slot)
	e.after(marks.MigrationCommitted, 20*time.Millisecond).send("node-3", "CLUSTER", "FAILOVER")
	e.rival().after(marks.Promoted, 0).send("node-4", "CLUSTER", "FAILOVER")
}

// reshardHotSlot migrates a slot key by key. A second operator may move keys at the same time.
func reshardHotSlot(e *episode) {
	slot := hotSlot(e)
	e.config.Askers = oneOf(e.source, 0, 300_000)
	if e.source.Chance(500_000) {
		moveKeys(e.rival().after(marks.KeysArrived, 0), slot, "other-"+slot, 5, 50, "ONCE")
	}
	write(e, "{t0}", 10)
	reshard(e, slot)
}

// abortLargeKey aborts a key-by-key migration at either end while its first key is partly sent.
func abortLargeKey(e *episode) {
	e.config.Scale = 35 + e.source.IntN(10)
	e.shrinkThresholds(e.source)
	e.idleClients = len(e.config.Clients) // the slot must have no other key
	// If raft's majority has slow disks, the key arrives before a proposal commits.
	if e.source.Chance(600_000) {
		e.config.Nodes = cluster.DefaultConfig(0, 5, 0).Nodes
		e.config.Placement.Voters = 5
		for i := 2; i < len(e.config.Nodes); i++ {
			e.config.Nodes[i].Share, e.config.Nodes[i].DiskLatency = 0, 20*time.Millisecond
		}
	}
	const key = "s{t0}large"
	e.when(e.at-200*time.Millisecond).ask("client-1", "sized", fmt.Sprint(oneOf(e.source, 2000, 8000)), "SET", key, "1.1,")
	slot := slotOf(key)
	source, target := "owner-"+slot, "other-"+slot
	for ; e.at < e.options.Duration; e.at += 250 * time.Millisecond {
		delay := e.between(0, 10*e.config.Network.Latency).Round(time.Millisecond / 10)
		e.rival().after(marks.CopiedInParts, delay).setSlot(oneOf(e.source, source, target, target, target), slot, "STABLE")
		openSlot(e, slot, target)
		moveKeys(e, slot, target, 1, 500, "ONCE")
	}
}

// exportKey sends a key to a server outside the cluster, and commands on that key wait meanwhile.
// Only a key that no client uses may leave, because the history would lack its deletion.
func exportKey(e *episode) {
	key, timeout := oneOf(e.source, "s0", "n0", "{t0}:list", "s{t0}0"), fmt.Sprint(5+e.source.IntN(100))
	server, options := oneOf(e.source, "accepting", "accepting", "refusing", "silent"), []string{}
	switch {
	case server != "accepting":
	case e.source.Chance(300_000):
		options = append(options, "COPY")
	default:
		key = "{t0}exported"
		e.send("owner-"+slotOf(key), "SET", key, "v")
	}
	slot := slotOf(key)
	e.send("owner-"+slot, append([]string{"MIGRATE", server, "6379", key, "0", timeout}, options...)...)
	if e.config.Databases == 0 && e.source.Chance(200_000) { // the slot leaves before the server has answered
		e.rival().when(e.at+10*time.Millisecond).migrate(slot, "other-"+slot)
	}
}
