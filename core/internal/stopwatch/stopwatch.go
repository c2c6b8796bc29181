package stopwatch

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/slotload"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Stopwatch times the commands of a node.
type Stopwatch struct {
	// last is the latest reading.
	last time.Duration
	// group are the commands that have run since then. It is empty between windows.
	group []*command.Spec
	// first is the group's first command, which stands for it in the slow log.
	first command.Execution

	elapsed  func() time.Duration
	at       *step.Current
	context  *command.Context
	settings *settings.Settings
	load     *slotload.Meter
}

// New returns a stopwatch that reads elapsed. If that is nil, all durations are 0.
func New(e *env.Env, elapsed func() time.Duration, load *slotload.Meter) Stopwatch {
	return Stopwatch{elapsed: elapsed, at: e.At, context: e.Context, settings: e.Settings, load: load}
}

// Last returns the latest reading of the clock.
func (sw *Stopwatch) Last() time.Duration { return sw.last }

// Grouped returns how many commands have run since then.
func (sw *Stopwatch) Grouped() int { return len(sw.group) }

const (
	// MaxGroupedBytes is the largest argument of a command that is timed in a group, because
	// copying takes time.
	MaxGroupedBytes = 4 << 10
	// exactTimingBelow is the slow log threshold, in microseconds, below which every command is
	// timed alone, because a whole group could exceed it.
	exactTimingBelow = 1000
)

// Groups reports whether a command is timed as part of a group.
func (sw *Stopwatch) Groups(spec *command.Spec, args [][]byte) bool {
	if !spec.Brief(len(args)) {
		return false
	}
	for _, arg := range args {
		if len(arg) > MaxGroupedBytes {
			return false
		}
	}
	return !sw.TimesEach()
}

// TimesEach reports whether every command is timed alone.
func (sw *Stopwatch) TimesEach() bool {
	threshold := sw.settings.SlowlogSlowerThan
	return (threshold >= 0 && threshold < exactTimingBelow) || sw.context.Statistics.MeasuresAll(sw.settings)
}

// AddToGroup records that a command has run.
func (sw *Stopwatch) AddToGroup(spec *command.Spec, args [][]byte) {
	if len(sw.group) == 0 {
		sw.first = command.Execution{Spec: spec, Args: args, Session: sw.context.Session, Wall: sw.at.Wall}
	}
	sw.group = append(sw.group, spec)
}

// AddSeries records that a command has run several times, the first time with these arguments.
func (sw *Stopwatch) AddSeries(spec *command.Spec, args [][]byte, times int) {
	sw.AddToGroup(spec, args)
	start := len(sw.group)
	sw.group = slices.Grow(sw.group, times-1)[:start+times-1]
	repeats := sw.group[start:]
	for i := range repeats {
		repeats[i] = spec
	}
}

// MeasureReply records the size of a large reply to a command that is timed in a group.
func (sw *Stopwatch) MeasureReply(spec *command.Spec, args [][]byte, size int) {
	execution := command.Execution{Spec: spec, Args: args, Session: sw.context.Session, Wall: sw.at.Wall}
	sw.context.Statistics.Measure(&execution, size, sw.settings)
}

// TimePiece runs and times one piece of a long-running command.
func (sw *Stopwatch) TimePiece(next command.Continuation, execution *command.Execution) (parts [][]byte, done bool) {
	if sw.elapsed == nil {
		return next(sw.at.Wall)
	}
	began := sw.elapsed()
	parts, done = next(sw.at.Wall)
	execution.Duration += sw.elapsed() - began
	return parts, done
}

// EndPieces reports the time of a long-running command that has finished or lost its client.
func (sw *Stopwatch) EndPieces(execution *command.Execution) {
	execution.Wall = sw.at.Wall
	sw.context.Statistics.Took(execution, sw.settings)
}

// EndGroup reads the clock and divides the elapsed time among the group's commands.
func (sw *Stopwatch) EndGroup() {
	if sw.elapsed == nil {
		sw.group = sw.group[:0]
		sw.load.EndGroup(0)
		return
	}
	now := sw.elapsed()
	if len(sw.group) > 0 {
		sw.first.Duration = now - sw.last
		sw.context.Statistics.TookTogether(sw.group, &sw.first, sw.settings)
		if len(sw.load.Untimed) > 0 {
			sw.load.EndGroup(sw.first.Duration / time.Duration(len(sw.group)))
		}
		sw.group = sw.group[:0]
		sw.first = command.Execution{}
	}
	sw.last = now
}
