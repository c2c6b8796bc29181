package health

// Failures is a node's record of how often another member of its shard fails. It outlasts that
// member's restarts, and any change of either node's role.
//
// A failure is a restart that the member has not announced, a stall for which it is at fault, or a
// [Lag] that has expired.
type Failures struct {
	// boot is the member's latest boot, or 0 if the node has not been watching.
	boot uint64
	// watch counts down the good beats since the last failure.
	watch int
	// streak counts the failures since watch last ran out.
	streak int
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
		f.streak++
	}
	f.watch = WindowBeats
	f.accounted = true
}

// OnStopping records that the member has announced its shutdown.
func (f *Failures) OnStopping() { f.accounted = true }

// OnGoodBeat records a beat in which the member has done its part.
func (f *Failures) OnGoodBeat() {
	f.watch = max(f.watch-1, 0)
	if f.watch == 0 {
		f.streak = 0
	}
	f.accounted = false
}

// OnUnwatchedBeat records a beat in which the node has had no reason to hear from the member.
func (f *Failures) OnUnwatchedBeat() {
	f.OnGoodBeat()
	f.boot = 0
}

// Streak returns how often the member has failed since its last whole window of good beats.
func (f *Failures) Streak() int { return f.streak }
