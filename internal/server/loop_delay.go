package server

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
)

// loopDelay measures for how long the event loop did not look at its events: because the process
// did not run, a command was long, or a write blocked. An acknowledgement that lies in a socket
// meanwhile must not count against the replica that sent it.
//
// The loop cannot see when an event arrived, only that it is late for a deadline. It therefore wakes
// every delayProbe while replies wait.
type loopDelay struct {
	// due is when the next step should begin at the latest.
	due     time.Duration
	probeAt time.Duration
	// recent are the delays that have ended in the last delayWindow, oldest first.
	recent []timeSpan
	total  time.Duration
}

type timeSpan struct{ from, to time.Duration }

const (
	delayProbe = 10 * time.Millisecond
	// leastDelay is the shortest delay that counts. A busy loop has many shorter ones.
	leastDelay  = 20 * time.Millisecond
	delayWindow = 10 * time.Second
)

// sleepUntil returns when a loop with that deadline must wake.
func (d *loopDelay) sleepUntil(deadline time.Duration, repliesWait bool) time.Duration {
	if repliesWait {
		if d.probeAt <= d.due { // keep a pending probe, because a new deadline may cost a system call
			d.probeAt = d.due + delayProbe
		}
		deadline = min(deadline, d.probeAt)
	}
	d.due = max(d.due, deadline)
	return deadline
}

// runs records that the loop has woken or begins a step.
func (d *loopDelay) runs(now time.Duration) {
	if d.due > 0 && now-d.due >= leastDelay {
		d.recent = slices.DeleteFunc(d.recent, func(s timeSpan) bool { return s.to < now-delayWindow })
		d.recent = append(d.recent, timeSpan{d.due, now})
		d.total += now - d.due
	}
	d.due = now
}

// since returns the loop's delay since a recent time.
func (d *loopDelay) since(from time.Duration) (sum time.Duration) {
	for i := len(d.recent) - 1; i >= 0 && d.recent[i].to > from; i-- {
		sum += d.recent[i].to - max(d.recent[i].from, from)
	}
	return sum
}

// fields returns the fields of INFO cpu.
func (d *loopDelay) fields() []command.Field {
	percent := 100 * d.since(d.due-delayWindow) / delayWindow
	return []command.Field{
		{Name: "ember_loop_delay_seconds", Value: strconv.FormatFloat(d.total.Seconds(), 'f', 3, 64)},
		{Name: "ember_loop_recent_delay_percent", Value: strconv.Itoa(int(percent))},
	}
}
