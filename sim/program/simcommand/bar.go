package simcommand

import (
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"
)

// isTerminal reports whether a file is a terminal.
func isTerminal(file *os.File) bool { return term.IsTerminal(int(file.Fd())) }

// Bar is a progress bar. It draws nothing unless standard error is a terminal. Its methods ignore
// write errors, because progress is not part of a command's result.
type Bar struct{ shown *progressbar.ProgressBar }

// NewBar starts a progress bar with the given number of steps, or a spinner if steps is 0.
func (s *Session) NewBar(description string, steps int64) Bar {
	if !s.terminal {
		return Bar{}
	}
	if steps == 0 {
		steps = -1
	}
	return Bar{progressbar.NewOptions64(steps,
		progressbar.OptionSetWriter(s.Err),
		progressbar.OptionSetDescription(description),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionClearOnFinish(),
		progressbar.OptionShowCount(),
		progressbar.OptionSetPredictTime(true),
	)}
}

// Describe sets the text beside the bar.
func (b Bar) Describe(text string) {
	if b.shown != nil {
		b.shown.Describe(text)
		_ = b.shown.Add(0)
	}
}

// Step advances the bar by one step.
func (b Bar) Step() {
	if b.shown != nil {
		_ = b.shown.Add(1)
	}
}

// Set moves the bar to a step.
func (b Bar) Set(step int64) {
	if b.shown != nil {
		_ = b.shown.Set64(step)
	}
}

// Clear removes the bar until it next changes, to make room for a line.
func (b Bar) Clear() {
	if b.shown != nil {
		_ = b.shown.Clear()
	}
}

// Finish removes the bar.
func (b Bar) Finish() {
	if b.shown != nil {
		_ = b.shown.Finish()
		_ = b.shown.Clear()
	}
}
