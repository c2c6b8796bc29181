package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Many bugs need a second event while the first is unfinished: a flush while a slot is frozen, or a
// disk that fails again just after its log was reopened. A mark says that something has begun, so
// interfere draws such pairs as a mark and an event that is aimed at it.

// A secondEvent is one command or fault that changes what unfinished work may rely on.
type secondEvent struct {
	// draw gets an episode that is aimed at a mark.
	draw episodeFunc
	// possible is false if the cluster rules the event out.
	possible bool
	// likely are the marks after which it most likely matters. Half of its aims use them.
	likely []marks.Mark
}

// secondEvents returns the events that the cluster allows. Unless risky is set, they keep a run
// lossless.
func secondEvents(e *episode, risky bool) []secondEvent {
	replicas, clustered, log := e.replicated(), e.config.Databases == 0, e.keepsLog()
	var (
		moving    = []marks.Mark{marks.MigrationBegun, marks.MigrationFrozen, marks.KeysArrived, marks.KeysMoved, marks.Asked}
		switching = []marks.Mark{marks.Promoted, marks.HandoverBegun, marks.LeaseLost, marks.FullSyncBegun}
		copying   = []marks.Mark{marks.CopiedInParts, marks.FullSyncBegun, marks.FullSyncErased, marks.MigrationBegun, marks.KeysArrived}
		repairing = []marks.Mark{marks.DataLogFailed, marks.DataLogReopened, marks.DataLogReopened, marks.LogReopened, marks.DataRewritten}
		replying  = []marks.Mark{marks.StringAttached, marks.ReplyParked, marks.CommandStalled, marks.CopiedInParts, marks.KeysArrived}
	)
	command := func(words ...string) episodeFunc { return func(e *episode) { e.send(markedNode(e), words...) } }
	_, shared := e.workload.Slots()
	hot := fmt.Sprint(shared[0])
	return slices.DeleteFunc([]secondEvent{
		{aimOperations, len(e.config.Clients) > e.idleClients, replying},
		{newFlusher(), true, []marks.Mark{marks.MigrationFrozen, marks.MigrationFrozen, marks.CopiedInParts, marks.FullSyncBegun}},
		{command("CLIENT", "PAUSE", "50", "WRITE"), true, switching},
		{failMarkedDisk, log, repairing},
		{command("BGREWRITEAOF"), log, copying},
		{saveMarked, log || e.config.SavePoint > 0, slices.Concat(copying, repairing)},
		{command("SHUTDOWN"), e.config.AppendFsync != "" && e.config.MinInSync <= 0, slices.Concat(moving, copying)},
		{restartLog, log && risky, slices.Concat(repairing, copying)},
		{changeFsync, log && risky, slices.Concat(repairing, moving)},
		{failOverMarked, replicas, moving},
		{func(e *episode) { e.send("replica-marked", "CLUSTER", "REPLICATE", "#"+e.any("primary")) }, replicas && clustered, switching},
		{func(e *episode) { e.migrate(hot, oneOf(e.source, "primary-marked", "other-"+hot)) }, clustered, switching},
		{func(e *episode) { cancelMigrations(e, markedNode(e)) }, clustered, []marks.Mark{marks.MigrationBegun, marks.MigrationFrozen}},
		{command("CLUSTER", "SETSLOT", hot, "STABLE"), clustered, []marks.Mark{marks.KeysArrived, marks.KeysMoved, marks.KeysInDoubt}},
	}, func(event secondEvent) bool { return !event.possible })
}

// interfere chooses a few kinds of second event, and aims each several times. The marks are those
// of the work that the run is about, and it prefers the events that are likely to matter to them.
// Each aim begins to wait at a random time from the episode's own until last.
func interfere(e *episode, about []marks.Mark, last time.Duration, kinds int, risky bool) {
	var events []secondEvent
	for _, event := range secondEvents(e, risky) {
		related := slices.ContainsFunc(event.likely, func(mark marks.Mark) bool { return slices.Contains(about, mark) })
		events = append(events, slices.Repeat([]secondEvent{event}, 1+onlyIf(related, 2))...)
	}
	for range kinds {
		event := oneOf(e.source, events...)
		e.operator = e.config.Operators + 1 // it must not wait for the other kinds
		for range 1 + e.source.IntN(5) {
			mark := oneOf(e.source, oneOf(e.source, about, event.likely)...)
			delay := e.source.Exponential(oneOf(e.source, 0, 2*time.Millisecond, 2*time.Millisecond, 10*time.Millisecond))
			event.draw(e.when(e.between(e.at, last)).after(mark, delay.Round(time.Millisecond/10)))
		}
	}
}

// markedNode returns the node that has hit the mark, or the other end of its migration.
func markedNode(e *episode) string {
	return oneOf(e.source, "node-marked", "node-marked", "partner-marked")
}

// aimOperations makes a few of the workload's operations wait for the mark.
func aimOperations(e *episode) { e.aimedOperations = append(e.aimedOperations, e, e, e) }

// newFlusher returns an episode in which a client flushes some node. That client has no other work,
// which could wait for a frozen slot and hold the flushes up.
func newFlusher() episodeFunc {
	var client string
	return func(e *episode) {
		if client == "" {
			e.config.Clients = append(e.config.Clients, cluster.ClientConfig{Depth: 4, Cache: cluster.CacheRight})
			e.idleClients++
			client = fmt.Sprint("client-", len(e.config.Clients))
		}
		flush := []string{"flush", fmt.Sprint("s", e.source.IntN(20))}
		e.ask(client, append(flush, oneOf(e.source, nil, nil, []string{"MULTI"}, []string{"MULTI"}, []string{"ASYNC"})...)...)
	}
}

// failMarkedDisk fails a disk so briefly that the next attempt to reopen its logs succeeds.
func failMarkedDisk(e *episode) {
	kind := oneOf(e.source, sim.FaultDiskWriteError, sim.FaultDiskWriteError, sim.FaultDiskSyncError)
	e.strike(markedNode(e), sim.Fault{Kind: kind, Amount: random.Million, For: e.between(5*time.Millisecond, 200*time.Millisecond)})
}

// restartLog turns a data log off, and later on again at whichever node that was.
func restartLog(e *episode) {
	e.configure(markedNode(e), "appendonly", "no")
	e.aim = nil
	e.at = min(e.at+e.between(0, 500*time.Millisecond), e.options.Duration)
	for _, node := range e.config.NodeNames() {
		e.configure(node, "appendonly", "yes")
	}
}

func saveMarked(e *episode) { e.send(markedNode(e), oneOf(e.source, "SAVE", "BGSAVE")) }

func changeFsync(e *episode) {
	e.configure(markedNode(e), "appendfsync", oneOf(e.source, cluster.FsyncNever, cluster.FsyncAlways))
}

func failOverMarked(e *episode) {
	e.send(oneOf(e.source, "replica-marked", "replica-marked", e.any("replica")), failoverCommand(e.source)...)
}
