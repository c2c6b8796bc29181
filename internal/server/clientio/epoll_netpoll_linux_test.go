package clientio

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
)

func TestWhenNetpollModeIsOn(t *testing.T) {
	var w netpollWait
	now := time.Now()
	expect := func(what string, waits int, gap time.Duration, want bool) {
		t.Helper()
		var on bool
		for range waits {
			now = now.Add(gap)
			on = w.recordWait(now)
		}
		if on != want {
			t.Errorf("%s: netpoll mode is %t", what, on)
		}
	}
	expect("an idle loop", 2, longWait, true)
	expect("a few messages", idleWaits, time.Microsecond, true)
	expect("more traffic", 1, time.Microsecond, false)
	expect("a gap between two bursts", 1, longWait, false)
	expect("idle again", 1, longWait, true)
	expect("steady traffic", 2*idleWaits, time.Millisecond, false)
	w.recordWake(now)
	expect("one wake-up", 1, time.Microsecond, false)
	w.recordWake(now)
	expect("frequent wake-ups", 1, time.Microsecond, true)
	expect("after the wake-ups", 1, netpollWindow, false)
}

// A wake-up and a timeout both end a wait, in netpoll mode and outside it.
func TestWaitsEndInBothModes(t *testing.T) {
	p, err := newPoller()
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	for _, netpoll := range []bool{false, true, false, true} {
		wait := func(timeout time.Duration) (events int) {
			p.idle, p.briefWaits, p.until = false, idleWaits, time.Time{}
			if netpoll {
				p.until = time.Now().Add(time.Hour)
			}
			return len(p.wait(timeout))
		}
		for range 25 {
			go p.wake()
			for waits := 1; wait(core.Never) == 0; waits++ {
				if waits > 1000 { // a signal also ends a wait
					t.Fatal("wake does not end the wait")
				}
			}
		}
		began := time.Now()
		if n := wait(2 * time.Millisecond); n != 0 || (netpoll && time.Since(began) < 2*time.Millisecond) {
			t.Errorf("netpoll mode %t: %d events after %v", netpoll, n, time.Since(began))
		}
		if registered := p.file != nil; registered != netpoll {
			t.Errorf("netpoll mode %t: the runtime has the descriptor: %t", netpoll, registered)
		}
	}
}

func TestOnlyWakeCountsTowardsNetpollMode(t *testing.T) {
	p, err := newPoller()
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	p.interrupt()
	if events := p.wait(0); len(events) != 1 || !p.lastWake.IsZero() {
		t.Errorf("after an interrupt: %d events, and a wake-up at %v", len(events), p.lastWake)
	}
	p.wake()
	if events := p.wait(0); len(events) != 1 || p.lastWake.IsZero() {
		t.Errorf("after a wake: %d events, and a wake-up at %v", len(events), p.lastWake)
	}
}

func TestLateParkReturnsTheEventsThatHaveArrived(t *testing.T) {
	p, err := newPoller()
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	if !p.enterNetpoll() {
		t.Fatal("the runtime does not accept the descriptor")
	}
	p.lastWait = time.Now().Add(-time.Minute)
	p.wake()
	if n := p.park(time.Second); n != 1 {
		t.Errorf("%d events, want the wake-up", n)
	}
}
