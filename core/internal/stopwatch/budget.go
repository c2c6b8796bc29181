package stopwatch

import (
	"math"
	"time"
)

// A Budget limits the time for which a step executes commands, so that beacons, acknowledgements and
// replies pass between slow ones. It uses the readings that the Stopwatch takes anyway.
//
//	┌──────┐ commands take  ┌───────┐ a deadline ┌─────────┐ next step ┌──────────┐
//	│ open ├── the limit ──►│ spent ├───────────►│ resting ├──────────►│ resuming │
//	└──────┘                └───────┘            └─────────┘           └─┬──────┬─┘
//	    ▲                       ▲──────── commands take the limit ───────┘      │
//	    └───────────────────────────────── next step ───────────────────────────┘
//
// A driver reports a deadline after the messages that have arrived. If any step could resume the
// clients, each of those messages would wait for one more slow command.
type Budget struct {
	limit time.Duration
	phase budgetPhase
	// due is the reading at which this step's time is over, or 0 before its first command.
	due time.Duration
}

type budgetPhase uint8

const (
	open     budgetPhase = iota // commands run as they arrive
	spent                       // all commands wait
	resting                     // the same, for one step that runs the timers with a fresh clock
	resuming                    // the clients that have waited go first
)

// NewBudget returns a budget with a limit for each step, or without one if that is not positive.
func NewBudget(limit time.Duration) Budget {
	if limit <= 0 {
		limit = math.MaxInt64
	}
	return Budget{limit: limit}
}

// BeginStep gives a step its time.
func (b *Budget) BeginStep() {
	b.due = 0
	switch b.phase {
	case resting:
		b.phase = resuming
	case resuming:
		b.phase = open
	case open, spent:
	}
}

// OnDeadline records that the step is for a deadline.
func (b *Budget) OnDeadline() {
	if b.phase == spent {
		b.phase = resting
	}
}

// BeginCommands starts the step's time at a reading, unless it has started.
func (b *Budget) BeginCommands(reading time.Duration) {
	if b.due == 0 {
		b.due = reading + min(b.limit, math.MaxInt64-max(reading, 0)) // the clock may have any origin
	}
}

// IsExceeded reports whether the step's time is over at a reading.
func (b *Budget) IsExceeded(reading time.Duration) bool { return reading > b.due }

// Overrun returns how long the commands of a step whose time is over have taken at a reading, and
// whether the last one alone has taken longer than the limit.
func (b *Budget) Overrun(reading time.Duration) (took time.Duration, isSlow bool) {
	return reading - b.due + b.limit, reading-b.due > b.limit
}

// Spend makes all commands wait.
func (b *Budget) Spend() { b.phase = spent }

// IsSpent reports whether all commands must wait.
func (b *Budget) IsSpent() bool { return b.phase == spent || b.phase == resting }

// IsOpen reports whether new input may run at once, because no client waits for its turn.
func (b *Budget) IsOpen() bool { return b.phase == open }
