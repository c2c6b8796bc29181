package clientio

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
)

// TestStuckClient follows a client that reads more slowly than it is sent replies.
func TestStuckClient(t *testing.T) {
	now := time.Second
	o := Options{Clock: func() time.Duration { return now }, Throttle: 100}
	var b outputLimiter
	must := func(want bool, queued int, blocked, burst bool) {
		t.Helper()
		if got, again := b.mustRead(&o, queued, blocked, burst); got != want || got != (again != core.Never) {
			t.Errorf("mustRead(%d bytes) = %v, again at %v", queued, got, again)
		}
	}
	input := true
	hasInput := func() bool { return input }
	must(false, 100, true, false)
	must(true, 101, true, false)
	now += minStuckTimeout - 1
	b.creditIfStuck(now, hasInput)
	must(true, 101, true, false) // not yet
	must(true, 90, true, true)   // it has read something, so the timeout restarts
	now += minStuckTimeout - 1
	b.creditIfStuck(now, hasInput)
	must(true, 90, true, true)
	now++
	input = false
	b.creditIfStuck(now, hasInput)
	must(true, 90, true, true) // without pending input it is not stuck
	input = true
	now += minStuckTimeout
	b.creditIfStuck(now, hasInput)
	must(false, 90, true, true)
	must(false, 180, true, true)
	must(true, 181, true, true)
	must(false, 0, false, true)
	must(true, 1, true, true) // draining the output queue reset the credit
}

func TestOutputLimiter(t *testing.T) {
	now := time.Second
	o := Options{
		Clock: func() time.Duration { return now },
		Class: func(client core.ClientID) settings.OutputClass { return settings.OutputClass(client) },
	}
	o.OutputLimits[settings.PubSubOutput] = settings.OutputLimit{Hard: 100, Soft: 50, SoftSeconds: 10}
	const listener, normal = core.ClientID(settings.PubSubOutput), core.ClientID(settings.NormalOutput)
	var b outputLimiter
	checkLimits := func(client core.ClientID, queued int, want bool) {
		t.Helper()
		if overrun, again := b.checkLimits(&o, client, queued); overrun != want || overrun != b.overrun && !overrun ||
			!overrun && b.beyondSoft != (again != core.Never) {
			t.Errorf("%d bytes at %v: %v, again at %v", queued, now, overrun, again)
		}
	}
	checkLimits(normal, 1000, false)
	checkLimits(listener, 99, false)
	now += 9 * time.Second
	checkLimits(listener, 50, false)
	checkLimits(listener, 49, false) // the timer restarts
	now += 9 * time.Second
	checkLimits(listener, 99, false)
	now += 10 * time.Second
	checkLimits(listener, 99, false)
	now++
	checkLimits(listener, 50, true)
	b = outputLimiter{}
	checkLimits(listener, 100, true)
}
