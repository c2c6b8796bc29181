package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/wire"
)

// This file lets a shard go on without a member that it can spare, sooner than its silence would:
// one that keeps failing, and a replica that lags behind another for too long.

// memberFailures is the record of another member of the shard.
type memberFailures struct {
	id wire.NodeID
	health.Failures
}

// failuresOf returns the record of a member, which is valid until the next call.
func (m *Machine) failuresOf(id wire.NodeID) *health.Failures {
	at := slices.IndexFunc(m.failures, func(record memberFailures) bool { return record.id == id })
	if at < 0 {
		at = len(m.failures)
		m.failures = append(m.failures, memberFailures{id: id})
	}
	return &m.failures[at].Failures
}

// keepsFailing reports whether a member has failed again soon after a failure. A primary gets one more
// chance, because its restart stops writes only briefly, and a failover for a grace period.
func (m *Machine) keepsFailing(id wire.NodeID) bool {
	tolerated := 1
	if id == m.shard.Primary {
		tolerated = 2
	}
	return slices.ContainsFunc(m.failures, func(record memberFailures) bool { return record.id == id && record.Streak() > tolerated })
}

// forgetFormerMembers drops the records of the nodes that have left the shard.
func (m *Machine) forgetFormerMembers() {
	m.failures = slices.DeleteFunc(m.failures, func(record memberFailures) bool { return !slices.Contains(m.shard.Members, record.id) })
}

// measureMembers runs at each beat of a replica, which watches only its primary.
func (m *Machine) measureMembers() {
	for i := range m.failures {
		switch record := &m.failures[i]; {
		case record.id != m.shard.Primary:
			record.OnUnwatchedBeat()
		case m.replica.stamp > 0 && !m.missesBeacons():
			record.OnGoodBeat()
		}
	}
}

// isFailing reports whether a replica is not to be relied on, although it may answer.
func (m *Machine) isFailing(f *follower) bool { return f.lag.HasExpired() || m.keepsFailing(f.id) }

// timeLag runs in each step of a primary.
func (m *Machine) timeLag(f *follower) {
	// A replica that is kept out is timed too, so that it does not join only to leave again.
	_, counts := m.counted(f.id)
	matters := counts || f.awaited || (f.steady > 0 && m.keepsFailing(f.id))
	if m.settings.LagTimeout == 0 || m.settings.Async || !f.hasSameHistory() {
		f.lag = health.Lag{}
		return
	}
	f.lag.OnStored(f.durable)
	for _, other := range m.primary.others {
		if matters && other.durable > f.durable && m.setsPace(other, f) {
			f.lag.Begin(m.now, m.settings.LagTimeout, other.durable, m.log.since(f.durable)-m.log.since(other.durable))
		}
	}
	if f.lag.Advance(m.now, m.settings.LagTimeout) {
		m.failuresOf(f.id).OnFailure()
		f.awaited = false
		f.steady = 0
		m.primary.reviewDue = m.primary.reviewDue || counts
	}
}

// setsPace reports whether f is late if another replica has stored an entry first. That includes one
// that keeps failing. Otherwise the replica that has stayed in sync could fail as often with a clean
// record, and would keep the other out for good.
func (m *Machine) setsPace(other, f *follower) bool {
	return m.substitutes(other, f) || (m.keepsFailing(other.id) && other.hasSameHistory() && m.isPlacedAsWell(other, f))
}
