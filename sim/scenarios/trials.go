package scenarios

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// trials is the opposite of a run with many faults, in which the next restart or failover usually
// clears whatever a bug has left stuck. A trial disturbs one operation, and then leaves the nodes
// alone until the checks of liveness have seen them.
var trials = clusterScenario("trials", "a few faults are aimed at one operation of a healthy cluster, which must then finish its work",
	defaults{clients: 3},
	func(s *builder) {
		if s.options.Nodes > 0 {
			s.err = errors.New("this scenario chooses its own number of nodes")
			return
		}
		s.drawTrial()
	})

// drawsTrial reports whether a swarm run is one of the scenario trials.
func drawsTrial(o Options) bool {
	return !o.adjusted() && random.Derive(o.Seed, "trial").Chance(450_000)
}

const (
	// trialStart is when the replicas are in sync, and the operation begins.
	trialStart = 600 * time.Millisecond
	// shortTrial has time for a failover. mediumTrial also has time to reopen a failed log or to
	// give up a raft snapshot, and longTrial for a change of the voters.
	shortTrial, mediumTrial, longTrial = 1300 * time.Millisecond, 2900 * time.Millisecond, 4 * time.Second
)

// A trialOperation is an operation, and the marks that it may hit.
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
	dataLog := []marks.Mark{marks.DataLogFailed, marks.DataLogReopened, marks.DataRewritten, marks.FailedDiskResigned}
	voters := []marks.Mark{marks.VotersReplaced}
	members := []marks.Mark{marks.VoterForgotten, marks.BecameSolo, marks.ProposalUnknown}
	joining := []marks.Mark{marks.Invited, marks.JoinBegun, marks.JoinBegun, marks.Joined}
	moving := []marks.Mark{marks.MemberMoved, marks.MemberFound, marks.RebootFromRecord}
	return []trialOperation{
		{(*episode).handOver, shortTrial, handover},
		{(*episode).stopPlanned, shortTrial, handover},
		{(*episode).divergeLogs, shortTrial, takeover},
		{(*episode).divergeLogs, shortTrial, takeover},
		{(*episode).forceTakeover, shortTrial, nil},
		{(*episode).losePower, shortTrial, restart},
		{(*episode).restartUnregistered, shortTrial, restart},
		{(*episode).restoreAndRestart, shortTrial, nil},
		{(*episode).syncFully, shortTrial, fullSync},
		{(*episode).syncFully, shortTrial, fullSync},
		{(*episode).saveWithoutLog, shortTrial, nil},
		{(*episode).migrateHotSlot, shortTrial, atomicMarks},
		{(*episode).migrateHotSlot, shortTrial, atomicMarks},
		{(*episode).migrateWithoutReplica, shortTrial, nil},
		{(*episode).reshardHotSlot, shortTrial, keyByKeyMarks},
		{(*episode).reshardHotSlot, shortTrial, keyByKeyMarks},
		{(*episode).abortLargeKey, shortTrial, nil},
		{(*episode).readExpiredTogether, shortTrial, nil},
		{(*episode).enableLog, shortTrial, nil},
		{(*episode).loseUnsyncedRecords, mediumTrial, dataLog},
		{(*episode).failDisk, mediumTrial, dataLog},
		{(*episode).removeMember, shortTrial, members},
		{(*episode).addMember, shortTrial, joining},
		{(*episode).moveMember, shortTrial, moving},
		{(*episode).isolateSpare, mediumTrial, nil},
		{(*episode).changeVoters, longTrial, voters},
		{(*episode).outrunVoter, mediumTrial, nil},
	}
}()

