package replication

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// A full sync erases the replica's data. That is harmless if the primary has every committed entry
// that the replica has, which may be untrue after an unclean takeover or the loss of a log. So the
// replica first lets its node save the data (Start.MayDiscard), unless the primary says that it has
// those entries.
//
// The primary says so in good faith, but wrongly, if a voter on a plain copy of its directory has
// forked the configuration. The replica therefore also saves if it has evidence of its own.

// coverage is what a member knows about the committed entries in its own history.
type coverage struct {
	// sinceEpoch is the earliest epoch from which it has them all, or 0 while it is not in sync.
	sinceEpoch uint64
	// fork is the position at which it last began a new history, or may have. Of that position's
	// epoch it has only the entries up to there.
	fork Position
	// began is set if this boot began that history.
	began bool
}

// covers reports whether the history has every committed entry of a log that ends at p.
func (c coverage) covers(p Position) bool {
	inCoveredEpoch := c.sinceEpoch > 0 && p.Epoch >= c.sinceEpoch
	beforeFork := p.Epoch == c.fork.Epoch && p.Number <= c.fork.Number
	return p.Epoch > 0 && (inCoveredEpoch || beforeFork)
}

// updateCoverage is called after each new configuration. A member's coverage begins when it is
// complete, and ends when it is not.
func (m *Machine) updateCoverage() {
	switch {
	case !m.complete():
		m.coverage = coverage{}
	case m.coverage.sinceEpoch == 0 && m.log.last().Epoch > 0:
		m.coverOwnLog()
	}
}

// limitCoverage is called when an epoch begins. A member that has not followed the last one to its
// end has only the configuration's word that it missed nothing. That word is wrong if the voters
// have lost the member's removal from the in-sync set, as after `embernode recover`, or if an
// earlier boot was chosen with a short log.
func (m *Machine) limitCoverage(before *topology.Shard) {
	led := m.ownsEpochOf(before)
	followed := m.announcements > 0 && m.silence() <= 2*m.options.Grace+witnessLeases*m.options.Lease
	if m.coverage.sinceEpoch > 0 && !led && !followed {
		m.coverOwnLog()
	}
}

// witnessLeases is what an ordinary failover may take beyond two grace periods, for raft's election.
const witnessLeases = 5

// coverOwnLog claims, of the earlier epochs, only what this node's log has.
func (m *Machine) coverOwnLog() {
	m.coverage = coverage{sinceEpoch: m.shard.Epoch, fork: m.log.last()}
}

// sendCovered precedes the first page of a full sync if the primary covers the replica's data.
func (m *Machine) sendCovered(f *follower) {
	if f.pages == 0 && m.coverage.covers(f.reported) {
		m.send(f.id, &message{
			kind: messageSync, stamp: m.primary.stamp, syncID: f.syncID, synced: m.primary.syncWanted,
		})
	}
}

// checkSuccessor is called when another member begins an epoch. A primary distrusts a successor
// without which it was committing entries.
func (m *Machine) checkSuccessor(before *topology.Shard) {
	_, wasInSync := before.InSyncReplica(m.shard.Primary)
	if !m.ownsEpochOf(before) || wasInSync {
		return
	}
	if f := m.primary.follower(m.shard.Primary); f == nil || !f.matched || f.match < m.committed {
		m.unshared = m.committed
	}
}

// mayDiscard reports whether the replica may erase its data for the full sync with this first page.
func (m *Machine) mayDiscard(first *message) bool {
	// A replica asks only once its log has matched, and then has no room to save its data.
	primaryHasData := m.applied.Epoch == m.shard.Epoch || m.replica.covered == first.syncID || m.replica.asksForFullSync
	distrusts := m.unshared > 0 && m.unshared == m.committed
	isAhead := first.after.before(m.applied) || first.after.Number < m.committed
	if m.Incomplete() || (primaryHasData && !distrusts && !isAhead) {
		return true
	}
	return m.start.MayDiscard == nil || m.start.MayDiscard()
}

// unknownFullSync names no full sync. A primary takes an answer with it for that of a replica with
// a part of some full sync, so it removes the replica from the in-sync set and sends it all data.
const unknownFullSync = math.MaxUint64

// AskForFullSync makes a replica ask for a full sync, which it has wanted for the given time. It
// reports whether it has asked. The primary begins the full sync as it does any other, so R7 holds.
//
// The replica first waits a turn for each place that it has among the replicas. The wait begins
// once it both wants a full sync and may ask, so that replicas that have waited for the same event
// take turns too.
func (m *Machine) AskForFullSync(wanted, turn time.Duration) bool {
	if !m.mayAskForFullSync() {
		m.askBlockedAt = m.now
		return false
	}
	delay := turn
	for _, id := range m.shard.Members {
		if id != m.shard.Primary && id.Compare(m.start.Self) < 0 {
			delay += turn
		}
	}
	if min(wanted, m.now-m.askBlockedAt) < delay {
		return false
	}
	m.replica.asksForFullSync = true
	m.replica.oweAck()
	m.moves++ // the primary forgets an earlier full sync
	return true
}

// mayAskForFullSync reports whether the node follows its primary, and the shard can spare it. It
// cannot while it needs the node to accept writes, or while another live replica is out of sync.
func (m *Machine) mayAskForFullSync() bool {
	follows := m.Hears() && m.replica.matched && !m.Incomplete()
	if !follows || m.replica.asksForFullSync {
		return false
	}
	if !m.inSync() {
		return true
	}
	for _, id := range m.shard.Members {
		if _, inSync := m.shard.InSyncReplica(id); !inSync && !m.hasFailed(id) {
			return false
		}
	}
	return len(m.shard.InSync) > max(m.options.Minimum, m.settings.Required)
}
