package sim

// A fuse makes the power fail in the middle of Handle, for a FaultCrash with an Amount. Without it,
// a process that replies and then syncs in the same call would never lose an acknowledged write.
type fuse struct {
	// calls is the number of sends and disk operations up to the one at which the power fails, or 0
	// if no such fault is waiting. The first of each Handle does not count, because a failure there
	// would be an ordinary crash between events.
	calls int64
	// lit is set while Handle runs, acted after its first call, and blown once the power has
	// failed.
	lit, acted, blown bool
}

// powerFailure is the panic that unwinds Handle.
type powerFailure struct{}

// count is called before each effect. Once the fuse has blown it panics on every effect, so that
// deferred calls and code that recovers cannot act either.
func (f *fuse) count(action Action) {
	if action == ActionSend || action == ActionWrite || action == ActionDisk {
		if f.acted {
			f.calls--
		}
		f.acted, f.blown = true, f.blown || f.calls == 0
	}
	if f.blown {
		panic(powerFailure{})
	}
}

// losePowerAfter crashes the host at the given call of its process, or at once if calls is 0.
func (h *Host) losePowerAfter(calls int64) {
	if calls == 0 || h.process == nil {
		h.losePower()
	} else if h.fuse.calls == 0 || calls < h.fuse.calls {
		h.fuse.calls = calls
	}
}

// handleUntilPowerFails passes an event to the process and reports whether the fuse has blown.
func (h *Host) handleUntilPowerFails(e *Event) (failed bool) {
	h.fuse.lit, h.fuse.acted = true, false
	defer func() {
		h.fuse.lit = false
		if failed = h.fuse.blown; failed {
			_ = recover()
		}
	}()
	h.process.Handle(*e)
	return false
}
