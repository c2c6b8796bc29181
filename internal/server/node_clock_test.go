package server

import (
	"testing"
	"time"
)

// The clock goes on by the time for which the machine was suspended, and by nothing else that the wall clock does. A small error of the system's answers does not turn it back.
func TestNodeClockGoesOnInSuspension(t *testing.T) {
	asked, suspended := 0, time.Minute
	began := time.Now()
	c := nodeClock{began: began, before: time.Minute, suspended: func() time.Duration { asked++; return suspended }}
	later := began.Add(time.Second)
	if got := c.at(later); got != time.Second || asked != 0 {
		t.Errorf("after a second: %v, and the system was asked %d times", got, asked)
	}
	c.ahead = -time.Hour // as if the wall clock had jumped by that since the last look
	if got := c.at(later); got != time.Second || asked != 1 {
		t.Errorf("behind a jump of the wall clock: %v, and the system was asked %d times", got, asked)
	}
	suspended, c.ahead = suspended+5*time.Second, -5*time.Second
	if got := c.at(later); got != 6*time.Second || asked != 2 {
		t.Errorf("after a suspension of five seconds: %v, and the system was asked %d times", got, asked)
	}
	suspended, c.ahead = time.Minute, time.Hour
	if got := c.at(later); got != 6*time.Second {
		t.Errorf("the clock was turned back to %v", got)
	}
}
