package core

import "time"

// pause is the state of CLIENT PAUSE.
type pause struct {
	mode pauseMode
	// end is when the pause ends, or Never.
	end time.Duration
}

// pauseMode says which commands wait.
type pauseMode uint8

const (
	notPaused pauseMode = iota
	writesPaused
	allPaused
)

// Pause implements command.Server. Overlapping pauses combine into the stricter mode and the later
// end.
func (n commandHost) Pause(all bool, duration time.Duration) {
	mode := writesPaused
	if all {
		mode = allPaused
	}
	end := Never
	if duration < Never-n.at.Now {
		end = n.at.Now + duration
	}
	if n.pause.end <= n.at.Now { // it has ended, and this step has yet to resume its clients
		n.pause.mode = notPaused
	}
	if n.pause.mode != notPaused {
		end = max(end, n.pause.end)
	}
	n.pause.mode = max(n.pause.mode, mode)
	n.pause.end = end
	n.updateGates()
}

// Unpause implements command.Server. Held clients resume at the end of the step. If the caller was
// itself just resumed from a pause, they resume in the next step, which is due at once.
func (n commandHost) Unpause() {
	if n.pause.mode != notPaused {
		n.pause.end = n.at.Now
		n.pause.mode = notPaused
		n.updateGates()
	}
}

// endPause ends CLIENT PAUSE.
func (n *Node) endPause() {
	n.pause.mode = notPaused
	n.pause.end = Never
	n.updateGates()
}
