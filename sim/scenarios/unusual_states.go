package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// A command takes another path while its slot is open, its key is staged or the data log has failed.
// In a mix those states are brief, and meet the few types that the run uses. Here one of them lasts
// for most of a run, while the clients send all commands to the one slot that it affects.

func drawUnusualState(e *episode) {
	slot := beginScript(e, 2*time.Second)
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncAlways, cluster.FsyncAlways, cluster.FsyncEverySecond)
	e.config.SmallCollections = e.source.Chance(500_000)
	if e.source.Chance(500_000) {
		e.config.Scale = 50 + e.source.IntN(15)
		e.shrinkThresholds(e.source)
	}
	sendAllCommands(e)
	evenly(e.options.Seed, variantStep, keepSlotOpen, keepValuesStaged, keepLogFailed)(e, slot)
	if e.source.Chance(400_000) { // another boot or member must then have the same data
		late := e.newEpisode("restart").when(e.between(e.options.Duration/2, e.options.Duration))
		late.inject(oneOf(e.source, "owner-", "other-")+slot, oneOf(e.source, sim.FaultKill, sim.FaultCrash), 3*time.Second)
	}
}

// sendAllCommands makes most operations composed ones of any type, and the others commands on
// several keys.
func sendAllCommands(e *episode) {
	w := &e.workload
	w.Wide = true
	w.Pause = 10 * time.Millisecond
	w.Extras.Composed = 40
	w.Extras.Observers = 100_000
	w.Extras.Rearrange = 2
	for _, family := range []cluster.Family{
		cluster.FamilyMulti, cluster.FamilyRename, cluster.FamilyLarge, cluster.FamilyTransaction, cluster.FamilyWaiting,
	} {
		w.Weights[family] = 1
	}
	for i := range e.config.Clients {
		e.config.Clients[i].Depth = 32 // refused commands, which it retries, must not hold up the others
	}
}

// keepSlotOpen migrates a few keys at a time, so that commands find theirs at either end or at both.
func keepSlotOpen(e *episode, slot string) {
	source, target := "owner-"+slot, "other-"+slot
	e.config.Askers = oneOf(e.source, 0, 300_000)
	openSlot(e, slot, target)
	for e.wait(time.Second); e.at < e.options.Duration*4/5; e.wait(time.Second) {
		moveKeys(e, slot, target, 1+e.source.IntN(4), 500, "ONCE")
	}
	if e.source.Chance(300_000) {
		e.setSlot(oneOf(e.source, source, target), slot, "STABLE")
		return
	}
	moveKeys(e, slot, target, 100, 500)
	e.setSlot(target, slot, "NODE", "#"+target)
}

// keepValuesStaged copies the slot again and again in small parts, by migrations or by rewrites.
func keepValuesStaged(e *episode, slot string) {
	e.config.Scale = 45 + e.source.IntN(15)
	e.shrinkThresholds(e.source)
	e.config.RecordBytes = oneOf(e.source, 100, 400)
	e.workload.Pause *= 2 // or the copies would not catch up
	slowRewrites(e)
	rewrite := func(e *episode, slot string) { e.send("owner-"+slot, "BGREWRITEAOF") }
	for ; e.at < e.options.Duration; e.wait(time.Second) {
		oneOf(e.source, migrateAtomically, migrateAtomically, reshard, rewrite)(e, slot)
	}
}

// keepLogFailed fails the disks of all members of the slot's shard, so that none can take over.
func keepLogFailed(e *episode, slot string) {
	if e.source.Chance(500_000) { // without a replica, no command waits for a handover
		e.config.Nodes[3].Follows = 1
	}
	if e.source.Chance(300_000) {
		keepSlotOpen(e.rival().when(e.at/2), slot)
	}
	kind := oneOf(e.source, sim.FaultDiskWriteError, sim.FaultDiskSyncError)
	e.strike("shard-2", sim.Fault{Kind: kind, Amount: random.Million, For: e.between(300*time.Millisecond, time.Second)})
}
