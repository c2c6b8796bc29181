package simcommand

import (
	"fmt"
	"time"
)

// runBar shows the progress of a run. It has a step for each virtual second until the faults end,
// and one for the recovery, whose length is not known.
type runBar struct {
	Bar
	seconds int64
}

// newRunBar starts the bar of a run whose faults end after a duration, or a spinner if that is 0.
func newRunBar(s *Session, duration time.Duration) runBar {
	seconds := int64(duration / time.Second)
	if seconds == 0 {
		return runBar{Bar: s.NewBar("running", 0)}
	}
	return runBar{s.NewBar("running", seconds+1), seconds}
}

func (b runBar) progress(virtual time.Duration) {
	if b.seconds > 0 {
		b.Set(min(int64(virtual/time.Second), b.seconds))
	}
	b.Describe(fmt.Sprintf("virtual time %v", virtual.Truncate(time.Second)))
}
