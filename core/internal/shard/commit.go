package shard

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// Commits moves the commit point, and gives up the replies whose writes will never reach it. A
// write is committed when the data log of every in-sync member has stored it. datalog.Log.Awaits is
// the predicate, and Commits tells it what the disk and the replicas have done:
//
//	own disk   accepted: Accepted, at the next step   synced: datalog.Log.Persisted
//	replicas   the same on their disks: advance, from replication.Machine.Committed
//
// A member whose data log has failed stores nothing, until any records that it has lost are
// rewritten. A replica then leaves the in-sync set, and a primary commits nothing until it has
// handed over or its log has recovered.
type Commits struct {
	// LastStored is the replica that the commit point has last waited for, or zero if that was the
	// node's own disk. It explains the wait of the replies that are released now.
	LastStored wire.NodeID
	// machine is the store's, or nil.
	machine *replication.Machine
	// written is the last entry that the data log is known to have accepted.
	written uint64
	// unawaited is set if the step began with writes that commit without waiting.
	unawaited bool
	// acknowledged is set if the step has appended a record that its replies do not wait for.
	acknowledged bool
	// outputs is the count of replies before the step.
	outputs uint64
	stall   stall

	host     Host
	log      *datalog.Log
	status   *Status
	held     *bool
	at       *step.Current
	settings *settings.Settings
	cluster  *membership.Node
	replies  *replies.Out
	counters *env.Counters
	dirty    *env.Dirty
	marks    *marks.Set
}

func newCommits(e *env.Env, host Host, log *datalog.Log, status *Status, held *bool) Commits {
	return Commits{
		host: host, log: log, status: status, held: held, at: e.At, settings: e.Settings, cluster: e.Cluster,
		replies: e.Replies, counters: e.Counters, dirty: e.Dirty, marks: e.Marks,
	}
}

// attach is called with each new replication machine.
func (c *Commits) attach(machine *replication.Machine) {
	c.machine = machine
	c.written = 0
	c.reportWritten()
}

// Withholds implements replies.Gate. A reply waits until this boot is durable and its writes are
// committed.
func (c *Commits) Withholds(until uint64) bool {
	return !c.cluster.BootDurable() || c.log.Awaits(until)
}

// Doubts implements replies.Gate.
func (c *Commits) Doubts(read time.Duration) bool {
	return c.status.QuorumReads && !c.machine.Confirms(read)
}

// Reading implements replies.Gate.
func (c *Commits) Reading() time.Duration {
	if !c.status.QuorumReads {
		return 0
	}
	return c.machine.Confirm()
}

// Newest returns the position of the newest uncommitted write that the data show, or 0. A replica
// has none as long as it is Readable.
func (c *Commits) Newest() uint64 {
	if c.status.Replica() {
		return 0
	}
	return c.log.Written()
}

// Readable reports whether the data may be shown. They may not on a replica that cannot wait for
// their commit: a former primary with writes of its own, or one in a full sync or after a restart.
// Nor may they on one that is cut off or catching up, under replica-serve-stale-data no.
func (c *Commits) Readable() bool {
	return !c.status.Replica() || readableAtReplica(c.machine, c.settings)
}

// Accepted begins a step that shows that the data log has accepted all earlier records. That is any
// step but the one that reports a failed log.
func (c *Commits) Accepted() {
	c.log.Accepted()
	c.unawaited = !c.log.Waits()
	c.acknowledged = false
	c.outputs = c.counters.Outputs
	if c.machine != nil {
		c.reportWritten()
	}
}

// MayHaveRejected begins a step that reports a failed log. dropped says whether the driver has
// dropped the replies of the previous step. If it has sent them, the log accepted that step's
// records and failed later. Otherwise they are uncommitted.
func (c *Commits) MayHaveRejected(dropped bool) {
	if c.acknowledged && c.counters.Outputs != c.outputs && !dropped {
		c.Accepted()
	}
}

// holdParked is called when the data log has failed. The previous step's replies did not wait for
// its records. The driver has dropped those that were sent, and those that were parked for another
// reason must now wait for the log.
func (c *Commits) holdParked() {
	if !c.acknowledged {
		return
	}
	rejected := c.log.Written()
	for _, q := range c.replies.Waiting() {
		until := q.Until
		q.Renumber(func(position uint64) uint64 { return max(position, rejected) })
		q.Until = until
	}
}

