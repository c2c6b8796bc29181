package health

import "time"

const (
	// ThrottleFloor is the rate in bytes per second below which writes are not slowed.
	ThrottleFloor = 512 << 10
	// trialBeats is the time within which the replica must gain on the writes.
	trialBeats = 2 * Beats
	// unthrottledLeases is how long a throttle stays off once it has ended.
	unthrottledLeases = 20
)

// Throttle slows the writes for one replica. Clients may write half as much as the replica
// receives, and at least ThrottleFloor. No write waits for longer than a lease. If the replica
// gains nothing at that rate, the primary gives the throttle up, because its clients come first.
type Throttle struct {
	on bool
	// debt is the bytes that clients have written beyond their share. Writes wait while it is
	// positive.
	debt int64
	// waited counts the beats since writes last could run.
	waited int
	// granted is the share that clients have got in this beat.
	granted int64
	// trial counts the beats since gain was last judged. gain is how many bytes more the replica
	// has received than clients have written.
	trial int
	gain  int64
	// notBefore keeps a replica that is too slow from slowing the writes in each new full sync.
	notBefore time.Duration
}

// IsOn reports whether writes are slowed.
func (t *Throttle) IsOn() bool { return t.on }

// PausesWrites reports whether they must wait now.
func (t *Throttle) PausesWrites() bool { return t.debt > 0 }

// MayBegin reports whether the throttle is off, and has been for long enough.
func (t *Throttle) MayBegin(now time.Duration) bool { return !t.on && now >= t.notBefore }

// Begin turns the throttle on, or starts it afresh.
func (t *Throttle) Begin() { *t = Throttle{on: true} }

// End turns it off.
func (t *Throttle) End(c Clock) { *t = Throttle{notBefore: c.Now + unthrottledLeases*c.Lease} }

// OnWritten records that clients have written that many bytes.
func (t *Throttle) OnWritten(bytes uint64) {
	t.debt += int64(bytes)
	t.gain -= int64(bytes)
}

// OnReceived records that the replica has acknowledged that many bytes.
func (t *Throttle) OnReceived(bytes uint64) {
	t.gain += int64(bytes)
	t.grant(int64(bytes / 2))
}

// grant lets clients write that many more bytes.
func (t *Throttle) grant(bytes int64) {
	t.granted += bytes
	t.debt -= bytes
	if t.debt <= 0 {
		t.waited = 0
	}
}

// HasFailed reports whether the replica has gained nothing in its trial.
func (t *Throttle) HasFailed() bool { return t.trial >= trialBeats && t.gain <= 0 }

// OnBeat raises the share of the last beat to a floor, and ends a wait that has lasted a lease. A
// new trial begins after each one, or if the replica has caught up. It keeps up to keptGain of the
// earlier ones, because a short dip of the link must not undo a long sync.
func (t *Throttle) OnBeat(floor, keptGain int64, caughtUp bool) {
	if t.trial >= trialBeats || caughtUp {
		t.trial = 0
		t.gain = min(t.gain, keptGain)
	}
	t.trial++
	t.debt = max(t.debt, 0) // clients cannot save their share
	t.waited++
	t.grant(max(floor-t.granted, 0))
	if t.waited >= Beats {
		t.grant(t.debt)
	}
	t.granted = 0
}
