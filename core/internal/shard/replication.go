package shard

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/replication/shardhost"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file binds the store to the replication machine (package replication). A shard that never
// had a second member uses none of it.
//
//	primary   commands ─► data log ─► one entry per step ─► replicas ack ─► committed: reply
//	replica   committed entry ─► Host.Apply ─► data log

// replicationHost adapts Store to replication.Node.
type replicationHost struct {
	*Links
	store *Store
}

// Propose implements replication.Node.
func (h replicationHost) Propose(change topology.Command, done func(topology.Result, error)) error {
	h.store.dirty.WakeNow = true
	return h.store.cluster.ProposeOwn(change, done)
}

// updateReplication passes the current configuration to the replication machine, and handles a
// change of role. The machine starts only once the configuration has this boot, because an older
// one may wrongly show the node as the shard's only member.
func (s *Store) updateReplication() {
	s.placement = s.readPlacement()
	if s.held && (s.script.termDeferred || s.endsTerm()) {
		s.script.termDeferred = true // Release calls again
		if !s.placement.primary {
			s.host.Abandon(true)
			s.Acks.abandon()
		}
		s.updateRole()
		return
	}
	if s.script.onReplica && s.placement.primary {
		panic("core: a replica becomes a primary during a script")
	}
	redundant := s.Status.Replica() && (s.cluster.Resetting() || (s.machine != nil && s.machine.Status().Redundant))
	if redundant && !s.placement.replicated {
		// As its own primary, the node first applies the rest of its log.
		defer s.Discards.dropData()
	}
	s.entries.discardForeign()
	if (!s.placement.replicated && s.machine == nil) || s.Status.Loading || !s.cluster.BootRegistered() {
		s.updateRole()
		return
	}
	alone := s.machine == nil // if so, parked replies wait only for the local disk
	begins := alone || s.machineID != s.cluster.ID()
	if begins {
		s.startReplication()
	}
	s.replicate()
	s.applySettings()
	takeovers := s.machine.Status().Takeovers
	s.machine.Follow(s.at.Now, s.cluster.State())
	if s.machine.Status().BootReused {
		s.stopForNewBoot()
	}
	s.logTakeover(takeovers)
	if begins && s.log.IsOpen() {
		s.entries.rewrite() // with the unapplied entries, whose old records may be released
	} else {
		s.entries.recordApplied()
	}
	if term := s.machine.PrimaryTerm(); term != s.primaryTerm {
		if !alone {
			s.host.Abandon(true) // the node cannot learn whether its uncommitted writes survive
			s.Acks.abandon()
		}
		s.primaryTerm = term
		s.log.Replicate(term > 0)
	}
	if alone && s.primaryTerm == 0 { // it was a primary without a term until now
		s.Acks.abandon()
	}
	s.Commits.advance()
	if needsAcks := s.Commits.needsAcks(); needsAcks || !s.held { // see Commits.advance
		s.log.SetNeedsAcks(needsAcks)
	}
	s.recordBoot()
	s.updateRole()
	s.dirty.Replies = true
	s.dirty.WakeNow = true
}

// applySettings passes the settings to the machine.
func (s *Store) applySettings() {
	if s.machine == nil {
		return
	}
	delay, automatic := s.settings.Takeover()
	s.machine.Configure(replication.Settings{
		Always:            s.syncsAlways(),
		Backlog:           s.BacklogSize(),
		Minimum:           s.minimum(),
		Required:          int(s.settings.MinReplicas) + 1,
		Async:             s.settings.ReplicationAck != settings.AckInSync,
		LagTimeout:        s.settings.ReplicaLagTimeout,
		LongestLogTimeout: s.settings.LongestLogTimeout,
		TakeoverDelay:     delay,
		Passive:           !automatic || s.options.Standby,
	})
}

// minimum returns the value of replication.Settings.Minimum.
func (s *Store) minimum() int {
	if s.settings.AdaptsMinInSync() && s.options.Replication.Minimum <= 1 {
		return replication.AutoMinimum
	}
	return max(int(s.settings.MinInSync), s.options.Replication.Minimum, 1)
}

