package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
)

// A replica that is slower than the writes would never finish a full sync or join the set, because
// the backlog drops the entries that it needs. Once it lags by half of Options.Lag, writes therefore
// wait for it until it is in sync. They do so only where they would also wait for it afterwards: if
// replies wait for replicas, and the shard has no substitute.

// throttledBeats is the longest that writes wait for a replica that acknowledges nothing. The
// primary then gives the throttle up.
const throttledBeats = 2 * beats

// unthrottledLeases is how long it then leaves the throttle off.
const unthrottledLeases = 20

// throttle makes writes wait for one replica.
type throttle struct {
	// maxLag is the lag in bytes above which writes wait, or 0 while the throttle is off. It falls by
	// half of what the replica acknowledges, so that writes slow down instead of stopping.
	maxLag uint64
	// waited counts the beats since writes last could run, or the replica last made progress.
	waited int
	// notBefore keeps a replica that hangs from stopping the writes in each new full sync.
	notBefore time.Duration
}

// throttles reports whether writes must wait for a replica that is not in sync yet.
func (m *Machine) throttles(f *follower) bool {
	t, c := &f.throttle, f.fullSync
	if t.maxLag == 0 {
		return false
	}
	// Pages follow the entries, so waiting for them earlier would stop writes until the lag is gone.
	sendsPages := c != nil && !c.done && m.log.since(f.match) <= uint64(m.options.Window)
	owesPages := sendsPages && c.owed >= max(m.options.Window/2, m.options.Frame)
	waits := m.mayThrottle(f) && (owesPages || m.log.lag(f.match) > t.maxLag)
	if !waits {
		t.waited = 0
	}
	return waits
}

func (m *Machine) mayThrottle(f *follower) bool {
	_, inSync := m.shard.InSyncReplica(f.id)
	_, inBacklog := m.log.at(f.match)
	follows := f.probed && inBacklog && f.catchUp == nil && !f.stalled()
	return follows && !inSync && !m.async && !m.hasSubstitute(f)
}

// throttleIfBehind turns the throttle on for a replica that has fallen behind. It begins at the
// current lag, because a replica that returns may lack the whole backlog, and a lower limit would stop
// the writes until it has caught up.
func (m *Machine) throttleIfBehind(f *follower) {
	t := &f.throttle
	if t.maxLag > 0 || m.now < t.notBefore || !m.mayThrottle(f) {
		return
	}
	if lag := m.log.lag(f.match); lag > m.options.Lag/2 {
		m.Marks.Hit(marks.WritesAwaitFullSync)
		t.maxLag = lag
	}
}

// tightenThrottle is called before a replica's match index advances.
func (m *Machine) tightenThrottle(f *follower, match uint64) {
	t := &f.throttle
	if least := uint64(m.options.Scale.Of(awaitedLag)+1) / 2; t.maxLag > least && m.mayThrottle(f) {
		acknowledged := m.log.since(f.match) - m.log.since(match)
		t.maxLag -= min(acknowledged/2, t.maxLag-least)
	}
}

// reviewThrottle runs at each beat, and ends a throttle that is not needed or does not help.
func (m *Machine) reviewThrottle(f *follower) {
	t := &f.throttle
	if m.throttles(f) {
		t.waited++
	}
	if t.maxLag > 0 && (t.waited >= throttledBeats || !m.mayThrottle(f)) {
		*t = throttle{notBefore: m.now + unthrottledLeases*m.options.Lease}
	}
}
