package clientio

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/core"
)

// spinner decides when the loop polls instead of sleeping.
//
// If a single client sends one write after another to a primary, the loop waits twice for each: for
// the replica, and for the client. Both waits may be shorter than it takes a core to fall asleep
// and wake up again. With several clients the loop has other work meanwhile, so it never spins.
type spinner struct {
	// client sent the latest input, and answered is set if a stream has had input since.
	client   core.ClientID
	answered bool
	// lockstep is set while one client and the streams take turns.
	lockstep bool
	// skip is the number of waits to sleep through after a futile spin. penalty is the next such
	// number, so that a distant peer or a crowded machine costs almost nothing.
	skip, penalty int
}

const (
	// maxSpin is how long the loop polls before it sleeps.
	maxSpin    = 200 * time.Microsecond
	maxPenalty = 1024
)

// onInputs records the client input of an iteration.
func (s *spinner) onInputs(inputs []core.ClientInput) {
	if len(inputs) > 0 {
		s.lockstep = len(inputs) == 1 && inputs[0].Client == s.client && s.answered
		s.client, s.answered = inputs[0].Client, false
	}
}

// spins reports whether the next wait should begin with a spin.
func (s *spinner) spins() bool {
	if s.lockstep && s.skip > 0 {
		s.skip--
		return false
	}
	return s.lockstep
}

// onSpun records whether a spin ended in time, with an event or at the loop's deadline.
func (s *spinner) onSpun(inTime bool) {
	if inTime {
		s.penalty = s.penalty * 7 / 8
		return
	}
	s.lockstep, s.skip, s.penalty = false, s.penalty, min(2*s.penalty+1, maxPenalty)
}

// poll waits for events like poller.wait, but may return early without any.
func (d *epollDriver) poll(timeout time.Duration) (events []unix.EpollEvent) {
	if timeout == 0 || !d.spinner.spins() {
		return d.poller.wait(timeout)
	}
	var spun time.Duration
	for began := time.Now(); len(events) == 0 && spun < min(timeout, maxSpin); spun = time.Since(began) {
		// the peer may be waiting for this core
		_, _, _ = unix.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0)
		events = d.poller.wait(0)
	}
	d.spinner.onSpun(spun < maxSpin)
	return events
}
