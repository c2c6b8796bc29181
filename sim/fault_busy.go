package sim

import "time"

// A BusyProcess is a Process with a second thread, which keeps running while a FaultBusy holds up
// the first. Such a thread typically tells the peers that the process is alive.
type BusyProcess interface {
	Process
	// Busy is called when the fault begins, and again after the time that it returns, unless that
	// is not positive. took is how long the process has been busy, by the host's clock. Busy may
	// send, but must not change the state that Handle works on.
	Busy(took time.Duration) (again time.Duration)
}

// longStep is the state of the FaultBusy faults of a host.
type longStep struct {
	// faults counts the active ones.
	faults int
	// began is when the first of them began, by the host's clock.
	began time.Duration
	// number identifies the step, so that an itemBusy of an earlier one does nothing.
	number uint64
}

// setBusy follows a change in the number of active FaultBusy faults.
func (h *Host) setBusy(faults int) {
	if h.longStep.faults == 0 && faults > 0 {
		h.longStep.began = h.Now()
		h.longStep.number++
		h.world.queue.push(itemBusy, item{at: h.world.now, host: h.index, token: h.longStep.number})
	}
	h.longStep.faults = faults
}

// runBusy runs the second thread of a busy process. A FaultPause stops that thread for the rest of
// the step.
func (h *Host) runBusy(number uint64) {
	process, ok := h.process.(BusyProcess)
	if !ok || number != h.longStep.number || h.longStep.faults == 0 || h.paused > h.longStep.faults {
		return
	}
	w := h.world
	w.running = h
	again := process.Busy(h.Now() - h.longStep.began)
	w.running = nil
	if again > 0 {
		w.queue.push(itemBusy, item{at: w.now + int64(again), host: h.index, token: number})
	}
}