// acknowledges is called for each record that a step appends. It reports whether the step's replies
// may show the record's writes, so that the driver must drop them if the log rejects it.
func (c *Commits) acknowledges(record []byte) bool {
	early := (c.unawaited || !c.log.Waits()) && datalog.Kind(record[0]) == datalog.KindMutations && !c.status.Replica()
	c.acknowledged = c.acknowledged || early
	return early
}

// reportWritten tells the machine which entries the data log has accepted.
func (c *Commits) reportWritten() {
	switch {
	case !c.log.IsOpen():
		c.written = 0
		c.machine.Written(replication.NoDisk)
		return
	case storesEntries(c.log, c.machine):
		c.written = c.machine.End().Number
	case c.machine.PrimaryTerm() == 0:
		c.written = 0 // other entries may take the numbers of those that were written
	}
	c.machine.Written(c.written)
}

// storesEntries reports whether a restart would find the entries that an open log is given now. A
// full sync goes on during a repair, because the rewrite waits for its end.
func storesEntries(log *datalog.Log, machine *replication.Machine) bool {
	return log.Failure() == "" && (!log.Repairing() || machine.Incomplete())
}

// needsAcks reports whether a write commits only after the in-sync replicas acknowledge it.
func (c *Commits) needsAcks() bool {
	return c.machine.NeedsAcks() && c.settings.ReplicationAck == settings.AckInSync
}

// advance moves the data log's commit point to what the replicas have stored.
//
// The replies that this frees are not sent from here. Their clients would resume and run commands
// while the caller, such as the handler of an acknowledgement, is half done. Node.releaseCommitted
// sends them later in the same step.
func (c *Commits) advance() {
	if c.machine == nil {
		return
	}
	alone := c.log.NeedsAcks() && !c.needsAcks()
	if alone {
		c.stopAwaitingReplicas()
	}
	acked := c.log.Acked(c.machine.Committed())
	if acked || (alone && !*c.held) {
		c.dirty.Replies = true
		c.dirty.Cluster = true // WAIT and migrations wait for the commit point too
	}
}

// stopAwaitingReplicas lets writes commit without replicas, because none is in sync. If that leaves
// fewer members than min-in-sync, it first closes the waiting connections: their writes now commit,
// but must not be acknowledged.
func (c *Commits) stopAwaitingReplicas() {
	if c.status.Primary && c.settings.ReplicationAck == settings.AckInSync && !c.machine.Enough(1) {
		c.host.Abandon(false)
	}
	c.log.SetNeedsAcks(*c.held) // a suspended script may still write, and must wait too
}

// parkUntilRenumbered is called before the data log is renumbered. It parks the replies that await
// replicas or a failed disk at the maximum position, until clampPositions gives them a new one.
func (c *Commits) parkUntilRenumbered() {
	failed := c.log.Failure() != ""
	if !c.log.Replicates() && !failed {
		return
	}
	c.host.Renumber(func(until uint64) uint64 {
		switch {
		case c.log.Awaits(until):
			return math.MaxUint64
		case failed:
			return 0 // committed, so it must not wait for the repair
		}
		return until
	})
}

// clampPositions is called when the data log continues from an earlier position. It lowers every
// awaited position to the log's end, because the log may take long to reach the old ones. The
// rewrite that has just begun restores what was written there.
func (c *Commits) clampPositions() {
	last := c.log.Last()
	c.host.Renumber(func(until uint64) uint64 { return min(until, last) })
	c.host.LogRestarted(last)
}

// Positions returns the progress of the data log. Durable ignores appendfsync and replication-ack,
// because those may lose recent writes, but the keys of a migration can be old.
func (s *Store) Positions() migration.Positions {
	log := &s.log
	if !log.TakesMutations() {
		return migration.Positions{}
	}
	positions := migration.Positions{Newest: log.Last(), Durable: log.Committed(), Committed: log.Committed()}
	if s.machine != nil && s.machine.NeedsAcks() {
		positions.Durable = log.Replicated()
	}
	if s.Securer.awaitsReplicas() {
		positions.Durable = min(positions.Durable, s.Securer.syncedByReplicas())
	}
	if log.IsOpen() {
		positions.Durable = min(positions.Durable, s.synced)
		if s.HasGap() {
			positions.Durable = 0
		}
	}
	return positions
}
