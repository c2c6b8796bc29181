package server

import (
	"testing"
	"time"
)

// The clock advances by the time suspended and ignores other wall clock jumps. It never goes
// backward, even if the kernel's readings do.
func TestNodeClockAdvancesDuringSuspend(t *testing.T) {
	asked, suspended := 0, time.Minute
	began := time.Now()
	c := nodeClock{began: began, before: time.Minute, suspended: func() time.Duration { asked++; return suspended }}
	later := began.Add(time.Second)
	if got := c.at(later); got != time.Second || asked != 0 {
		t.Errorf("after a second: %v, and the system was asked %d times", got, asked)
	}
	c.ahead = -time.Hour // as if the wall clock had jumped since the last read
	if got := c.at(later); got != time.Second || asked != 1 {
		t.Errorf("after a jump of the wall clock: %v, and the system was asked %d times", got, asked)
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
