package clientio

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/core"
)

// coalescer decides when the loop pauses to let input accumulate, as a network card delays its
// interrupts.
//
// A loop that keeps up with many clients wakes for every one or two requests. Waking costs about as
// much as a request, and a small batch runs with cold caches. The coalescer samples the latest
// inputs, and asks for a pause only if several will arrive meanwhile and no client sends often
// enough to be slowed much.
type coalescer struct {
	// began is when the sample began, inputs is its size, and sent has each client's part of it.
	began  time.Duration
	inputs int
	sent   []uint16
	// busiest is the largest number in sent.
	busiest int
	// disturbed is set if the sample had other events. They may be acknowledgements or syncs for
	// which replies wait, so a pause would delay a write twice.
	disturbed bool
	// The previous sample decided on this pause after each batch of fewer than smallBatch inputs.
	pause      time.Duration
	smallBatch int
}

const (
	sampleSize = 256
	// maxGap is the longest average time between two inputs at which the loop pauses.
	maxGap = 40 * time.Microsecond
	// maxPause limits the delay of a request.
	maxPause = 150 * time.Microsecond
	// pauseDivisor limits a pause to a part of the time between two inputs of the busiest client.
	pauseDivisor = 5
	// fullBatch is the number of inputs from which a larger batch saves little.
	fullBatch = 16
	// timerSlack is how much longer than requested Linux lets a thread sleep by default.
	timerSlack = 50 * time.Microsecond
)

// disturb records an event that is not from a client.
func (c *coalescer) disturb() { c.disturbed, c.pause = true, 0 }

// onInputs records the client input of an iteration.
func (c *coalescer) onInputs(inputs []core.ClientInput, clock func() time.Duration) {
	for i := range inputs {
		client := int(inputs[i].Client)
		if client >= len(c.sent) {
			c.sent = append(c.sent, make([]uint16, client+1-len(c.sent))...)
		}
		c.sent[client]++
		c.busiest = max(c.busiest, int(c.sent[client]))
	}
	if c.inputs += len(inputs); c.inputs < sampleSize {
		return
	}
	now := clock()
	next := coalescer{began: now, sent: c.sent}
	if elapsed := now - c.began; !c.disturbed && elapsed <= maxGap*time.Duration(c.inputs) {
		next.pause = min(maxPause, elapsed/time.Duration(c.busiest*pauseDivisor))
		// If a third of the clients were in one batch, the loop is the bottleneck.
		next.smallBatch = min(fullBatch, c.inputs/c.busiest/3)
	}
	clear(c.sent)
	*c = next
}

// pauseAfter returns how long to pause after a batch of that many inputs.
func (c *coalescer) pauseAfter(inputs int) time.Duration {
	if inputs == 0 || inputs >= c.smallBatch || c.pause <= timerSlack {
		return 0
	}
	return c.pause
}

// coalesce pauses before a wait that may take until timeout, and returns what is left of it.
func (d *epollDriver) coalesce(inputs int, timeout time.Duration) time.Duration {
	pause := d.coalescer.pauseAfter(inputs)
	if pause == 0 || pause > timeout || !d.options.Coalesce {
		return timeout
	}
	// The thread keeps its processor, because giving it up would cost what the pause saves.
	sleep := unix.NsecToTimespec(int64(pause - timerSlack))
	// a signal only ends it early
	_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&sleep)), 0, 0)
	if timeout == core.Never {
		return timeout
	}
	return timeout - pause
}
