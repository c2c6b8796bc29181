package scenarios

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// A run of the scenario trials has one episode in a quiet cluster. In a run with many faults, the
// next restart or failover usually clears whatever a bug has left stuck. These runs disturb one
// operation, and then leave the nodes alone until the checks of liveness have seen them.

const (
	// trialStart is when the replicas are in sync, and the operation begins.
	trialStart = 600 * time.Millisecond
	// shortTrial has time for a failover. mediumTrial also has time to reopen a failed log or to
	// give up a raft snapshot, and longTrial for a change of the voters.
	shortTrial, mediumTrial, longTrial = 1300 * time.Millisecond, 2900 * time.Millisecond, 4 * time.Second
)

// A trialOperation is an operation, and the marks that it may hit. One without marks draws all its
// faults itself, and any other event would spoil it.
type trialOperation struct {
	draw   func(*episode)
	length time.Duration
	marks  []marks.Mark
}

// These are the marks of the two kinds of migration.
var (
	atomicMarks   = []marks.Mark{marks.MigrationBegun, marks.MigrationFrozen, marks.MigrationFrozen, marks.MigrationRestarted}
	keyByKeyMarks = []marks.Mark{marks.KeysArrived, marks.KeysMoved, marks.KeysReturned, marks.KeysDisowned, marks.KeysInDoubt}
)

// In a trial, nodes 1, 3 and maybe 5 form one shard, and nodes 2 and 4 the other.
var trialOperations = func() []trialOperation {
	handover := []marks.Mark{marks.HandoverBegun, marks.HandoverYielded, marks.TakeoverProposed, marks.Promoted, marks.Demoted}
	takeover := []marks.Mark{marks.TakeoverProposed, marks.Promoted, marks.TailTruncated, marks.InSyncJoinProposed, marks.FullSyncBegun}
	restart := []marks.Mark{marks.DataLoaded, marks.EpochRenewed, marks.RestartYielded, marks.LongestLogChosen, marks.ReplicaRestarted}
	fullSync := []marks.Mark{
		marks.FullSyncBegun, marks.FullSyncErased, marks.FullSyncErased, marks.FullSyncLoaded, marks.InSyncJoinProposed,
	}
	oldCopy := []marks.Mark{marks.OldCopyDropped, marks.OldCopyDropped, marks.OldCopyKept, marks.FullSyncLoaded}
	dataLog := []marks.Mark{marks.DataLogFailed, marks.DataLogReopened, marks.DataRewritten, marks.FailedDiskResigned}
	voters := []marks.Mark{marks.VotersReplaced}
	members := []marks.Mark{marks.VoterForgotten, marks.BecameSolo, marks.ProposalUnknown}
	joining := []marks.Mark{marks.Invited, marks.JoinBegun, marks.JoinBegun, marks.Joined}
	moving := []marks.Mark{marks.MemberMoved, marks.MemberFound, marks.RebootFromRecord}
	return []trialOperation{
		{handOver, shortTrial, handover},
		{stopPlanned, shortTrial, handover},
		{stopLeader, shortTrial, append(handover, marks.LeadershipPassed)},
		{divergeLogs, shortTrial, takeover},
		{divergeLogs, shortTrial, takeover},
		{forceTakeover, shortTrial, nil},
		{hangSync, shortTrial, append(takeover, marks.PrimaryStandsAside)},
		{cutOffVoters, mediumTrial, append(takeover, marks.PrimaryLacksVoters)},
		{losePower, shortTrial, restart},
		{restartUnregistered, shortTrial, restart},
		{restoreAndRestart, shortTrial, nil},
		{syncFully, shortTrial, fullSync},
		{syncFully, shortTrial, fullSync},
		{syncOntoSmallDisk, mediumTrial, oldCopy},
		{syncOntoSmallDisk, mediumTrial, oldCopy},
		{fillReplicaDisk, longTrial, oldCopy},
		{saveWithoutLog, shortTrial, nil},
		{migrateHotSlot, shortTrial, atomicMarks},
		{migrateHotSlot, shortTrial, atomicMarks},
		{migrateSlowly, mediumTrial, []marks.Mark{marks.MigrationResumed, marks.MigrationFrozen}},
		{migrateWithoutReplica, shortTrial, nil},
		{reshardHotSlot, shortTrial, keyByKeyMarks},
		{reshardHotSlot, shortTrial, keyByKeyMarks},
		{losePurgeAlone, mediumTrial, nil},
		{abortLargeKey, shortTrial, nil},
		{readExpiredTogether, shortTrial, nil},
		{enableLog, shortTrial, nil},
		{loseUnsyncedRecords, mediumTrial, dataLog},
		{failDisk, mediumTrial, dataLog},
		{removeMember, shortTrial, members},
		{addMember, shortTrial, joining},
		{loseJoinHost, longTrial, []marks.Mark{marks.HostReplaced, marks.Joined}},
		{loseJoinHost, longTrial, []marks.Mark{marks.HostReplaced, marks.Joined}},
		{moveMember, shortTrial, moving},
		{isolateSpare, mediumTrial, nil},
		{changeVoters, longTrial, voters},
		{withdrawVote, mediumTrial, voters},
		{outrunVoter, mediumTrial, nil},
	}
}()

