package keyspace

import (
	"runtime"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// BenchmarkOneDatabase fills one table, a window of keys at a time, as pipelining clients would. It
// measures the thread's CPU time, so that other processes do not count as long steps.
func BenchmarkOneDatabase(b *testing.B) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	now := func() time.Duration {
		var at unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &at); err != nil {
			b.Fatal(err)
		}
		return time.Duration(at.Nano())
	}
	s, value := New(1), []byte("ten bytes.")
	var keys [windowKeys][]byte
	var longest time.Duration
	began := now()
	for done, last := 0, began; done < b.N; done += len(keys) {
		for i := range keys {
			keys[i] = strconv.AppendInt(append(keys[i][:0], "key:"...), int64(done+i), 10)
			s.Expect(0, keys[i])
		}
		s.Prefetch()
		for _, key := range keys {
			s.ApplyBorrowed(&Mutation{Kind: Set, Standalone: true, Key: key, Value: value})
		}
		s.EndWindow()
		end := now()
		longest, last = max(longest, end-last), end
	}
	b.ReportMetric(float64(now()-began)/float64(s.Len()), "ns/op")
	b.ReportMetric(float64(longest.Microseconds()), "µs/longest-window")
	b.ReportMetric(float64(s.Memory().Total())/float64(s.Len()), "B/key")
}
