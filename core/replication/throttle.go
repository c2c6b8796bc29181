package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// A replica that is slower than the writes would never finish a full sync or join the set, because
// the backlog drops the entries that it needs. Once it lags by half of Options.Lag, the primary
// therefore slows the writes until it is in sync. It does so only where writes would also wait for
// the replica afterwards: if replies wait for replicas, and the shard has no substitute.
//
// Clients may then write half as much as the replica receives, and at least throttleFloor. No write
// waits for longer than a lease. If the replica gains nothing at that rate, the primary gives the
// throttle up, because its clients come first.

const (
	// throttleFloor is the rate in bytes per second below which writes are not slowed.
	throttleFloor = 512 << 10
	// throttleTrialBeats is the time within which the replica must gain on the writes.
	throttleTrialBeats = 2 * beats
	// unthrottledLeases is how long the primary leaves the throttle off once it has given it up.
	unthrottledLeases = 20
)

// throttle slows the writes for one replica.
type throttle struct {
	on bool
	// debt is the bytes that clients have written beyond their share. Writes wait while it is positive.
	debt int64
	// waited counts the beats since writes last could run.
	waited int
	// granted is the share that clients have got in this beat.
	granted int64
	// trial counts the beats since gain was last judged. gain is how many bytes more the replica has
	// received than clients have written. Earlier trials contribute at most Options.Window to it.
	trial int
	gain  int64
	// notBefore keeps a replica that is too slow from slowing the writes in each new full sync.
	notBefore time.Duration
}

// grant lets clients write that many more bytes.
func (t *throttle) grant(bytes int64) {
	t.granted += bytes
	t.debt -= bytes
	if t.debt <= 0 {
		t.waited = 0
	}
}

// onBeat raises the share of the last beat to a floor, and ends a wait that has lasted a lease.
func (t *throttle) onBeat(floor int64) {
	t.debt = max(t.debt, 0) // clients cannot save their share
	t.waited++
	t.grant(max(floor-t.granted, 0))
	if t.waited >= beats {
		t.grant(t.debt)
	}
	t.granted = 0
}

// SlowsWritesFor reports whether this node is a primary that slows its writes until a member has caught up.
func (m *Machine) SlowsWritesFor(member wire.NodeID) bool {
	if m.primary == nil {
		return false
	}
	f := m.primary.follower(member)
	return f != nil && f.throttle.on
}

func (m *Machine) mayThrottle(f *follower) bool {
	_, inBacklog := m.log.at(f.match)
	usesBacklog := inBacklog && (f.streams() || f.phase == followerSyncing)
	return usesBacklog && !f.stalled() && m.needsInSync(f)
}

// needsInSync reports whether a replica is outside the in-sync set, and writes would wait for it there
// however far it lagged.
func (m *Machine) needsInSync(f *follower) bool {
	_, inSync := m.shard.InSyncReplica(f.id)
	return !inSync && !m.async && !m.hasSubstitute(f)
}

// isNearlyInSync reports whether a replica lacks so little that commits can wait for it (see await).
// Its link is then not full, so what it receives says nothing about the rate that it can take.
func (m *Machine) isNearlyInSync(f *follower) bool {
	return f.fullSync == nil && m.log.since(f.match) <= uint64(m.options.Scale.Of(awaitedLag))/2
}

// throttleIfBehind turns the throttle on for a replica that has fallen behind.
func (m *Machine) throttleIfBehind(f *follower) {
	t := &f.throttle
	if t.on || m.now < t.notBefore || !m.mayThrottle(f) {
		return
	}
	if lag := m.log.lag(f.match); lag > m.options.Lag/2 {
		m.Marks.Hit(marks.WritesAwaitFullSync)
		m.report(step.WritesSlowed, f.id, numberField("lag_bytes", lag))
		t.on = true
	}
}

// chargeThrottles is called when clients have written an entry of that size.
func (m *Machine) chargeThrottles(bytes uint64) {
	for _, f := range m.primary.others {
		if t := &f.throttle; t.on && !m.isNearlyInSync(f) {
			t.debt += int64(bytes)
			t.gain -= int64(bytes)
		}
	}
}

// relaxThrottle is called when a replica has acknowledged that many bytes of entries and pages.
func (m *Machine) relaxThrottle(f *follower, bytes uint64) {
	t := &f.throttle
	if m.isNearlyInSync(f) {
		*t = throttle{on: true}
		return
	}
	t.gain += int64(bytes)
	t.grant(int64(bytes / 2))
}

// reviewThrottle runs at each beat, and ends a throttle that is not needed or does not help.
func (m *Machine) reviewThrottle(f *follower) {
	t := &f.throttle
	if !t.on {
		return
	}
	switch {
	case !m.needsInSync(f):
		m.endThrottle(f, "the shard has a replica in sync, or replies wait for none")
		return
	case !m.mayThrottle(f), t.trial >= throttleTrialBeats && t.gain <= 0:
		m.endThrottle(f, "the replica does not catch up although writes are slowed")
		return
	case t.trial >= throttleTrialBeats || m.isNearlyInSync(f):
		t.trial = 0
		t.gain = min(t.gain, int64(m.options.Window)) // a short dip of the link must not undo a long sync
	}
	t.trial++
	t.onBeat(int64(m.options.Scale.Of(throttleFloor)) * m.options.beat().Milliseconds() / 1000)
}

// endThrottle lets writes run at full speed, if they were slowed for a replica.
func (m *Machine) endThrottle(f *follower, why string) {
	if f.throttle.on {
		m.report(step.WritesNoLongerSlowed, f.id, reasonField(why))
		f.throttle = throttle{notBefore: m.now + unthrottledLeases*m.options.Lease}
	}
}
