package planner

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// logDelay is the time from a change until its warnings are logged, so that those of a short
// transition rarely are. Further changes do not extend it.
const logDelay = 5 * time.Second

// A WarningLog logs each warning once, and says when the last has ended.
type WarningLog struct {
	// dueAt is when to call Write, or 0.
	dueAt  time.Duration
	logged []string
}

// Schedule is called when the warnings may have changed.
func (w *WarningLog) Schedule(now time.Duration) {
	if w.dueAt == 0 {
		w.dueAt = now + logDelay
	}
}

// Deadline returns when to call Write, or step.Never.
func (w *WarningLog) Deadline() time.Duration {
	if w.dueAt == 0 {
		return step.Never
	}
	return w.dueAt
}

// HasWarnings reports whether the last Write had any.
func (w *WarningLog) HasWarnings() bool { return len(w.logged) > 0 }

// Write logs those of the current warnings that are new.
func (w *WarningLog) Write(at *step.Current, warnings []string) {
	for _, text := range warnings {
		if !slices.Contains(w.logged, text) {
			at.Log(step.LogEvent{Event: step.PlacementWarning, Details: []step.LogField{{Name: "warning", Value: text}}})
		}
	}
	if len(warnings) == 0 && w.HasWarnings() {
		at.Log(step.LogEvent{Event: step.PlacementCleared})
	}
	*w = WarningLog{logged: warnings}
}
