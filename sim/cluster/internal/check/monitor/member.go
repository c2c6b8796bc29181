package monitor

import (
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Member is a node's replication state at the end of a step.
type Member struct {
	// Repl is nil if the node does not replicate. The other fields are zero then.
	Repl facts.Replication
	// Shard is the node's shard in the configuration that Repl follows.
	Shard topology.Shard
	// Term is 0 on a replica. Epoch is that of the entries that the node writes, or 0.
	Term, Epoch  uint64
	Applied, End replication.Position
	Committed    uint64
	Incomplete   bool
}

// updateMember reads the node's replication state.
func (m *Monitor) updateMember() {
	now := &m.Now
	repl := m.Replication()
	if repl == nil {
		return
	}
	now.Shard = *repl.Shard()
	if m.ShardChanged() {
		m.History = m.Cluster.HistoryOf(m.State(), now.Shard.ID)
	}
	now.Term = repl.PrimaryTerm()
	now.Epoch = repl.Epoch()
	now.Applied = repl.Applied()
	now.End = repl.End()
	now.Committed = repl.Committed()
	now.Incomplete = repl.Incomplete()
	if now.Repl != repl {
		now.Repl = repl
		m.ReplicationBegins.Emit(struct{}{})
		m.Before = Member{Committed: now.Committed}
	}
	if now.Epoch != m.Before.Epoch && now.Epoch > 0 {
		m.beginEpoch()
	}
}

// ShardChanged reports whether the node's shard has changed in this step.
func (m *Monitor) ShardChanged() bool {
	now, before := &m.Now.Shard, &m.Before.Shard
	return now.ID != before.ID || now.Epoch != before.Epoch || now.Revision != before.Revision ||
		len(now.Members) != len(before.Members)
}

// Alone reports whether the node has been a primary without in-sync replicas in this step.
func (m *Monitor) Alone() bool {
	isAlone := m.Now.Term > 0 && len(m.Now.Shard.InSync) == 1
	wasAlone := m.Before.Term > 0 && len(m.Before.Shard.InSync) == 1
	return m.Now.Repl == nil || isAlone || wasAlone
}

// awaitsScript reports whether the node was a primary when its suspended script began, and must
// finish the script before it takes part in its shard's new epoch.
func (m *Monitor) awaitsScript() bool {
	if !m.ScriptSuspended() {
		return false
	}
	own := m.Shard()
	repl := m.Replication()
	return repl == nil || (repl.PrimaryTerm() > 0 && (repl.Shard().ID != own.ID || repl.Shard().Epoch != own.Epoch))
}

// beginEpoch is called when the node starts to write entries in an epoch.
func (m *Monitor) beginEpoch() {
	now, h := &m.Now, m.History
	h.Begin(now.Epoch, now.Repl.Status().Origin)
	m.Lease.Floor = 0
	if h.Writer == nil || now.Epoch > h.Epoch {
		h.Writer = m
		h.Epoch = now.Epoch
	}
}

// recordCommit records an advance of a primary's commit point.
func (m *Monitor) recordCommit() {
	now, before, h := &m.Now, &m.Before, m.History
	if now.Committed <= before.Committed && now.Term == before.Term {
		return
	}
	at := now.Repl.Status().CommittedAt
	if at.Epoch == 0 { // it may precede a new history, for which the node has dropped its log
		at, _ = h.At(now.Epoch, now.Committed)
	}
	if h.Committed(at) {
		return
	}
	h.Commit(at, now.Shard.Epoch)
	if now.Shard.Epoch >= h.lossEpoch && facts.Precedes(h.MustSurvive, at) {
		h.MustSurvive = at
	}
	m.Commits.Emit(at)
}

// lastCommit returns the commit point of a node that began the step as a primary, if the step has
// advanced it and all its in-sync replicas have acknowledged that.
func (m *Monitor) lastCommit() (at replication.Position, ok bool) {
	before, repl := &m.Before, m.Now.Repl
	if before.Term == 0 || repl.Shard().ID != before.Shard.ID {
		return at, false
	}
	at = repl.Status().CommittedAt
	advanced := at.Epoch == before.Epoch && at.Number > before.Committed
	return at, advanced && m.replicasStored(&before.Shard, at)
}

// IsCommitted reports, during a step, whether an entry of the node's shard is committed. That
// includes what the node has committed in this step, which History learns only when the step ends.
func (m *Monitor) IsCommitted(entry replication.Position) bool {
	if m.History.Committed(entry) {
		return true
	}
	at, ok := m.lastCommit()
	return ok && m.History.Contains(at, entry)
}

// LeaseAccount has what a primary's lease depends on, besides the answers of its replicas.
type LeaseAccount struct {
	// Stamp is the highest stamp that the node has sent.
	Stamp time.Duration
	// Floor is the highest stamp whose answer gives no lease. It rises when the node yields to a
	// successor, and when a jump of the wall clock shows that its host may have been suspended.
	Floor time.Duration
	// wallAhead is the wall clock minus the monotonic clock at the last step.
	wallAhead time.Duration
}

// recordStamp records a message to a member of the shard, if the node sends it as the primary.
func (m *Monitor) recordStamp(message *tap.Message) {
	if message.Kind == tap.State || message.Kind == tap.Synced {
		return
	}
	m.Lease.Stamp = max(m.Lease.Stamp, message.Stamp)
	if message.Kind == tap.Yield && m.Now.Epoch > 0 {
		m.Lease.Floor = message.Stamp
	}
}

// noticedJump is a jump of the wall clock after which the node must drop its lease.
const noticedJump = 150 * time.Millisecond

// recordWallClock is called after each step of a primary.
func (m *Monitor) recordWallClock() {
	ahead := time.Duration(m.Wall())*time.Millisecond - m.Clock
	if ahead-m.Lease.wallAhead > noticedJump && m.Before.Epoch > 0 && m.Before.Epoch == m.Now.Epoch {
		m.Lease.Floor = max(m.Lease.Floor, m.Clock)
	}
	m.Lease.wallAhead = ahead
}

// WithoutLease returns an in-sync replica whose answers do not give the node a lease at present.
func (m *Monitor) WithoutLease(inSync []wire.NodeID, epoch uint64) (id wire.NodeID, found bool) {
	renewed, now := false, m.Clock
	for _, other := range inSync {
		if other == m.ID() {
			continue
		}
		stamp := m.Peer(other, epoch).Stamp
		id = other
		found = true
		if stamp == 0 || now >= stamp+m.Limits.Lease {
			return id, true
		}
		renewed = renewed || stamp > m.Lease.Floor
	}
	return id, found && !renewed
}