func (s *builder) drawTrial() {
	source := s.random
	operation := oneOf(source, trialOperations...)
	s.limitTo(oneOf(source, operation.length, operation.length, operation.length, operation.length, max(operation.length, mediumTrial)))
	e := s.beginEpisodes(oneOf(source, 4, 5, 5))
	s.config.HoldFaults, s.config.Exercises, s.config.ShutdownTimeout = true, true, 1
	if source.Chance(300_000) {
		s.config.AppendFsync = oneOf(source, cluster.FsyncEverySecond, cluster.FsyncNever)
	}
	s.config.ElectionTimeout = s.scale(time.Second)
	s.config.Placement.Voters = oneOf(source, 0, 3)
	s.config.Network.Latency = source.Duration(100*time.Microsecond, 2*time.Millisecond)
	for i := range s.config.Nodes {
		s.config.Nodes[i].DiskLatency = source.Duration(100*time.Microsecond, oneOf(source, 2*time.Millisecond, 10*time.Millisecond))
	}
	s.workload.Weights[cluster.FamilyMulti] = 1
	s.workload.Pause = s.options.Duration / 30
	if source.Chance(600_000) {
		s.shrinkThresholds(source)
		s.workload.Weights[cluster.FamilyLarge] = 1
	}
	e.at = trialStart
	operation.draw(e)
	e.at = trialStart
	for range onlyIf(operation.marks != nil, oneOf(source, 1, 2, 2, 3, 4)) {
		delay := source.Exponential(oneOf(source, 0, 0, time.Millisecond, 3*time.Millisecond, 10*time.Millisecond))
		mark := oneOf(source, operation.marks...)
		peer := oneOf(source, "primary-marked", "replica-marked", "replica-marked")
		if slices.Contains(atomicMarks, mark) || slices.Contains(keyByKeyMarks, mark) {
			peer = "partner-marked"
		}
		target := oneOf(source, "node-marked", "node-marked", "node-marked", peer, peer, peer, "shard-marked", "leader")
		e.strikeAfter(mark, delay.Round(time.Millisecond/10), target, e.drawTrialFault())
	}
}

// drawTrialFault draws a fault that ends before any timeout, after some of them, or only with the
// run. It may stop just one protocol.
func (e *episode) drawTrialFault() sim.Fault {
	_, f := e.drawAimedFault(e.source)
	switch e.source.IntN(4) {
	case 0: // the node is back before its peers have noticed
		return sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultCrash), For: time.Millisecond}
	case 1:
		f = pointFor(oneOf(e.source, points.LostProposal.String(), points.HastyProposal.String(),
			"lost-raft", "lost-replication", "lost-migration", "lost-request"), 0)
	}
	if lease := e.config.Lease; !f.Kind.Instant() {
		length := oneOf(e.source, e.source.Duration(time.Millisecond, lease/4), e.source.Duration(lease/2, 4*lease), e.options.Duration)
		f.For = length.Round(time.Millisecond)
	}
	return f
}

// pointFor returns a fault that activates a point.
func pointFor(point string, length time.Duration) sim.Fault {
	return sim.Fault{Kind: sim.FaultPoint, Point: point, Amount: random.Million, For: length}
}

// ask gives a client an input.
func (e *episode) ask(at time.Duration, client string, args ...string) {
	e.plan.Inputs = append(e.plan.Inputs, sim.Input{At: at, Host: client, Args: args})
}

// write makes the clients write values of various sizes to a slot, a millisecond or two apart.
func (e *episode) write(tag string, count int) {
	for i, at := 0, e.at; i < count; i++ {
		value := fmt.Sprintf("%0*d", oneOf(e.source, 1, 1, 300, 2000), e.source.IntN(random.Million))
		e.ask(at, oneOf(e.source, e.config.ClientNames()...), "SET", fmt.Sprintf("s%sw%d", tag, i%6), value)
		at += e.source.Duration(0, 3*time.Millisecond)
	}
}

// hotSlot fills the slot that clients use most, and returns its number.
func (e *episode) hotSlot() string {
	e.workload.Strings, e.workload.Counters, e.workload.Tags = 1, 1, 1
	e.at -= 100 * time.Millisecond
	e.write("{t0}", 6)
	e.at += 100 * time.Millisecond
	_, shared := e.workload.Slots()
	return fmt.Sprint(shared[0])
}

// handOver makes the only replica of a shard take over. It may be lost for good halfway.
func (e *episode) handOver() {
	const successor = "node-4"
	if e.source.Chance(300_000) {
		lost := sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultPartition), For: e.options.Duration}
		e.strikeAfter(oneOf(e.source, marks.HandoverBegun, marks.HandoverYielded), 0, successor, lost)
	}
	e.send(successor, failoverCommand(e.source)...)
}

// formOneShard makes nodes 1, 3 and 5 the only shard with slots. Nodes 2 and 4 only vote.
func (e *episode) formOneShard() {
	for len(e.config.Nodes) < 5 {
		e.config.Nodes = append(e.config.Nodes, e.config.Nodes[2])
	}
	for i := range e.config.Nodes {
		e.config.Nodes[i].Number, e.config.Nodes[i].Share, e.config.Nodes[i].Follows = 0, onlyIf(i == 0, 1), onlyIf(i == 2 || i == 4, 1)
	}
}

