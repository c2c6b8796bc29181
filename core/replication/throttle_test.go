package replication

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/step"
)

// throttleRun is what clients got while a replica outside the in-sync set was behind.
type throttleRun struct {
	// slowed is for how long writes were slowed, and written the bytes of that time.
	slowed  time.Duration
	written int
	longest time.Duration
	events  []step.LogEventKind
}

// runThrottle lets clients write bursts as fast as they may, until the throttle ends or for ten seconds.
// The replica has received a number of bytes after each time.
func runThrottle(t *testing.T, received func(time.Duration) int, burst int) (run throttleRun) {
	const tick, size = 10 * time.Millisecond, 10_000
	m, f, _ := primaryWithLink(t)
	m.shard.InSync = m.shard.InSync[:1]
	m.start.Report = func(e step.LogEvent) { run.events = append(run.events, e.Event) }
	value := make([]byte, size)
	for !f.throttle.IsOn() {
		m.Append(m.now, value, 1)
		m.throttleIfBehind(f)
	}
	for wroteAt := m.now; f.throttle.IsOn() && run.slowed < 10*time.Second; {
		m.now += tick
		run.slowed += tick
		acknowledge(m, f, uint64(received(run.slowed)/size))
		if run.slowed%m.options.beat() == 0 {
			m.reviewThrottle(f)
		}
		run.longest = max(run.longest, m.now-wroteAt)
		for f.throttle.IsOn() && !m.WritesPaused() {
			wroteAt = m.now
			run.written += burst
			for range burst / size {
				m.Append(m.now, value, 1)
			}
		}
	}
	return run
}

func bytesIn(d time.Duration, rate int) int { return int(d.Milliseconds() * int64(rate) / 1000) }

func TestThrottleIsASteadyRateWithAFloor(t *testing.T) {
	for name, test := range map[string]struct {
		// The replica receives rate, and clients get want, in bytes per second.
		rate, burst, want int
		longest           time.Duration
		givesUp           bool
	}{
		"half of what the replica receives": {4_000_000, 100_000, 2_000_000, 100 * time.Millisecond, false},
		"the floor":                         {800_000, 10_000, health.ThrottleFloor, 200 * time.Millisecond, false},
		"a replica below the floor":         {250_000, 100_000, health.ThrottleFloor, 200 * time.Millisecond, true},
		"a replica that receives nothing":   {0, 10_000, health.ThrottleFloor, 200 * time.Millisecond, true},
		"bursts that the link cannot carry": {2_000_000, 4_000_000, 4_000_000, time.Second, true},
	} {
		run := runThrottle(t, func(after time.Duration) int { return bytesIn(after, test.rate) }, test.burst)
		got := int(float64(run.written) / run.slowed.Seconds())
		if got < test.want*8/10 || got > test.want*15/10 || run.longest > test.longest {
			t.Errorf("%s: clients write %d bytes per second, and wait up to %v", name, got, run.longest)
		}
		gaveUp := run.slowed < 3*time.Second && run.events[len(run.events)-1] == step.WritesNoLongerSlowed
		if gaveUp != test.givesUp || run.events[0] != step.WritesSlowed {
			t.Errorf("%s: writes are slowed for %v, and the log has %v", name, run.slowed, run.events)
		}
	}
}

// Giving up would make the full sync begin again, so a long one might never end.
func TestThrottleOutlastsAShortDipOfTheLink(t *testing.T) {
	const before, dip = 3 * time.Second, 4 * time.Second
	run := runThrottle(t, func(after time.Duration) int {
		inDip := min(max(after-before, 0), dip)
		return bytesIn(after-inDip, 4_000_000) + bytesIn(inDip, health.ThrottleFloor/2)
	}, 10_000)
	if run.slowed < 10*time.Second {
		t.Errorf("the primary gives the throttle up after %v", run.slowed)
	}
}
