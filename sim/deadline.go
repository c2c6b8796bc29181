package sim

import (
	"fmt"
	"math"
	"time"
)

// never is a world time that is never reached.
const never = math.MaxInt64

// deadline tracks the deadline of a host's process and its entries in the queue.
//
// A queue entry only means that the deadline should be checked, so entries never have to be
// removed. If the process has postponed its deadline or died, or its clock has slowed down, the
// check finds nothing due and adds at most one new entry. A deadline that is postponed on every
// event, such as a retransmission timeout, therefore costs one entry per period rather than one per
// event.
type deadline struct {
	at time.Duration // result of NextDeadline, on the host's clock
	// entries holds the world times of the queue entries, in strictly descending order. Unless
	// waiting is set, the last one is no later than the deadline.
	entries []int64
	// If covered is set, the next queue entry is early enough for any deadline at or after covers.
	// This lets arm return without converting to world time.
	covered bool
	covers  time.Duration
	// waiting is set while the deadline has expired and is in the backlog.
	waiting bool
	// spins counts the deadlines delivered at the world time spinAt.
	spins  int
	spinAt int64
}

// arm ensures that the queue has an entry no later than the deadline.
func (h *Host) arm() {
	d := &h.deadline
	if d.at == Never || d.waiting || d.covered && d.at >= d.covers {
		return
	}
	at := max(h.world.now, h.clock.worldTime(d.at))
	if at == never {
		return
	}
	if n := len(d.entries); n == 0 || d.entries[n-1] > at {
		d.entries = append(d.entries, at)
		h.world.queue.push(itemDeadline, item{at: at, host: h.index})
	}
	d.covered, d.covers = true, d.at
}

// checkDeadline handles a deadline entry from the queue.
func (h *Host) checkDeadline(it item) {
	d := &h.deadline
	d.entries, d.covered = d.entries[:len(d.entries)-1], false
	switch {
	case d.waiting:
	case h.due():
		d.waiting = true
		h.accept(it)
	default:
		h.arm()
	}
}

// due reports whether the process's deadline has passed.
func (h *Host) due() bool { return h.deadline.at <= h.Now() }

// deliverDeadline delivers EventDeadline, unless the deadline was postponed while it waited in the
// backlog.
func (h *Host) deliverDeadline() {
	d := &h.deadline
	d.waiting = false
	if !h.due() {
		h.arm()
		return
	}
	w := h.world
	if d.spinAt != w.now {
		d.spinAt, d.spins = w.now, 0
	}
	if d.spins++; d.spins > maxSpins {
		// The detail is part of the run's hash, so its wording must not change.
		detail := fmt.Sprintf("after %d deadlines at one instant the next is %v, and it is %v already", maxSpins, d.at, h.Now())
		w.fail(h, Stalled, "spin", detail, "")
		return
	}
	h.handle(&Event{Kind: EventDeadline})
}
