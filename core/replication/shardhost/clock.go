package shardhost

import "time"

// WatchClock drops the lease if the wall clock has jumped ahead of the monotonic clock since the
// last call, because the monotonic clock stops while the machine is suspended. It reports whether
// it has. wall is in Unix milliseconds.
func (h *Host) WatchClock(now time.Duration, wall int64) (dropped bool) {
	ahead := time.Duration(wall)*time.Millisecond - now
	dropped = h.machine != nil && ahead-h.wallAhead > h.maxClockJump()
	if dropped {
		h.machine.ExpireLease(now)
	}
	h.wallAhead = ahead
	return dropped
}

// maxClockJump returns the largest jump that keeps the lease. It is a small part of the margin
// between lease and grace period, which exists for clock drift. The wall clock counts milliseconds.
func (h *Host) maxClockJump() time.Duration {
	margin := h.node.Timing.Grace - h.node.Timing.Lease
	return min(max(margin/5, 2*time.Millisecond), 100*time.Millisecond)
}
