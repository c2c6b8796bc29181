package redis

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// interval is the closed time interval from Low to High.
type interval = checker.Interval

// exactly returns the interval that contains only d.
func exactly(d time.Duration) interval { return interval{Low: d, High: d} }

// clockRounding is the error that results from a server counting whole milliseconds.
var clockRounding = interval{Low: -time.Millisecond, High: time.Millisecond}

// intersect returns the intersection of two intervals and reports whether it is non-empty.
func intersect(a, b interval) (interval, bool) {
	both := interval{Low: max(a.Low, b.Low), High: min(a.High, b.High)}
	return both, both.Low <= both.High
}

// milliseconds converts n milliseconds to a Duration, saturating on overflow.
func milliseconds(n int64) time.Duration {
	const limit = math.MaxInt64 / int64(time.Millisecond)
	return time.Duration(min(max(n, -limit), limit)) * time.Millisecond
}
