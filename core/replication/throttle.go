package replication

import (
	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
)

// A replica that is slower than the writes would never finish a full sync or join the set, because
// the backlog drops the entries that it needs. Once it lags by half of Options.Lag, the primary
// therefore slows the writes until it is in sync. It does so only where writes would also wait for
// the replica afterwards: if replies wait for replicas, and the shard has no substitute.

func (m *Machine) mayThrottle(f *follower) bool {
	_, inBacklog := m.log.at(f.match)
	usesBacklog := inBacklog && (f.streams() || f.phase == followerSyncing)
	return usesBacklog && !f.health.Stalls() && m.needsInSync(f)
}

// needsInSync reports whether a replica is outside the in-sync set, and writes would wait for it there
// however far it lagged.
func (m *Machine) needsInSync(f *follower) bool {
	_, inSync := m.shard.InSyncReplica(f.id)
	return !inSync && !m.settings.Async && !m.hasSubstitute(f)
}

// isNearlyInSync reports whether a replica lacks so little that commits can wait for it (see await).
// Its link is then not full, so what it receives says nothing about the rate that it can take.
func (m *Machine) isNearlyInSync(f *follower) bool {
	return f.fullSync == nil && m.log.since(f.match) <= uint64(m.options.Scale.Of(awaitedLag))/2
}

// throttleIfBehind turns the throttle on for a replica that has fallen behind.
func (m *Machine) throttleIfBehind(f *follower) {
	if !f.throttle.MayBegin(m.now) || !m.mayThrottle(f) {
		return
	}
	if lag := m.log.lag(f.match); lag > m.options.Lag/2 {
		m.Marks.Hit(marks.WritesAwaitFullSync)
		m.report(step.WritesSlowed, f.id, numberField("lag_bytes", lag))
		f.throttle.Begin()
	}
}

// chargeThrottles is called when clients have written an entry of that size.
func (m *Machine) chargeThrottles(bytes uint64) {
	for _, f := range m.primary.others {
		if f.throttle.IsOn() && !m.isNearlyInSync(f) {
			f.throttle.OnWritten(bytes)
		}
	}
}

// relaxThrottle is called when a replica has acknowledged that many bytes of entries and pages.
func (m *Machine) relaxThrottle(f *follower, bytes uint64) {
	if m.isNearlyInSync(f) {
		f.throttle.Begin()
	} else {
		f.throttle.OnReceived(bytes)
	}
}

// reviewThrottle runs at each beat, and ends a throttle that is not needed or does not help.
func (m *Machine) reviewThrottle(f *follower) {
	switch {
	case !f.throttle.IsOn():
	case !m.needsInSync(f):
		m.endThrottle(f, "the shard has a replica in sync, or replies wait for none")
	case !m.mayThrottle(f), f.throttle.HasFailed():
		m.endThrottle(f, "the replica does not catch up although writes are slowed")
	default:
		floor := int64(m.options.Scale.Of(health.ThrottleFloor)) * m.options.beat().Milliseconds() / 1000
		f.throttle.OnBeat(floor, int64(m.options.Window), m.isNearlyInSync(f))
	}
}

// endThrottle lets writes run at full speed, if they were slowed for a replica.
func (m *Machine) endThrottle(f *follower, why string) {
	if f.throttle.IsOn() {
		m.report(step.WritesNoLongerSlowed, f.id, reasonField(why))
		f.throttle.End(m.clock())
	}
}
