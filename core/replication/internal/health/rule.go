package health

import "time"

const (
	// Beats is the number of beats in a lease.
	Beats = 5
	// WindowBeats is the time over which a member is measured.
	WindowBeats = 10 * Beats
	// PatienceBeats is how long writes wait for the disk of the last replica, or for a change of
	// the in-sync set, which may need the election of a raft leader.
	PatienceBeats = 3 * Beats
	// slowBeats of waits make a member slow, until a whole window has had none.
	slowBeats = 2 * Beats
	// A delay counts from a lease divided by lateShare. A member in another region takes less.
	lateShare = 3
	// faultRatio is how many times the other's delay a member must have to be at fault.
	faultRatio = 2
	// slowestSync is the rate in bytes per second that a working disk is assumed to reach.
	slowestSync = 16 << 20
)

// Clock is the time of a measurement, and the lease from which all limits follow.
type Clock struct{ Now, Lease time.Duration }

func (c Clock) beat() time.Duration { return c.Lease / Beats }

func (c Clock) isLate(delay time.Duration) bool { return delay > c.Lease/lateShare }

// isAtFault reports whether a member with this delay is at fault, compared with one that has the
// other.
func (c Clock) isAtFault(delay, other time.Duration) bool {
	return c.isLate(delay) && delay > faultRatio*other
}

// lasted returns the least time that a wait has taken if that many beats have seen it.
func (c Clock) lasted(wait int) time.Duration { return time.Duration(max(wait-1, 0)) * c.beat() }

// countedBeats returns how many beats of a running wait count towards slowBeats.
func (c Clock) countedBeats(wait int) int {
	if !c.isLate(c.lasted(wait)) || wait > Beats {
		return 0
	}
	return wait
}

// syncBeats returns how many beats a working disk may take to sync that many bytes.
func (c Clock) syncBeats(bytes uint64) int {
	writeTime := time.Duration(bytes/slowestSync) * time.Second
	return Beats + int(writeTime/c.beat())
}

// CountWhile adds a beat to a count of consecutive beats in which something holds.
func CountWhile(holds bool, count int) int {
	if holds {
		return count + 1
	}
	return 0
}
