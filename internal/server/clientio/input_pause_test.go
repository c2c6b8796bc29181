package clientio

import (
	"log/slog"
	"testing"
	"time"
)

// The node runs the commands that it has buffered as soon as it learns of the drain.
func TestProbeDelaysTheDrainAndTheInput(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		resetWait, want time.Duration
		isReset         bool
	}{
		"no probe":                        {},
		"the client is still there":       {resetWait: 100 * ms, want: 100 * ms},
		"the wait for a reset is bounded": {resetWait: time.Minute, want: maxResetWait},
		"the client has gone":             {resetWait: 100 * ms, want: 100 * ms, isReset: true},
	} {
		now := time.Hour
		p := newOutputPolicy(Options{Clock: func() time.Duration { return now }}, slog.New(slog.DiscardHandler))
		c := &clientState{hungUp: true} // that ends a pause, but not a probe
		p.requestDrain(c, test.resetWait)
		now += time.Second // the step is slow, so the reply is written late
		written, hasGivenUp := now, false
		for p.decide(c, 0)&doReportDrained == 0 && !hasGivenUp {
			if !c.slowed {
				t.Fatalf("%s: the driver reads during the probe", name)
			}
			now += ms
			hasGivenUp = c.hasGivenUp(now, func() bool { return test.isReset })
		}
		if took := now - written; took != test.want || hasGivenUp != test.isReset || c.reportDrained != test.isReset {
			t.Errorf("%s: after %v, given up is %t and drained is %t", name, took, hasGivenUp, !c.reportDrained)
		}
	}
}

func TestPauseIsNotIdleTime(t *testing.T) {
	now := time.Hour
	p := newOutputPolicy(Options{Clock: func() time.Duration { return now }, IdleTimeout: time.Second}, slog.New(slog.DiscardHandler))
	c := &clientState{active: now}
	p.setPaused(c, true)
	now += time.Minute
	p.setPaused(c, false)
	if p.now = now; p.timedOut(c) {
		t.Error("the client counts as idle")
	}
}
