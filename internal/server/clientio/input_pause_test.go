package clientio

import (
	"testing"
	"time"
)

func TestInputResumesAfterAPause(t *testing.T) {
	const ms, never = time.Millisecond, time.Hour
	for name, test := range map[string]struct {
		// replyAfter and want count from the end of the pause.
		pause, replyAfter, want time.Duration
	}{
		"a short pause costs nothing":        {99 * ms, 0, 0},
		"the step that ends it replies":      {400 * ms, 0, 100 * ms},
		"the wait for a reset is bounded":    {time.Minute, 0, maxResetWait},
		"the reply waits for the disk":       {time.Minute, time.Second, time.Second + maxResetWait},
		"an earlier reply has shown nothing": {400 * ms, -300 * ms, 400 * ms},
		"no reply comes":                     {time.Minute, never, maxReplyWait},
	} {
		now := time.Hour
		p, c := newOutputPolicy(Options{Clock: func() time.Duration { return now }}, nil), &clientState{}
		end := now + test.pause
		p.setPaused(c, true)
		for p.decide(c, 0); c.slowed; p.decide(c, 0) {
			if now += ms; now == end+test.replyAfter {
				c.add(nil, false)
				p.decide(c, 0)
			}
			p.setPaused(c, now < end)
			c.hasGivenUp(now, func() bool { return false })
		}
		if got := now - end; got != test.want {
			t.Errorf("%s: the input resumes after %v, want %v", name, got, test.want)
		}
	}
}
