package server

import "time"

// nodeClock is the node's monotonic clock. Unlike Go's, it advances while the machine is suspended,
// because a primary's lease expires during that time and another node may take over. Asking the
// kernel on every read would cost more than a command, so it asks only when the wall clock has
// diverged from the monotonic clock, as it does after a suspend. It belongs to the loop.
type nodeClock struct {
	began time.Time
	// suspended returns the total time that the machine has been suspended since it booted.
	suspended func() time.Duration
	// before is the result of suspended at began.
	before time.Duration
	// slept is the time suspended since began. ahead is how far the wall clock was ahead of the
	// monotonic clock when slept was last updated.
	slept, ahead time.Duration
}

func newNodeClock() nodeClock {
	return nodeClock{began: time.Now(), suspended: suspendedFor, before: suspendedFor()}
}

// clockTolerance is how far the two clocks may diverge before the kernel is asked. It is less than
// the margin of a lease, and more than the wall clock is slewed between two reads.
const clockTolerance = 10 * time.Millisecond

// at converts now, a fresh result of time.Now, to the node's time.
func (c *nodeClock) at(now time.Time) time.Duration {
	awake := now.Sub(c.began)
	if ahead := now.Round(0).Sub(c.began.Round(0)) - awake; (ahead - c.ahead).Abs() > clockTolerance {
		c.ahead, c.slept = ahead, max(c.suspended()-c.before, c.slept)
	}
	return awake + c.slept
}

func (c *nodeClock) now() time.Duration { return c.at(time.Now()) }