// quietCluster prepares two shards with short timeouts and a simple workload.
func quietCluster(e *episode, nodes int) {
	e.limitTo(focusedLength)
	e.speed = denseSpeed
	e.config.Nodes = cluster.DefaultConfig(0, nodes, 0).Nodes
	e.replicate(2)
	e.config.AppendFsync, e.config.DropBacklog, e.config.Operators = cluster.FsyncAlways, true, 2
	e.workload = simpleWorkload()
	compress(e.builder, unfocused)
}

func drawTrial(e *episode) {
	source := e.source
	operation := evenly(e.options.Seed, variantStep, trialOperations...)
	e.limitTo(oneOf(source, operation.length, operation.length, operation.length, operation.length, max(operation.length, mediumTrial)))
	quietCluster(e, oneOf(source, 4, 5, 5))
	e.config.HoldFaults = true
	e.config.ShutdownTimeout = 1
	if source.Chance(300_000) {
		e.config.AppendFsync = oneOf(source, cluster.FsyncEverySecond, cluster.FsyncNever)
	}
	e.config.ElectionTimeout = e.scale(time.Second)
	e.config.Placement.Voters = oneOf(source, 0, 3)
	e.config.Network.Latency = e.between(100*time.Microsecond, 2*time.Millisecond)
	for i := range e.config.Nodes {
		e.config.Nodes[i].DiskLatency = e.between(100*time.Microsecond, oneOf(source, 2*time.Millisecond, 10*time.Millisecond))
	}
	e.workload.Weights[cluster.FamilyMulti] = 1
	e.workload.Pause = e.options.Duration / 30
	if source.Chance(600_000) {
		e.shrinkThresholds(source)
		e.workload.Weights[cluster.FamilyLarge] = 1
	}
	e.at = trialStart
	operation.draw(e.when(trialStart))
	if operation.marks == nil {
		return
	}
	if narrow := e.newEpisode("narrow workload"); narrow.source.Chance(700_000) {
		narrowWorkload(narrow)
		e.workload.Pause /= 4
	}
	if upgrade := e.newEpisode("last release"); upgrade.source.Chance(150_000) {
		beginAtLastRelease(upgrade)
	}
	faults := oneOf(source, 1, 2, 2, 3, 4)
	if second := e.newEpisode("second events").when(trialStart); second.source.Chance(500_000) {
		interfere(second, operation.marks, trialStart, 1+second.source.IntN(2), e.config.AppendFsync != cluster.FsyncAlways)
		faults-- // a fault often ends the operation before a command arrives
	}
	for range faults {
		delay := source.Exponential(oneOf(source, 0, 0, time.Millisecond, 3*time.Millisecond, 10*time.Millisecond))
		mark := oneOf(source, operation.marks...)
		peer := oneOf(source, "primary-marked", "replica-marked", "replica-marked")
		if slices.Contains(atomicMarks, mark) || slices.Contains(keyByKeyMarks, mark) {
			peer = "partner-marked"
		}
		target := oneOf(source, "node-marked", "node-marked", "node-marked", peer, peer, peer, "shard-marked", "leader")
		e.after(mark, delay.Round(time.Millisecond/10)).strike(target, drawTrialFault(e))
	}
}

// drawTrialFault draws a fault that ends before any timeout, after some of them, or only with the
// run. It may stop just one protocol.
func drawTrialFault(e *episode) sim.Fault {
	_, f := drawAimedFault(e)
	switch e.source.IntN(4) {
	case 0:
		return quickRestart(oneOf(e.source, sim.FaultKill, sim.FaultCrash))
	case 1:
		f = oneOf(e.source, pointFor(marks.LostProposal, 0), pointFor(marks.HastyProposal, 0),
			lostMessages("raft", 0), lostMessages("replication", 0), lostMessages("migration", 0), lostMessages("request", 0))
	}
	if lease := e.config.Lease; !f.Kind.Instant() {
		f.For = oneOf(e.source, e.between(time.Millisecond, lease/4), e.between(lease/2, 4*lease), e.options.Duration)
	}
	return f
}
