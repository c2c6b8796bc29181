package shard

import (
	"errors"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/replication/shardhost"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// Host is the node, as the store sees it. Its methods may execute commands, and so call the store.
type Host interface {
	// Apply applies a mutation that the primary sent, or that purges stale keys.
	Apply(*keyspace.Mutation)
	// StatusChanged is called after each change of Store.Status.
	StatusChanged(old Status)
	// Persisted is called when more of the data log is on disk.
	Persisted()
	// Abandon closes the connections whose replies wait for replicas, because the outcome of their
	// writes is unknown. If termEnded is set, nothing that waits for those writes may ever be sent.
	Abandon(termEnded bool)
	// Renumber maps the positions that replies and published messages wait for.
	Renumber(position func(old uint64) uint64)
	// LogRestarted is called when the data log continues from last, an earlier position.
	LogRestarted(last uint64)
	// LogClosed is called when appendonly has been turned off.
	LogClosed()
	// CopiesChanged is called when Copies.Unusable may have changed.
	CopiesChanged()
}

// Options configure a store. core.Options and core.Limits document them.
type Options struct {
	DataLog       bool
	RecordBytes   int
	Unpersisted   int
	Replication   replication.Options
	SaveDiscarded func()
	ReadLog       func(request, first uint64, bytes int)
	MeasureLog    func() (size int64, removing bool)
	Restart       func()
	ShareOffsets  bool
	Standby       bool
}

// Store makes a node's keys durable and replicates them. It must not be copied after Init.
type Store struct {
	member
	// StatusChanges counts the changes of Status.
	StatusChanges uint64
	// role, placement and progress are the inputs of Status that come from the shard.
	role      Role
	placement placement
	progress  progress
	// stopping is set by RecordShutdown.
	stopping bool
	// snapshotBehind is the argument of SetSnapshotBehind.
	snapshotBehind bool
	script         suspension

	dataLog
	backlog backlog
	entries entryLog
	oldCopy oldCopy
	// Copies decides which slots' keys the shard keeps.
	Copies Copies
	// Commits says which writes are committed.
	Commits Commits
	// Acks serves WAIT and WAITAOF.
	Acks AckWaits
	// Securer makes the records of a migration durable.
	Securer Securer
	// Rewriter compacts the data log.
	Rewriter Rewriter
	// Reader reads entries back from the data log.
	Reader LogReader
	// Discards saves the keys before all are deleted.
	Discards DiscardGuard
	// Dumps describes the keys for an RDB file.
	Dumps Dumps
	// Lease times out a lost lease.
	Lease Lease
	// Failovers changes the primary on purpose.
	Failovers Failovers
	// Links frames the messages between the shard's members.
	Links Links
	// Offsets exchanges replication offsets with other shards.
	Offsets Offsets
	// Reads says for which slots a replica answers reads.
	Reads ReplicaReads

	// startedAt is the time of the boot's first step.
	startedAt time.Duration
	// machineID is the node ID for which machine was created. A hard reset changes the node's.
	machineID wire.NodeID
	// replicaMigration begins again with each machine.
	replicaMigration replicaMigration
	// primaryTerm is the machine's primary term at the last updateReplication.
	primaryTerm uint64

	host     Host
	options  Options
	at       *step.Current
	settings *settings.Settings
	space    *keyspace.Space
	replies  *replies.Out
	counters *env.Counters
	dirty    *env.Dirty
	random   *random.Stream
	marks    *marks.Set
	points   marks.Buggify
}

// Start runs in the first step of a boot.
func (s *Store) Start() { s.startedAt = s.at.Now }

// Init prepares a store in place, so that the command path reaches it without a pointer. With
// Options.DataLog the store is then loading.
func (s *Store) Init(e *env.Env, host Host, options Options) {
	*s = Store{
		host: host, options: options, at: e.At, settings: e.Settings, space: e.Space,
		replies: e.Replies, counters: e.Counters, dirty: e.Dirty, random: e.Random, marks: e.Marks, points: e.Points,
	}
	s.member = member{timing: &s.options.Replication, at: e.At, settings: e.Settings, cluster: e.Cluster}
	s.Duties.Init(shardhost.Node{
		At: e.At, Cluster: e.Cluster, Settings: &e.Settings.BusSettings, Timing: s.timing, Counters: &e.Counters.Bus,
		ProbeKind: wire.KindReplication,
	})
	s.initLog()
	s.entries = entryLog{member: &s.member, host: host, data: &s.dataLog, links: &s.Links, space: e.Space}
	s.Copies = Copies{
		member: &s.member, host: host, log: &s.log, space: e.Space, discards: &s.Discards, counters: e.Counters,
	}
	s.Lease = Lease{member: &s.member}
	s.Failovers = Failovers{member: &s.member, data: &s.dataLog, dirty: e.Dirty, marks: e.Marks}
	s.Links = Links{member: &s.member, counters: e.Counters}
	s.Offsets = Offsets{member: &s.member, counters: e.Counters, shares: options.ShareOffsets}
	s.Reads = ReplicaReads{member: &s.member, space: e.Space}
	s.Commits = newCommits(e, host, &s.log, &s.Status, &s.held)
	s.Acks = AckWaits{store: s}
	s.Securer = Securer{store: s}
	s.Status = s.currentStatus()
	s.Reads.onConfig()
}

// OnConfig is called in the node's first step, and with each configuration that it applies.
func (s *Store) OnConfig() {
	s.updateReplication()
	s.log.SetEpoch(s.ownShard().Epoch)
	s.Copies.Reconcile()
	s.Reads.onConfig()
}

// OnServingChanged is called when the configuration may have registered this boot.
func (s *Store) OnServingChanged() {
	if s.Status.Replicated && s.machine == nil {
		s.updateReplication()
	}
}

// OnCommitted is called after the host has sent the replies whose writes are committed.
func (s *Store) OnCommitted() {
	s.updateBacklog()
	s.LinkLogs()
}

// EndStep emits the step's data log records and replication messages. serving says whether the
// cluster is up, and migrating whether a slot migration may wait for the replicas.
func (s *Store) EndStep(serving, migrating bool) {
	s.replicate()
	if s.log.IsOpen() {
		s.entries.recordApplied()
		s.appendData()
	}
	// Replication may have freed the records. No later event need come while all writes wait.
	if s.backlog.level == fullBacklog {
		s.updateBacklog()
	}
	if s.Rewriter.endStep() {
		s.updateStatus()
	}
	if s.machine != nil {
		s.entries.trackEnd()
		s.advanceReplication(serving, migrating)
		s.Offsets.share()
	}
	if s.asserts() {
		s.assertStepEnded()
	}
}

// Advance does the work that waits for the cluster or for a timeout.
func (s *Store) Advance() {
	s.Failovers.advance()
	s.Duties.Advance()
	s.Commits.checkStall(s.DecisionTimeout())
}

// AdvanceDeadline returns when Advance must run next, or Never.
func (s *Store) AdvanceDeadline() time.Duration {
	return min(s.Failovers.deadline(), s.Commits.stallDeadline(), s.Duties.NextDeadline())
}

// NextDeadline returns when the store needs a step, or Never. See also AckWaits.Deadline.
func (s *Store) NextDeadline() time.Duration {
	deadline := min(s.Lease.timeoutAt(), s.syncDeadline(), s.Rewriter.removal.deadline())
	if !s.held && !s.rewriteWaits() {
		deadline = min(deadline, s.Rewriter.machine.Deadline(s.clientWork()))
	}
	if s.machine != nil && s.cluster.BootDurable() {
		deadline = min(deadline, s.machine.NextDeadline())
	}
	return deadline
}

// MayChangeData reports whether a mutation may be applied now. A replica changes its data only by
// its primary's entries.
func (s *Store) MayChangeData() bool { return !s.Status.Replica() || s.entries.applying }

// Logs reports whether a mutation must be passed to Write before it is applied.
func (s *Store) Logs() bool { return s.log.TakesMutations() && !s.entries.alreadyLogged }

// Write logs a mutation, and reports whether replies that reveal it must wait for its commit.
func (s *Store) Write(m *keyspace.Mutation) (waits bool) { return s.log.Write(m) }

// WriteShared is Write for a large element; see datalog.Log.WriteShared.
func (s *Store) WriteShared(m *keyspace.Mutation, dropped []byte) (logged []byte, waits bool) {
	return s.log.WriteShared(m, dropped)
}

// Check verifies the store's invariants.
func (s *Store) Check() error {
	if current := s.currentStatus(); current != s.Status {
		return fmt.Errorf("core: the store's status is cached as %+v, but is %+v", s.Status, current)
	}
	return errors.Join(s.checkLog(), s.Copies.check())
}