// forceTakeover replaces a primary that is cut off, and still has its lease. The successor restarts
// before that lease has ended, and may have lost entries, so that the third member takes over.
func (e *episode) forceTakeover() {
	e.formOneShard()
	// FORCE waits for half a lease. The rest has time for two takeovers, but not for a raft
	// election.
	e.config.Lease = 400 * time.Millisecond
	e.config.Nodes[0].Placement.NonVoter = true
	e.config.Placement.Voters = 3
	restart := sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultCrash), For: time.Millisecond}
	e.config.Nodes[2].AppendFsync = cluster.FsyncOff
	if restart.Kind == sim.FaultCrash {
		e.config.Nodes[2].AppendFsync = cluster.FsyncEverySecond
	}
	e.strikeAfter(marks.Promoted, e.source.Duration(0, 10*time.Millisecond).Round(time.Millisecond), "node-marked", restart)
	e.strike("node-1", sim.Fault{Kind: sim.FaultPartition, For: 3 * e.config.Lease})
	e.send("node-3", "CLUSTER", "FAILOVER", "FORCE")
}

// divergeLogs stops a primary while only some of its replicas have its last entries. The next
// primary may reuse their numbers, and is replaced in turn.
func (e *episode) divergeLogs() {
	e.formOneShard()
	for i := range e.config.Clients {
		e.config.Clients[i] = cluster.ClientConfig{Depth: 4, Cache: cluster.CacheRight, Timeout: e.config.Lease / 2}
	}
	lease := e.config.Lease
	e.strike("node-3", sim.Fault{Kind: sim.FaultPartition, For: lease / 2})
	if e.source.Chance(500_000) { // its sync of those entries outlasts the failover
		e.config.Nodes[4].DiskLatency = 5 * time.Millisecond
		slowdown := e.source.Duration(lease, 3*lease) / e.config.Nodes[4].DiskLatency
		e.strike("node-5", sim.Fault{Kind: sim.FaultDiskSlow, Amount: int64(slowdown), For: lease})
	}
	e.at += 5 * time.Millisecond
	e.write("{t0}", 6)
	e.at += 20 * time.Millisecond
	e.strike("node-1", sim.Fault{Kind: oneOf(e.source, sim.FaultKill, sim.FaultPartition), For: e.source.Duration(2*lease, 4*lease)})
	e.at += 2 * lease
	e.write("{t0}", 6)
	e.at += lease / 2
	e.send(oneOf(e.source, "node-3", "node-5"), "CLUSTER", "FAILOVER")
}

// restoreAndRestart puts back an old copy of a replica's directory. The node then restarts without
// reaching the voters, until its boot number has passed the one that they know.
func (e *episode) restoreAndRestart() {
	const node = "node-4"
	e.config.MinInSync = 2 // the replica stays in the in-sync set meanwhile
	for _, name := range e.config.NodeNames() {
		e.commandTo(e.options.Duration, e.rival, name, "CONFIG", "SET", "min-in-sync", "1")
	}
	restart := func(times int, pause time.Duration) {
		for range times {
			e.strike(node, sim.Fault{Kind: sim.FaultKill, For: time.Millisecond})
			e.at += pause
		}
	}
	e.send(node, "COPY", "ANY")
	restart(2, 200*time.Millisecond)
	e.send(node, "RESTORE", "1ms")
	e.strike(node, sim.Fault{Kind: sim.FaultPartition, For: 250 * time.Millisecond})
	e.at += 60 * time.Millisecond
	restart(e.source.IntN(4), 60*time.Millisecond)
}

// syncFully moves a replica to the second shard, which has the slot that clients use most.
func (e *episode) syncFully() {
	slot := e.hotSlot()
	e.config.RecordBytes = oneOf(e.source, 0, 100)
	const replica = "node-3"
	if e.source.Chance(500_000) { // no role names the replica at the primary's mark
		e.strikeAfter(marks.FullSyncBegun, 0, replica, e.drawTrialFault())
	}
	e.send(replica, "CLUSTER", "REPLICATE", "#owner-"+slot)
	e.write("{t0}", 10)
}