// startReplication creates the replication machine at the position where the data log ended.
func (s *Store) startReplication() {
	options := s.options.Replication
	options.Scale = s.at.Scale
	own := s.ownShard()
	listed, _ := own.InSyncReplica(s.cluster.ID())
	s.integrity.activate(listed.Boot)
	s.link.onActive()
	start := replication.Start{
		Now: s.at.Now, Self: s.cluster.ID(), Boot: s.cluster.Boot(),
		Since: s.integrity.since, Void: s.integrity.contents == contentsIncomplete,
		Healths: s.cluster, MayDiscard: s.Discards.allowsFullSync, Report: s.report, Dumped: s.Dumps.loadedIn(own.ID),
	}
	if s.machine == nil { // an earlier machine of this boot may have answered beacons
		start.Uptime = s.at.Now - s.startedAt
	}
	start.HasOldCopy = s.oldCopy.loadable
	start.Call = s.Duties.Call
	start.Echoes = s.Duties.Echoes
	start.SyncLog = s.Acks.syncLog
	start.AwaitsBootRecord = s.awaitsBootRecord
	if s.options.ReadLog != nil {
		start.ReadLog = s.Reader.open
	}
	s.entries.restore(&start)
	machine, err := replication.New(replicationHost{&s.Links, s}, options, start)
	if err != nil {
		panic("core: validated replication options were rejected: " + err.Error())
	}
	machine.Points = s.points
	machine.Marks = s.marks
	machine.DeferApply(s.script.onReplica)
	s.machineID = s.cluster.ID()
	s.machine = machine
	s.replicaMigration = replicaMigration{}
	s.Duties.Attach(machine)
	s.Commits.attach(machine)
}

// replicate turns the step's writes into a replication entry.
func (s *Store) replicate() {
	if !s.log.Replicates() || s.held {
		return
	}
	switch pieces, count, owned := s.log.UnsentPieces(); {
	case owned:
		s.log.Sent(s.machine.AppendOwned(s.at.Now, pieces, count).Number)
	case count > 0:
		s.log.Sent(s.machine.Append(s.at.Now, pieces[0], count).Number)
	}
}

// Receive handles a message of another member of the shard. reliable is set if it came on a stream.
// The error is a *wire.Error.
func (s *Store) Receive(envelope *wire.Envelope, reliable bool) error {
	if shardhost.IsHearing(envelope.Payload, reliable) {
		return s.Duties.ReceiveHearing(envelope)
	}
	if !reliable {
		busy, err := s.Duties.ReceiveBusy(envelope)
		if busy {
			s.Lease.lostAt = s.at.Now // a busy member is no sign of a partition
		}
		return err
	}
	own := s.ownShard()
	if s.machine == nil || s.script.termDeferred || !slices.Contains(own.Members, envelope.Sender) {
		return nil // the sender or this node's machine has another configuration
	}
	if len(envelope.Payload) == 1 && envelope.Payload[0] == handoverRequest {
		// The replica sees from the configuration whether the handover happened.
		_ = s.machine.HandOver(envelope.Sender)
		return nil
	}
	delivered, err := s.Links.deliver(envelope, own.Primary)
	if !delivered {
		return err
	}
	if envelope.Sender == own.Primary {
		s.Reads.onPrimaryMessage(envelope.Stamp, !isWhole(envelope))
	} else {
		s.Commits.LastStored = envelope.Sender
	}
	if s.Status.QuorumReads && len(s.replies.Waiting()) > 0 {
		s.dirty.Replies = true
		s.dirty.Cluster = true
	}
	s.Commits.advance()
	s.updateRole()
	return err
}

// BeginStep runs at the start of each step of a replicated node, because the lease may have
// expired since the last one, or that step may have left something to handle.
func (s *Store) BeginStep() {
	s.Duties.WatchClock(s.at.Now, s.at.Wall)
	s.Links.dropStalledMessage()
	s.Commits.advance()
	s.updateRole()
	if s.Lease.timesOut() {
		s.marks.Hit(marks.LeaseLapsed)
		s.host.Abandon(false)
		s.role = s.role.after(waitedTooLong)
		s.updateStatus()
	}
}

