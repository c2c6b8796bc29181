package clientio

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/settings"
)

// TestWhoIsStuck goes through the life of a client that has more to read than it takes.
func TestWhoIsStuck(t *testing.T) {
	now := time.Second
	o := Options{Clock: func() time.Duration { return now }, Throttle: 100}
	var b backlog
	must := func(want bool, queued int, blocked, burst bool) {
		t.Helper()
		if got, again := b.mustRead(&o, queued, blocked, burst); got != want || got != (again != core.Never) {
			t.Errorf("with %d bytes it must read: %v, again at %v", queued, got, again)
		}
	}
	input := true
	hasInput := func() bool { return input }
	must(false, 100, true, false)
	must(true, 101, true, false)
	now += minPatience - 1
	b.relent(now, hasInput)
	must(true, 101, true, false) // not yet
	must(true, 90, true, true)   // it has taken something, and the time begins anew
	now += minPatience - 1
	b.relent(now, hasInput)
	must(true, 90, true, true)
	now++
	input = false
	b.relent(now, hasInput)
	must(true, 90, true, true) // nothing more is to come: it can read
	input = true
	now += minPatience
	b.relent(now, hasInput)
	must(false, 90, true, true)
	must(false, 180, true, true)
	must(true, 181, true, true)
	must(false, 0, false, true)
	must(true, 1, true, true) // all had left, and the credit with it
}

func TestBacklog(t *testing.T) {
	now := time.Second
	o := Options{
		Clock: func() time.Duration { return now },
		Class: func(client core.ClientID) settings.OutputClass { return settings.OutputClass(client) },
	}
	o.OutputLimits[settings.PubSubOutput] = settings.OutputLimit{Hard: 100, Soft: 50, SoftSeconds: 10}
	const listener, normal = core.ClientID(settings.PubSubOutput), core.ClientID(settings.NormalOutput)
	var b backlog
	judge := func(client core.ClientID, queued int, want bool) {
		t.Helper()
		if overrun, again := b.judge(&o, client, queued); overrun != want || overrun != b.overrun && !overrun ||
			!overrun && b.beyondSoft != (again != core.Never) {
			t.Errorf("%d bytes at %v: %v, again at %v", queued, now, overrun, again)
		}
	}
	judge(normal, 1000, false)
	judge(listener, 99, false)
	now += 9 * time.Second
	judge(listener, 50, false)
	judge(listener, 49, false) // the time begins anew
	now += 9 * time.Second
	judge(listener, 99, false)
	now += 10 * time.Second
	judge(listener, 99, false)
	now++
	judge(listener, 50, true)
	b = backlog{}
	judge(listener, 100, true)
}