// saveWithoutLog makes nodes without a data log save their dumps during a full sync or while
// clients write, and then shuts one down. A second operator may abort that.
func (e *episode) saveWithoutLog() {
	e.config.AppendFsync, e.config.SavePoint, e.config.ShutdownTimeout = cluster.FsyncOff, 3600, 0
	owner := "owner-" + e.hotSlot()
	e.idleClients = len(e.config.Clients) // a later write would call for another dump
	if e.source.Chance(500_000) {
		e.strike("node-2", pointFor("lost-replication", e.config.Lease/2))
		e.send("node-3", "CLUSTER", "REPLICATE", "#node-2")
		e.send("node-3", "BGSAVE")
		return
	}
	for i := range e.config.Nodes { // the writes arrive before the dump is on the disk
		e.config.Nodes[i].DiskLatency = 20 * time.Millisecond
	}
	e.send(owner, "BGSAVE")
	e.at += 5 * time.Millisecond
	e.write("{t0}", 2)
	e.at += 100 * time.Millisecond
	e.send(owner, "SHUTDOWN")
	if e.source.Chance(500_000) {
		e.commandTo(e.at+e.source.Duration(time.Millisecond, 30*time.Millisecond), e.rival, owner, "SHUTDOWN", "ABORT")
	}
}

// migrateHotSlot migrates a slot atomically. A client may flush either end meanwhile.
func (e *episode) migrateHotSlot() {
	e.migrateAtomically(e.hotSlot())
	e.at = trialStart
	e.write("{t0}", 10)
	e.focus = onAtomic
	e.drawAimedFlushes()
}

// migrateWithoutReplica migrates a slot to a shard while one of its replicas is cut off. That
// replica returns to a new primary, which has not seen the migration as such.
func (e *episode) migrateWithoutReplica() {
	for len(e.config.Nodes) < 6 {
		e.config.Nodes = append(e.config.Nodes, e.config.Nodes[len(e.config.Nodes)-2])
		e.config.Nodes[len(e.config.Nodes)-1].Number = 0
	}
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncNever)
	slot, lease := e.hotSlot(), e.config.Lease
	for _, replica := range []string{"node-5", "node-6"} {
		e.strike(replica, sim.Fault{Kind: sim.FaultPartition, For: e.source.Duration(5*lease/2, 3*lease)})
	}
	e.send("owner-"+slot, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", "#other-"+slot)
	e.send("after", marks.MigrationCommitted.String(), "20ms", "node-3", "CLUSTER", "FAILOVER")
	e.commandTo(e.at, e.rival, "after", marks.Promoted.String(), "0s", "node-4", "CLUSTER", "FAILOVER")
}

// reshardHotSlot migrates a slot key by key. A second operator may move keys at the same time.
func (e *episode) reshardHotSlot() {
	slot := e.hotSlot()
	e.config.Askers = oneOf(e.source, 0, 300_000)
	if e.source.Chance(500_000) {
		e.commandTo(e.at, e.rival, "after", marks.KeysArrived.String(), "0s",
			"owner-"+slot, "MOVEKEYS", slot, "@other-"+slot, "5", "50", "ONCE")
	}
	e.write("{t0}", 10)
	e.reshard(slot)
}

// abortLargeKey aborts a key-by-key migration at either end while its first key is partly sent.
func (e *episode) abortLargeKey() {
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
	e.ask(e.at-200*time.Millisecond, "client-1", "sized", fmt.Sprint(oneOf(e.source, 2000, 8000)), "SET", key, "1.1,")
	slot := fmt.Sprint(slots.Of([]byte(key)))
	source, target := "owner-"+slot, "other-"+slot
	for ; e.at < e.options.Duration; e.at += 250 * time.Millisecond {
		delay := e.source.Duration(0, 10*e.config.Network.Latency).Round(time.Millisecond / 10)
		e.commandTo(e.at, e.rival, "after", marks.CopiedInParts.String(), delay.String(),
			oneOf(e.source, source, target, target, target), "CLUSTER", "SETSLOT", slot, "STABLE")
		e.send(target, "CLUSTER", "SETSLOT", slot, "IMPORTING", "#"+source)
		e.send(source, "CLUSTER", "SETSLOT", slot, "MIGRATING", "#"+target)
		e.send(source, "MOVEKEYS", slot, "@"+target, "1", "500", "ONCE")
	}
}

