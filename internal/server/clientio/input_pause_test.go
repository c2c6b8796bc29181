package clientio

import (
	"log/slog"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
)

func TestInputResumesAfterAPause(t *testing.T) {
	const ms, never = time.Millisecond, time.Hour
	// The pause begins after gap. replyAfter and want count from its end.
	type stall struct{ gap, pause, replyAfter, want time.Duration }
	for name, stalls := range map[string][]stall{
		"a short pause costs nothing":        {{0, 99 * ms, 0, 0}},
		"the step that ends it replies":      {{0, 400 * ms, 0, 100 * ms}},
		"the wait for a reset is bounded":    {{0, time.Minute, 0, maxResetWait}},
		"the reply waits for the disk":       {{0, time.Minute, time.Second, time.Second + maxResetWait}},
		"an earlier reply has shown nothing": {{0, 400 * ms, -300 * ms, 400 * ms}},
		"no reply comes":                     {{0, time.Minute, never, maxReplyWait}, {0, time.Minute, never, 0}},
		"replies come again":                 {{0, 400 * ms, never, 400 * ms}, {repeatGap, 400 * ms, 0, 100 * ms}},
		"the pause repeats":                  {{0, 320 * ms, 0, 80 * ms}, {0, 320 * ms, 0, 10 * ms}, {0, 640 * ms, 0, 20 * ms}},
		"the next pause is much longer":      {{0, 320 * ms, 0, 80 * ms}, {0, 800 * ms, 0, 200 * ms}},
		"the next pause is much later":       {{0, 320 * ms, 0, 80 * ms}, {repeatGap, 320 * ms, 0, 80 * ms}},
	} {
		now := time.Hour
		p, c := newOutputPolicy(Options{
			Clock: func() time.Duration { return now }, IdleTimeout: time.Second,
			Class: func(core.ClientID) settings.OutputClass { return settings.NormalOutput },
		}, slog.New(slog.DiscardHandler)), &clientState{}
		for i, s := range stalls {
			now += s.gap
			end := now + s.pause
			p.setPaused(c, Stalled)
			for p.decide(c, 0); c.slowed; p.decide(c, 0) {
				if now += ms; now == end+s.replyAfter {
					c.add(nil, false)
					p.decide(c, 0)
				}
				if now >= end {
					p.setPaused(c, NotPaused)
				}
				c.hasGivenUp(now, func() bool { return false })
			}
			if got := now - end; got != s.want {
				t.Errorf("%s: after pause %d the input resumes in %v, want %v", name, i+1, got, s.want)
			}
			if p.now = now; s.pause >= longPause && p.timedOut(c) {
				t.Errorf("%s: after pause %d the client counts as idle", name, i+1)
			}
		}
	}
}

// The node runs the commands that it has buffered as soon as it learns of the drain.
func TestDrainWaitsForTheResetAfterAStall(t *testing.T) {
	for _, isReset := range []bool{false, true} {
		now := time.Hour
		p, c := newOutputPolicy(Options{Clock: func() time.Duration { return now }}, slog.New(slog.DiscardHandler)), &clientState{}
		drains := func() bool { return p.decide(c, 0)&doReportDrained != 0 }
		p.setPaused(c, Stalled)
		now += time.Minute
		c.add(nil, false)
		c.reportDrained = true
		if drains() {
			t.Fatal("the output drains in the step that ends the stall")
		}
		p.setPaused(c, AwaitingTurn)
		if drains() {
			t.Fatal("the output drains before a reset can arrive")
		}
		now += maxResetWait
		c.hasGivenUp(now, func() bool { return isReset })
		if got := drains(); got == isReset {
			t.Errorf("reset is %t, and drained is %t", isReset, got)
		}
	}
}
