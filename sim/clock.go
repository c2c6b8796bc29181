package sim

import (
	"fmt"
	"math"
	"math/bits"
	"time"
)

// Never is the deadline of a process that has no timeout pending.
const Never = time.Duration(math.MaxInt64)

// million is the denominator of rates in parts per million.
const million = 1_000_000

// driftLimit bounds a clock's drift, in parts per million, so that it never stops or runs
// backwards.
const driftLimit = million / 2

// stopped is the drift of a suspended host's clock, which is the only one beyond driftLimit.
const stopped = -million

// monotonicClock is a host's monotonic clock. It runs at its own rate and never jumps.
//
// It is piecewise linear. Within the current piece, at world time w,
//
//	read(w) = start + floor((w - origin) · rate / 10⁶)
//
// A change of rate starts a new piece at the same reading, so readings never decrease. All
// arithmetic is exact and uses integers, so a seed gives the same readings on every architecture.
type monotonicClock struct {
	origin int64 // world time at which the current piece began
	start  int64 // reading at that time
	// rate is 10⁶ + drift: the nanoseconds that this clock advances in a millisecond of world time.
	// It is within driftLimit of million, or 0 while the clock is stopped.
	rate int64
}

func newMonotonicClock(world int64, reading time.Duration, drift int64) monotonicClock {
	c := monotonicClock{origin: world, start: int64(reading), rate: million}
	c.setDrift(world, drift)
	return c
}

// read returns the clock's reading at a world time, which must not precede c.origin.
func (c *monotonicClock) read(world int64) time.Duration {
	elapsed := world - c.origin
	if c.rate == million {
		return time.Duration(c.start + elapsed)
	}
	// Compute floor(elapsed·rate/10⁶) in two parts, each of which fits in 64 bits.
	whole, rest := elapsed/million, elapsed%million
	return time.Duration(c.start + whole*c.rate + rest*c.rate/million)
}

// worldTime returns the earliest world time, not before c.origin, at which the clock shows at least
// reading. It is the exact inverse of read: one nanosecond earlier the clock shows less. It returns
// math.MaxInt64 if the result would overflow.
func (c *monotonicClock) worldTime(reading time.Duration) int64 {
	if reading == Never {
		return math.MaxInt64
	}
	if int64(reading) <= c.start {
		return c.origin
	}
	if c.rate == million {
		if elapsed := int64(reading) - c.start; elapsed >= 0 && elapsed <= math.MaxInt64-c.origin {
			return c.origin + elapsed
		}
		return math.MaxInt64
	}
	// For integers, floor(e·rate/10⁶) >= d if and only if e >= ceil(d·10⁶/rate).
	high, low := bits.Mul64(uint64(reading)-uint64(c.start), million)
	rate := uint64(c.rate)
	low, carry := bits.Add64(low, rate-1, 0)
	high += carry
	if high >= rate {
		return math.MaxInt64
	}
	elapsed, _ := bits.Div64(high, low, rate)
	if elapsed > uint64(math.MaxInt64-c.origin) {
		return math.MaxInt64
	}
	return c.origin + int64(elapsed)
}

// setDrift starts a new piece at the given world time, with a drift in parts per million.
func (c *monotonicClock) setDrift(world, drift int64) {
	if drift < -driftLimit && drift != stopped || drift > driftLimit {
		panic(fmt.Sprintf("sim: a drift of %d parts per million is beyond ±%d", drift, driftLimit))
	}
	c.start = int64(c.read(world))
	c.origin = world
	c.rate = million + drift
}