// advanceReplication runs the replication machine at the end of a step, so that it sends all of the
// step's writes.
func (s *Store) advanceReplication(serving, migrating bool) {
	s.dirty.WakeNow = false
	if !s.cluster.BootDurable() {
		return
	}
	fitness := s.Failovers.fitness()
	s.machine.Observe(replication.Observation{
		Fitness:       fitness,
		Sync:          s.syncLag(),
		AcksSuspended: !s.canAck(),
		Congested:     s.fullSyncAwaitsDisk(s.machine.Incomplete()) || s.Congested(),
		DelaysCommits: s.snapshotBehind,
		Withholds:     s.Log().HasUnsent(),
		ExpiresEarly:  s.Failovers.clockAhead && s.hasExpiries(),
		Replacing:     s.Failovers.replacesPrimary(),
		Commands:      s.counters.Commands,
	})
	s.Failovers.resignIfUnfit(fitness, s.Rewriter.machine.Running())
	if s.options.Standby {
		s.Failovers.handBack()
	}
	s.Acks.request()
	s.oldCopy.replaceIfStuck()
	s.machine.Advance(s.at.Now)
	if serving {
		s.maybeMigrateReplica()
	}
	if s.log.IsOpen() && s.bootRecordOutdated() {
		s.entries.recordApplied()
		s.recordBoot() // a full sync has completed
		// If it is still outdated, a script is suspended, and Release writes the record.
		s.dirty.WakeNow = s.dirty.WakeNow || !s.bootRecordOutdated()
	}
	s.Acks.reportSynced()
	s.oldCopy.restartIfNeeded()
	switch {
	case s.Commits.needsAcks():
		if s.log.SetNeedsAcks(true) {
			s.updateStatus()
		}
	case s.log.NeedsAcks():
		s.dirty.WakeNow = s.dirty.WakeNow || !s.held // see Commits.advance
	case s.log.Acked(s.machine.Committed()) && s.machine.NeedsAcks() && migrating:
		s.dirty.WakeNow = true // a migration waits for replicas even if clients do not
	}
	regainsLease := s.Status.LeaseLost && s.observe() == hasLease
	s.dirty.WakeNow = s.dirty.WakeNow || s.log.AckAdvances(s.machine.Committed()) || regainsLease
}

// hasExpiries reports whether a key or a hash field may have a TTL.
func (s *Store) hasExpiries() bool {
	_, expires := s.space.NextExpiry()
	return expires
}

// bootRecordOutdated reports whether a full sync has begun or ended since the last boot record.
func (s *Store) bootRecordOutdated() bool {
	return s.machine.Incomplete() != loggedIncomplete(s.integrity.logged)
}

// OwesAck reports whether the node is a replica that needs another step to acknowledge entries.
// That step can leave out the cluster protocols, which have just run.
func (s *Store) OwesAck() bool {
	return s.machine != nil && s.machine.OwesAck()
}

// logTakeover logs the possible data loss if the count of unclean takeovers has risen above before.
func (s *Store) logTakeover(before uint64) {
	if status := s.machine.Status(); status.Takeovers > before {
		loss := status.LastLoss
		s.at.Log(step.LogEvent{Event: step.TakenOver, Details: []step.LogField{
			{Name: "changes_lost_at_least", Value: strconv.FormatUint(loss.Effects, 10)},
			{Name: "primary_unheard_for", Value: loss.Unheard.Round(time.Millisecond).String()},
		}})
	}
}

// Replicas describes the state of replication for ROLE and INFO.
func (s *Store) Replicas() command.ReplicationStatus {
	if s.machine == nil {
		return command.ReplicationStatus{Whole: !s.Status.Replicated, Linked: false}
	}
	own := s.ownShard()
	status := command.ReplicationStatus{
		Offset: s.machine.Applied().Number, Linked: s.machine.Hears(), Whole: !s.machine.Incomplete(),
		InSync: len(own.InSync) - 1,
	}
	for _, member := range s.machine.Members() {
		if node, ok := s.cluster.State().Node(member.Node); ok && member.Answers {
			replica := command.Replica{
				Node: node, Offset: member.Has, Online: member.Follows, Silence: member.Silence,
			}
			status.Replicas = append(status.Replicas, replica)
		}
	}
	return status
}

// syncLag returns whether the disk keeps up. To a replica's primary, a rewrite that is behind looks
// like a sync that is overdue.
func (s *Store) syncLag() replication.SyncLag {
	overdue, full := s.watch.overdue, s.backlog.level == fullBacklog
	if withholdsAcks, refusesEntries := s.Rewriter.backpressure(); withholdsAcks && s.Status.Replica() {
		overdue = true
		full = full || refusesEntries
	}
	return replication.SyncLag{Overdue: overdue, Bytes: uint64(s.watch.syncing), Full: full}
}
