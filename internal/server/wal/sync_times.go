package wal

import (
	"fmt"
	"strconv"
	"time"
)

// syncBounds are the upper bounds of the buckets of syncTimes. They are close together around one
// second, from which writes wait under appendfsync everysec.
var syncBounds = [...]time.Duration{
	250 * time.Microsecond, time.Millisecond, 4 * time.Millisecond, 16 * time.Millisecond, 64 * time.Millisecond,
	250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second, 8 * time.Second,
}

// syncTimes is a histogram of the syncs that have ended.
type syncTimes struct {
	count int64
	total time.Duration
	// atMost counts the syncs that took at most each of syncBounds.
	atMost [len(syncBounds)]int64
}

func (s *syncTimes) record(took time.Duration) {
	s.count++
	s.total += took
	for i, bound := range syncBounds {
		if took <= bound {
			s.atMost[i]++
		}
	}
}

// String returns the histogram in the form that INFO has for the waits of clients.
func (s *syncTimes) String() string {
	text := fmt.Appendf(make([]byte, 0, 256), "count=%d,usec=%d", s.count, s.total.Microseconds())
	for i, bound := range syncBounds {
		text = strconv.AppendInt(append(text, ",le_"...), bound.Microseconds(), 10)
		text = strconv.AppendInt(append(text, '='), s.atMost[i], 10)
	}
	return string(text)
}
