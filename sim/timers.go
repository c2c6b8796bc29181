package sim

import "time"

// timers holds a host's pending timers.
type timers struct {
	slots []timer
	free  int32 // head of the free list, or -1
}

type timer struct {
	due   time.Duration // on the host's clock
	token uint64
	// generation identifies the slot's latest queue entry. Older entries are ignored.
	generation uint32
	scheduled  bool  // in the queue, rather than free or in the backlog
	next       int32 // next slot in the free list
}

// entry returns the token of the timer's queue entry: its generation and slot.
func (t *timer) entry(slot int32) uint64 { return uint64(t.generation)<<32 | uint64(slot) }

// setTimer sets a timer for the time due on the host's clock.
func (h *Host) setTimer(due time.Duration, token uint64) {
	slot := h.timers.free
	if slot < 0 {
		slot = int32(len(h.timers.slots))
		h.timers.slots = append(h.timers.slots, timer{})
	} else {
		h.timers.free = h.timers.slots[slot].next
	}
	t := &h.timers.slots[slot]
	t.due, t.token = due, token
	h.scheduleTimer(slot)
}

// scheduleTimer adds a queue entry for a timer and invalidates any earlier one.
func (h *Host) scheduleTimer(slot int32) {
	t := &h.timers.slots[slot]
	t.generation++
	t.scheduled = true
	at := max(h.world.now, h.clock.worldTime(t.due))
	h.world.queue.push(itemTimer, item{at: at, host: h.index, token: t.entry(slot)})
}

// timerReached handles a timer entry from the queue.
func (h *Host) timerReached(it item) {
	slot := int32(uint32(it.token))
	t := &h.timers.slots[slot]
	if t.entry(slot) == it.token {
		t.scheduled = false
		h.accept(it)
	}
}

// release frees the slot of a timer that has fired and returns its token.
func (t *timers) release(slot int32) uint64 {
	s := &t.slots[slot]
	s.next, t.free = t.free, slot
	return s.token
}

// reschedule recomputes the world times of all timers and the deadline after the clock's rate has
// changed.
func (h *Host) reschedule() {
	for slot := range h.timers.slots {
		if h.timers.slots[slot].scheduled {
			h.scheduleTimer(int32(slot))
		}
	}
	h.deadline.covered = false
	h.arm()
}

// clear cancels all timers.
func (t *timers) clear() {
	t.free = -1
	for slot := range t.slots {
		s := &t.slots[slot]
		s.generation++
		s.scheduled = false
		s.next, t.free = t.free, int32(slot)
	}
}
