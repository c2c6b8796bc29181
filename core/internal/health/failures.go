package health

// Failures is a node's record of how often another member of its shard fails. It outlasts that
// member's restarts, and any change of either node's role.
//
// A failure is a restart that the member has not announced, or a [Lag] that has expired. Neither
// needs a witness: the first is the member's own doing, and the second compares two replicas.
type Failures struct {
	// boot is the member's latest boot, or 0 if the node has not been watching.
	boot uint64
	// watch counts down the good beats since the last failure.
	watch int
	// repeats is set if that failure came while watch was running.
	repeats bool
	// accounted is set while the member's present absence has been announced or counted.
	accounted bool
}

// OnBoot records that a boot of the member has spoken.
func (f *Failures) OnBoot(boot uint64) {
	if boot <= f.boot {
		return
	}
	if f.boot > 0 && !f.accounted {
		f.OnFailure()
	}
	f.boot = boot
	f.accounted = false
}

// OnFailure records a failure. Those without a good beat or a restart in between count as one.
func (f *Failures) OnFailure() {
	if !f.accounted {
		f.repeats = f.watch > 0
	}
	f.watch = WindowBeats
	f.accounted = true
}

// OnStopping records that the member has announced its shutdown.
func (f *Failures) OnStopping() { f.accounted = true }

// OnGoodBeat records a beat in which the member has done its part.
func (f *Failures) OnGoodBeat() {
	f.watch = max(f.watch-1, 0)
	f.repeats = f.repeats && f.watch > 0
	f.accounted = false
}

// OnUnwatchedBeat records a beat in which the node has had no reason to hear from the member.
func (f *Failures) OnUnwatchedBeat() {
	f.OnGoodBeat()
	f.boot = 0
}

// Repeat reports whether the member has failed twice within a window, and has not had a whole
// window of good beats since.
func (f *Failures) Repeat() bool { return f.repeats }