// readExpiredTogether makes all clients read a key at once that has expired during a pause of
// writes. The primary cannot delete it, and each reply rests on what the first read has logged.
func (e *episode) readExpiredTogether() {
	owner := "owner-" + e.hotSlot()
	for round := range 4 {
		key := fmt.Sprint("s{t0}fleeting", round)
		e.ask(e.at, "client-1", "SET", key, "1.1,", "PX", "60")
		e.at += 40 * time.Millisecond
		e.send(owner, "CLIENT", "PAUSE", "80", "WRITE")
		e.at += 50 * time.Millisecond
		read := oneOf(e.source, "GET", "EXISTS", "PTTL")
		for _, client := range e.config.ClientNames() {
			e.ask(e.at, client, read, key)
		}
		e.at += 70 * time.Millisecond
	}
}

// enableLog turns a primary's data log off and on again. Clients wait for their writes to reach the
// disks before the rewrite has ended, and the node may then lose power.
func (e *episode) enableLog() {
	owner := "owner-" + e.hotSlot()
	e.strike(owner, pointFor(points.SlowRewrite.String(), 400*time.Millisecond))
	e.send(owner, "CONFIG", "SET", "appendonly", "no")
	e.write("{t0}", 3)
	e.at += 20 * time.Millisecond
	e.send(owner, "CONFIG", "SET", "appendonly", "yes")
	for range 6 {
		e.at += e.source.Duration(0, 20*time.Millisecond)
		wait := []string{"WAITAOF", "1", oneOf(e.source, "0", "1"), oneOf(e.source, "50", "500")}
		e.ask(e.at, oneOf(e.source, e.config.ClientNames()...), append([]string{"read-replicas", "{t0}replicated", "SET"}, wait...)...)
	}
	if e.source.Chance(500_000) {
		e.at += e.source.Duration(0, 200*time.Millisecond)
		e.strike(owner, sim.Fault{Kind: sim.FaultCrash, For: time.Millisecond})
	}
}

// loseUnsyncedRecords fails a sync of a primary's data log, while clients write before the failure
// and during the repair.
func (e *episode) loseUnsyncedRecords() {
	owner := "owner-" + e.hotSlot()
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncNever)
	if e.source.Chance(500_000) { // no replica can take over
		e.config.Nodes = cluster.DefaultConfig(0, 3, 0).Nodes
	}
	e.at -= 50 * time.Millisecond
	e.write("{t0}", 10)
	e.at += 50 * time.Millisecond
	e.strike(owner, pointFor(points.SlowRewrite.String(), 1500*time.Millisecond))
	e.strike(owner, sim.Fault{Kind: sim.FaultDiskSyncError, Amount: random.Million, For: 30 * time.Millisecond})
	e.send(owner, "CONFIG", "SET", "appendfsync", cluster.FsyncAlways) // it syncs at once
	e.send(owner, "CONFIG", "SET", "appendfsync", e.config.AppendFsync)
	e.send(owner, "SAVE")
	e.at += 950 * time.Millisecond // the node is about to reopen its log
	for range 5 {
		e.at += 40 * time.Millisecond
		e.write("{t0}", 3)
	}
}

// removeMember resets or forgets a node, whose proposals may be slow.
func (e *episode) removeMember() {
	if e.source.Chance(500_000) {
		e.config.Nodes = append(e.config.Nodes, cluster.NodeConfig{Share: 1, DiskLatency: time.Millisecond})
		e.idleClients = len(e.config.Clients) // the node must have no keys
	}
	node := fmt.Sprint("node-", len(e.config.Nodes))
	if e.source.Chance(600_000) {
		e.at += e.source.Exponential(5 * time.Millisecond)
		e.strike(oneOf(e.source, node, "leader"), e.drawTrialFault())
		e.at = trialStart
	}
	if e.source.Chance(600_000) {
		e.send(node, "CLUSTER", "RESET", "SOFT")
	} else {
		e.send("node-1", "CLUSTER", "FORGET", "#"+node)
	}
}

