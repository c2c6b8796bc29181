package clientio

import (
	"testing"
	"time"
)

// A wait of less than a millisecond reports events and does not end early, with either system call.
func TestBriefWait(t *testing.T) {
	const timeout = 200 * time.Microsecond
	for _, noPwait2 := range []bool{false, true} {
		p, err := newPoller()
		if err != nil {
			t.Fatal(err)
		}
		defer p.close()
		p.noPwait2 = noPwait2
		var longest time.Duration
		for range 5 { // a signal may interrupt one
			began := time.Now()
			if events := p.wait(timeout); len(events) > 0 {
				t.Fatalf("events %v", events)
			}
			longest = max(longest, time.Since(began))
		}
		p.wake()
		if events := p.wait(timeout); longest < timeout || len(events) != 1 {
			t.Errorf("noPwait2 %v: waited at most %v, and got %d events for a wake-up", noPwait2, longest, len(events))
		}
	}
}

// The second poller gets the descriptors that the first has closed.
func TestLateWakeReachesNoOtherFile(t *testing.T) {
	closed := check(newPoller())
	closed.close()
	next := check(newPoller())
	defer next.close()
	closed.wake()
	if events := next.wait(0); len(events) > 0 {
		t.Errorf("another poller has the events %v", events)
	}
}
