package core

import (
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/step"
)

// stopwatch times commands. Reading the clock takes about as long as a small command, so
// consecutive brief commands are timed as a group and share its time equally:
//
//	SET GET GET INCR     KEYS       GET GET
//	└─── a group ───┘ └─ alone ─┘ └─ a group ─┘     one reading at each boundary
//
// A group lies within one window. All time in a window is charged to some command, so work such as
// eviction counts for the command that needed it, or for the group that this command ends. A
// long-running command is timed piece by piece and reported when it ends.
type stopwatch struct {
	// last is the latest reading.
	last time.Duration
	// group are the commands that have run since then. It is empty between windows.
	group []*command.Spec
	// first is the group's first command, which stands for it in the slow log.
	first command.Execution

	at       *step.Current
	context  *command.Context
	options  *Options
	settings *settings.Settings
}

const (
	// maxGroupedBytes is the largest argument of a command that is timed in a group, because
	// copying takes time.
	maxGroupedBytes = 4 << 10
	// exactTimingBelow is the slow log threshold, in microseconds, below which every command is
	// timed alone, because a whole group could exceed it.
	exactTimingBelow = 1000
)

// groups reports whether a command is timed as part of a group.
func (sw *stopwatch) groups(spec *command.Spec, args [][]byte) bool {
	if !spec.Brief(len(args)) {
		return false
	}
	for _, arg := range args {
		if len(arg) > maxGroupedBytes {
			return false
		}
	}
	return !sw.timesEach()
}

// timesEach reports whether every command is timed alone.
func (sw *stopwatch) timesEach() bool {
	return sw.settings.SlowlogSlowerThan >= 0 && sw.settings.SlowlogSlowerThan < exactTimingBelow
}

// addToGroup records that a command has run several times, the first time with these arguments.
func (sw *stopwatch) addToGroup(spec *command.Spec, args [][]byte, times int) {
	if len(sw.group) == 0 {
		sw.first = command.Execution{Row: spec, Args: args, Session: sw.context.Session, Wall: sw.at.Wall}
	}
	group := sw.group // a local variable saves a load and a store per command
	for range times {
		group = append(group, spec)
	}
	sw.group = group
}

// runTimed runs a command and accounts for its time.
func (n *Node) runTimed(spec *command.Spec, args [][]byte) {
	ctx := &n.context
	if n.stopwatch.groups(spec, args) {
		spec.Run(ctx)
		n.stopwatch.addToGroup(spec, args, 1)
		return
	}
	if len(n.stopwatch.group) > 0 {
		n.stopwatch.endGroup()
	}
	// The time spent admitting the command is charged to it.
	began, continued := n.stopwatch.last, len(n.continued)
	spec.Run(ctx)
	n.stopwatch.endGroup() // the commands that it ran itself
	execution := command.Execution{Row: spec, Args: args, Session: ctx.Session, Wall: n.at.Wall, Duration: n.stopwatch.last - began}
	if len(n.continued) > continued {
		execution.Keep()
		n.continued[continued].execution = execution // its later pieces add to the duration
		return
	}
	if n.blocking.retrying != nil {
		execution.Duration += n.blocking.retrying.spent
	}
	if w := n.current.waiter; w != nil {
		w.spent = execution.Duration // reported when the client is answered
		return
	}
	ctx.Statistics.Took(&execution, &n.settings)
}

// timePiece runs and times one piece of a long-running command.
func (sw *stopwatch) timePiece(c *continued) (parts [][]byte, done bool) {
	if sw.options.Elapsed == nil {
		return c.next(sw.at.Wall)
	}
	began := sw.options.Elapsed()
	parts, done = c.next(sw.at.Wall)
	c.execution.Duration += sw.options.Elapsed() - began
	return parts, done
}

// endPieces reports the time of a long-running command that has finished or lost its client.
func (sw *stopwatch) endPieces(c *continued) {
	c.execution.Wall = sw.at.Wall
	sw.context.Statistics.Took(&c.execution, sw.settings)
}

// endGroup reads the clock and divides the elapsed time among the group's commands.
func (sw *stopwatch) endGroup() {
	if sw.options.Elapsed == nil {
		sw.group = sw.group[:0]
		return
	}
	now := sw.options.Elapsed()
	if len(sw.group) > 0 {
		sw.first.Duration = now - sw.last
		sw.context.Statistics.TookTogether(sw.group, &sw.first, sw.settings)
		sw.group, sw.first = sw.group[:0], command.Execution{}
	}
	sw.last = now
}
