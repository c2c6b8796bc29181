package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Each of these episodes leads a cluster into one hard case that independent draws hardly ever
// reach. It names nodes by their roles and waits for marks or states, so a change of timing does
// not spoil it. The seed draws the latencies, the settings, and a fault near the decisive moment.

// changePrimaryUnderClients has the drills that change the primary in the middle of a client's
// work.
func changePrimaryUnderClients(e *episode) {
	standalone := lifetimeShape{nodes: 3, standalone: true}
	shape := evenly(e.options.Seed, variantStep, standalone, standalone, standalone, lifetimeShape{nodes: 4})
	beginDrills(e, 40*time.Second, shape)
	e.config.Network.Latency = e.between(100*time.Microsecond, 2*time.Millisecond)
	diskLatencies(100*time.Microsecond, 5*time.Millisecond)(e)
	e.config.LogSegment, e.config.RecordBytes = e.source.Between(1_000, 4_000), oneOf(e.source, 0, 500)
	e.workload.Pause = 3 * time.Second
	names := []string{"moved-transactions", "revoked-user", "scan-across", "interrupted-transaction"}
	if !shape.standalone {
		names = names[2:]
	}
	e.source.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for _, name := range append([]string{"overwrites"}, names...) {
		lifetimeStep(e, "DRILL", e.any("node"), name, stepTime(e, time.Millisecond, time.Second))
	}
	if !shape.standalone {
		lifetimeStep(e, "DRILL", e.any("node"), "missed-revocation", stepTime(e, time.Millisecond, time.Second))
	}
}

// askForRefusals has the drills in which a cluster must refuse commands, and a new node.
func askForRefusals(e *episode) {
	beginDrills(e, 6*time.Second, evenly(e.options.Seed, variantStep, lifetimeShape{nodes: 4}, lifetimeShape{nodes: 3, standalone: true}))
	e.config.Network.Latency = e.between(100*time.Microsecond, 2*time.Millisecond)
	diskLatencies(100*time.Microsecond, 5*time.Millisecond)(e)
	if e.source.Chance(500_000) {
		e.config.Clients = nil // so that the drill can set requirepass
	}
	for i := range e.config.Nodes {
		e.config.Nodes[i].Placement = cluster.NodePlacement{Name: 1 + i}
	}
	for _, name := range []string{"refused-commands", "wrong-password"} {
		lifetimeStep(e, "DRILL", e.any("node"), name, stepTime(e, time.Millisecond, 2*time.Second))
	}
}

// beginScript prepares two shards with short timeouts, and returns a slot with some keys.
func beginScript(e *episode, length time.Duration) (slot string) {
	e.limitTo(length)
	quietCluster(e, 5)
	e.config.HoldFaults = true
	e.config.ElectionTimeout = e.config.Lease / 2
	e.config.Network.Latency = e.between(100*time.Microsecond, 2*time.Millisecond)
	diskLatencies(100*time.Microsecond, 3*time.Millisecond)(e)
	e.workload.Pause = 100 * time.Millisecond
	e.at = trialStart
	return hotSlot(e)
}

// askOldCopy restarts a primary without its last writes, while its replica is in a full sync. The
// primary then asks that replica for its log, whose old copy may be the longest.
func askOldCopy(e *episode) {
	beginScript(e, mediumTrial)
	const primary, replica = "primary-2", "replica-2"
	lease := e.config.Lease
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncNever)
	e.config.Backlog = 1
	e.strike(primary, pointFor(marks.SlowFullSync, e.options.Duration))
	e.strike(replica, sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultPartition), For: 4 * lease})
	// The replica cannot catch up from a data log that is off, or that has a gap.
	removed := e.after(marks.InSyncRemovalProposed, lease/4)
	removed.ask(e.anyClient(), "SET", "s{t0}missed", "1.1,")
	e.configure(primary, "appendonly", "no")
	if e.source.Chance(600_000) {
		e.when(e.at+3*lease).configure(primary, "appendonly", "yes")
	}
	e.after(marks.OldCopyKept, e.between(0, time.Millisecond)).strike("primary-marked", quickRestart(sim.FaultCrash))
	if e.source.Chance(600_000) {
		mark := oneOf(e.source, marks.OldCopyNeeded, marks.OldCopyLoaded, marks.LongestLogChosen)
		e.after(mark, e.source.Exponential(time.Millisecond)).strike(oneOf(e.source, primary, replica), drawTrialFault(e))
	}
}

// failOnlyMember makes the whole disk of a primary fail while its replicas are out of sync, so that
// it must offer its role to one of them. Another fault strikes at about that time, and the disk may
// recover then too. A slot may be migrating to or from the shard, and the cluster may still be at
// the last release's format level.
func failOnlyMember(e *episode) {
	slot := beginScript(e, longTrial)
	// Under always the failed log has lost nothing, so the primary can usually add a replica first.
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncEverySecond, cluster.FsyncNever, cluster.FsyncNever)
	if e.source.Chance(100_000) {
		e.config.AppendFsync = cluster.FsyncAlways
	}
	lease := e.config.Lease
	primary, replicas := "primary-1", []string{"node-3", "node-5"}
	if e.source.Chance(500_000) {
		primary, replicas = "primary-2", []string{"node-4"}
	}
	if upgrade := e.newEpisode("last release"); upgrade.source.Chance(300_000) {
		beginAtLastRelease(upgrade)
	}
	back := e.schedule(oneOf(e.source, sim.FaultPause, sim.FaultKill), replicas, 4*lease)
	e.at = back - lease
	outage := oneOf(e.source, e.between(4*lease, 12*lease), e.options.Duration)
	e.strike(primary, sim.Fault{Kind: sim.FaultDiskWriteError, Amount: random.Million, For: outage})
	e.send(primary, "BGREWRITEAOF") // a log fails only when it is written
	if migration := e.newEpisode("migration"); migration.source.Chance(600_000) {
		migration.at = e.at + migration.between(-lease/2, oneOf(migration.source, 0, 6*lease))
		oneOf(migration.source, migrateAtomically, reshard)(migration, slot)
	}
	second := e.when(back + e.between(3*lease, 5*lease))
	if e.source.Chance(400_000) {
		second = e.after(marks.Promoted, e.source.Exponential(2*time.Millisecond))
	}
	kind := oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultUpgrade, sim.FaultPause, sim.FaultPartition, sim.FaultPartitionOneWay)
	target := oneOf(e.source, primary, oneOf(e.source, replicas...), "leader", e.any("node"))
	second.strike(target, sim.Fault{Kind: kind, For: e.between(time.Millisecond, 3*lease)})
}
