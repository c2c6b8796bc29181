package server

import "time"

// nodeClock is the node's monotonic clock. Unlike Go's it goes on while the machine is suspended: what a primary was promised for a second is over then, and another node may have
// taken its place. To ask the system each time would cost more than a command. So it is asked when the wall clock has gone another way than the monotonic one, as it does then.
// It belongs to the loop.
type nodeClock struct {
	began time.Time
	// suspended returns for how long the machine has been suspended since it has started, and before is what that was at began.
	suspended func() time.Duration
	before    time.Duration
	// slept is how long that was since began, ahead by how much the wall clock was ahead of the monotonic one when the system was asked.
	slept, ahead time.Duration
}

func newNodeClock() nodeClock {
	return nodeClock{began: time.Now(), suspended: suspendedFor, before: suspendedFor()}
}

// clockTolerance is how far the two clocks may part before the system is asked: less than leases allow for, and more than the wall clock is adjusted by between two looks.
const clockTolerance = 10 * time.Millisecond

// at returns what the clock shows at an instant of the present.
func (c *nodeClock) at(now time.Time) time.Duration {
	awake := now.Sub(c.began)
	if ahead := now.Round(0).Sub(c.began.Round(0)) - awake; (ahead - c.ahead).Abs() > clockTolerance {
		c.ahead, c.slept = ahead, max(c.suspended()-c.before, c.slept)
	}
	return awake + c.slept
}

func (c *nodeClock) now() time.Duration { return c.at(time.Now()) }
