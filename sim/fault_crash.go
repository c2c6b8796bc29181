package sim

// A fuse ends a process in the middle of Handle, for a FaultCrash or a FaultKill with an Amount.
// Without it, a process that replies and then syncs in the same call would never lose an
// acknowledged write.
type fuse struct {
	// calls is the number of calls up to the one at which the fault strikes, or 0 if no such fault
	// is waiting.
	calls int64
	// point names the crash point whose calls count. If it is empty, sends and disk operations
	// count, except the first of each Handle, because a failure there would be an ordinary crash
	// between events.
	point string
	// kills is set if only the process dies, and the power stays on.
	kills bool
	// lit is set while Handle runs, acted after its first call, and blown once the fault has
	// struck.
	lit, acted, blown bool
}

// powerFailure is the panic that unwinds Handle.
type powerFailure struct{}

// count is called before each effect. Once the fuse has blown it panics on every effect, so that
// deferred calls and code that recovers cannot act either.
func (f *fuse) count(action Action) {
	isCall := action == ActionSend || action == ActionWrite || action == ActionDisk
	if isCall && f.point == "" {
		if f.acted {
			f.calls--
		}
		f.acted, f.blown = true, f.blown || f.calls == 0
	}
	if f.blown {
		panic(powerFailure{})
	}
}

// CrashPoint marks a place at which a crash would be interesting, such as between a write and its
// sync. A FaultCrash or a FaultKill whose Point is name strikes at the Amount-th such call, which
// then does not return. CrashPoint does nothing during Boot or outside a simulation.
func (h *Host) CrashPoint(name string) {
	f := &h.fuse
	if !f.lit || f.point != name {
		return
	}
	f.calls--
	f.blown = f.blown || f.calls == 0
	if f.blown {
		panic(powerFailure{})
	}
}

// beginCrash begins a FaultCrash or a FaultKill. Of several that wait, the one with the least
// Amount strikes, and the power fails unless all are kills.
func (h *Host) beginCrash(f *Fault) {
	kills := f.Kind == FaultKill
	if f.Amount == 0 || h.process == nil {
		h.strike(kills)
		return
	}
	isFirst := h.fuse.calls == 0
	h.fuse.kills = kills && (isFirst || h.fuse.kills)
	if isFirst || f.Amount < h.fuse.calls {
		h.fuse.calls, h.fuse.point = f.Amount, f.Point
	}
}

// strike kills the process, or else cuts the power.
func (h *Host) strike(kills bool) {
	if kills {
		h.kill("kill")
	} else {
		h.losePower()
	}
}

// handleUntilStruck passes an event to the process and reports whether the fuse has blown.
func (h *Host) handleUntilStruck(e *Event) (struck bool) {
	h.fuse.lit, h.fuse.acted = true, false
	defer func() {
		h.fuse.lit = false
		if struck = h.fuse.blown; struck {
			_ = recover()
		}
	}()
	h.process.Handle(*e)
	return false
}