// addMember joins a new node to the cluster, and makes it a replica. The node may first claim a
// slot in which the cluster has keys.
func (e *episode) addMember() {
	e.config.Nodes = append(e.config.Nodes, cluster.NodeConfig{Empty: true, DiskLatency: time.Millisecond})
	node, member := fmt.Sprint("node-", len(e.config.Nodes)), fmt.Sprint("node-", 1+e.source.IntN(4))
	if e.source.Chance(500_000) {
		// The check "granted slots" lets a node lose a slot only to another one that has asked for
		// it.
		slot := e.hotSlot()
		e.send("owner-"+slot, "CLUSTER", "ADDSLOTS", slot)
		e.send(node, "CLUSTER", "ADDSLOTS", slot)
	}
	if e.source.Chance(500_000) {
		e.send(node, "CLUSTER", "MEET", "@"+member, fmt.Sprint(cluster.ClientPort))
	} else {
		e.send(member, "CLUSTER", "MEET", "@"+node, fmt.Sprint(cluster.ClientPort))
	}
	e.send(node, "CLUSTER", "REPLICATE", "#primary-1")
}

// moveMember restarts nodes at other addresses. Node 1 keeps its own, so that they find each other.
func (e *episode) moveMember() {
	nodes := e.pick(e.config.NodeNames()[1:], 1, 2)
	e.fault(sim.Fault{At: e.at, Kind: sim.FaultMove, Hosts: nodes, For: e.source.Duration(time.Millisecond, 2*e.config.Lease)})
}

// isolateSpare cuts off a node that neither votes nor replicates, until both sides have given up on
// each other. Only the failure detector can then bring them together again.
func (e *episode) isolateSpare() {
	spare := cluster.NodeConfig{DiskLatency: time.Millisecond, Placement: cluster.NodePlacement{NonVoter: true}}
	e.config.Nodes = append(e.config.Nodes, spare)
	e.config.Placement.Voters = 1
	gossip := &e.config.Gossip
	gossip.ProbeInterval, gossip.ProbeTimeout, gossip.Alpha, gossip.Beta = 50*time.Millisecond, 25*time.Millisecond, 2, 1
	gossip.LHAProbe, gossip.GossipToTheDead = false, 200*time.Millisecond
	e.config.HoldFaults = false
	nodes := e.config.NodeNames()
	e.strike(nodes[len(nodes)-1], sim.Fault{Kind: sim.FaultPartition, For: e.options.Duration})
	// Otherwise the streams would deliver old probes after the partition.
	e.fault(sim.Fault{At: e.options.Duration - time.Millisecond, Kind: sim.FaultReset, Hosts: nodes})
}

// changeVoters changes the number of voters, often by two at once. The leader's proposal may end
// without a known outcome.
func (e *episode) changeVoters() {
	counts := oneOf(e.source, [2]int{1, 3}, [2]int{3, 5}, [2]int{3, 1}, [2]int{5, 3})
	e.config.Placement.Voters = counts[0]
	e.send("node-1", "CLUSTER", "PLACEMENT", "VOTERS", fmt.Sprint(counts[1]))
	if e.source.Chance(500_000) {
		point := oneOf(e.source, points.LostProposal, points.HastyProposal)
		e.at += 400 * time.Millisecond
		e.strike("leader", pointFor(point.String(), 2500*time.Millisecond))
	}
}

// outrunVoter commits so many changes without a voter that it needs a snapshot. The leader's
// streams may then fail while its heartbeats arrive.
func (e *episode) outrunVoter() {
	e.config.Scale = 35
	e.shrinkThresholds(e.source)
	e.config.Placement.Voters, e.config.Network.Latency = 0, 100*time.Microsecond
	for i := range e.config.Nodes {
		e.config.Nodes[i].DiskLatency = 200 * time.Microsecond
	}
	away := 400 * time.Millisecond
	e.strike(e.any("replica"), sim.Fault{Kind: oneOf(e.source, sim.FaultPartition, sim.FaultKill), For: away})
	for i := range 20 { // each has its own operator, because the reply waits for the absent voter
		e.commandTo(e.at+time.Duration(i)*away/25, e.newOperator(), fmt.Sprint("primary-", 1+i%2), "CLUSTER", "BUMPEPOCH")
	}
	e.at += away - time.Millisecond
	f := pointFor("lost-raft-stream", e.options.Duration)
	if e.source.Chance(300_000) {
		e.at += e.source.Duration(0, 100*time.Millisecond)
		f = e.drawTrialFault()
	}
	e.strike("leader", f)
}
