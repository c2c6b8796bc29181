package sim

// IdleFaults returns the faults that have begun but struck nothing, such as a FaultReset between
// hosts without a stream, or a FaultDiskReadError during which nothing was read. It never returns
// a fault that stops or starts a host, changes a clock or flips bits on a disk.
func (w *World) IdleFaults() (idle []Fault) {
	for i := range w.faults {
		if f := &w.faults[i]; f.idle || (f.active && !w.hasStruck(f)) {
			idle = append(idle, f.Fault)
		}
	}
	return idle
}

// hasStruck reports whether a fault that is active, or has just been applied, has struck anything.
func (w *World) hasStruck(f *fault) bool {
	switch {
	case f.Kind.Down(), f.Kind == FaultRestart, f.Kind == FaultDrift, f.Kind == FaultWallJump, f.Kind == FaultDiskBitRot:
		return true
	case f.Kind == FaultDiskSlow && f.Amount == 1:
		return false
	case f.Kind.Network() && !f.Kind.Instant():
		return w.network.Struck(f.condition)
	}
	return w.strikes(f) != f.strikesBefore
}

// strikes returns a counter that grows whenever the fault strikes.
func (w *World) strikes(f *fault) (count uint64) {
	switch f.Kind {
	case FaultReset:
		return w.network.Counters().Resets
	case FaultPoint:
		return f.taken
	}
	for _, h := range f.hosts {
		switch disk := h.disk.Counters(); f.Kind {
		case FaultPause, FaultBusy, FaultSuspend, FaultSlow:
			count += h.delayed
		case FaultDiskFull:
			count += disk.Full
		case FaultDiskSlow:
			count += h.latencies
		case FaultDiskLyingSync:
			count += disk.Lies
		case FaultDiskReadError, FaultDiskWriteError, FaultDiskSyncError:
			count += disk.Failures
		}
	}
	return count
}
