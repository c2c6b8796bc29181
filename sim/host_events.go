package sim

import "strings"

// accept delivers an item to the process, or adds it to the backlog if the host is paused or busy.
func (h *Host) accept(it item) {
	switch {
	case h.process == nil:
		h.discard(it)
	case h.paused > 0 || h.backlog.len() > 0 || h.world.now < h.busy:
		h.delayed++
		h.backlog.push(it)
		h.wake()
	default:
		h.deliver(it)
	}
}

// discard drops an item for a host that is down.
func (h *Host) discard(it item) {
	switch it.kind() {
	case itemDelivery:
		h.world.network.Discard(it.delivery)
	case itemInput:
		h.world.note(h, ActionLostInput, strings.Join(h.world.inputs[it.token].args, " "))
	}
}

// wake schedules the delivery of the next item in the backlog.
func (h *Host) wake() {
	if h.waking || h.paused > 0 || h.backlog.len() == 0 {
		return
	}
	h.waking = true
	h.wakes++
	h.world.queue.push(itemWake, item{at: max(h.world.now, h.busy), host: h.index, token: h.wakes})
}

// woken delivers the first item in the backlog and schedules the next one after everything else
// that is due at this instant.
func (h *Host) woken(number uint64) {
	if number != h.wakes || !h.waking {
		return
	}
	h.waking = false
	if h.paused > 0 || h.process == nil || h.backlog.len() == 0 {
		return
	}
	h.deliver(h.backlog.pop())
	h.wake()
}

// deliver converts an item to an event for the process.
func (h *Host) deliver(it item) {
	switch it.kind() {
	case itemDelivery:
		h.world.network.Receive(it.delivery)
	case itemDeadline:
		h.deliverDeadline()
	case itemTimer:
		h.handle(&Event{Kind: EventTimer, Token: h.timers.release(int32(it.token))})
	case itemInput:
		h.handle(&Event{Kind: EventInput, Args: h.world.inputs[it.token].args})
	}
}

// handle records an event and passes it to the process.
func (h *Host) handle(e *Event) {
	w := h.world
	w.events++
	w.received(h, e)
	w.running = h
	if h.fuse.calls == 0 {
		h.process.Handle(*e)
	} else if h.handleUntilStruck(e) {
		w.running = nil
		h.strike(h.fuse.kills)
		w.eventDone(nil)
		return
	}
	h.finishEvent()
}

// finishEvent runs after Handle or Boot. It updates the deadline, carries out a requested exit, and
// checks the invariants.
func (h *Host) finishEvent() {
	w := h.world
	h.deadline.at = h.process.NextDeadline()
	w.running = nil
	w.hash.word(uint64(h.deadline.at))
	if h.slow+h.syncing > 0 {
		h.busy = w.now + int64(h.slow+h.syncing)
		h.syncing = 0
	}
	if h.exiting {
		h.exit()
	} else {
		h.arm()
	}
	w.eventDone(h)
}
