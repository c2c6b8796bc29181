package core

import (
	"time"

	"github.com/ember-cluster/ember/core/command"
)

// stopwatch times commands. A reading takes about as long as a small command does, so those that are brief are timed together:
//
//	SET GET GET INCR        KEYS        GET GET
//	└─── a stretch ────┘ └─ alone ─┘ └─ a stretch ┘     one reading at each border
//
// Nothing is left out between two borders of a window, so what is done for a command before it runs, such as making room for it, counts:
// for the command itself, or for the stretch that it ends. A command that is executed in pieces is timed piece by piece, and noted when it is over.
//
// A stretch's time is shared equally among its commands. It lies within one window.
type stopwatch struct {
	// last is the latest reading.
	last time.Duration
	// stretch are the commands since then, whose time is not known yet. Invariant: empty between windows.
	stretch []*command.Spec
	// first is the first of them.
	first command.Execution
}

const (
	// maxGroupedBytes is the largest argument of a command that is timed in a group, because
	// copying takes time.
	maxStretchBytes = 4 << 10
	// exactTimingBelow is the slow log threshold, in microseconds, below which every command is
	// timed alone, because a whole group could exceed it.
	closeLook = 1000
)

// groups reports whether a command is timed as part of a group.
func (n *Node) joinsStretch(row *command.Spec, args [][]byte) bool {
	if !row.Brief(len(args)) {
		return false
	}
	for _, arg := range args {
		if len(arg) > maxStretchBytes {
			return false
		}
	}
	return !n.timesClosely()
}

// timesEach reports whether every command is timed alone.
func (n *Node) timesClosely() bool {
	return n.settings.SlowlogSlowerThan >= 0 && n.settings.SlowlogSlowerThan < closeLook
}

// addToGroup records that a command has run several times, the first time with these arguments.
func (n *Node) joinStretch(row *command.Spec, args [][]byte, times int) {
	if len(n.stretch) == 0 {
		n.first = command.Execution{Row: row, Args: args, Session: n.context.Session, Wall: n.at.Wall}
	}
	for range times {
		n.stretch = append(n.stretch, row)
	}
}

// runTimed runs a command and accounts for its time.
func (n *Node) timed(row *command.Spec, args [][]byte) {
	ctx := &n.context
	if n.joinsStretch(row, args) {
		row.Run(ctx)
		n.joinStretch(row, args, 1)
		return
	}
	if len(n.stretch) > 0 {
		n.endStretch()
	}
	// The time spent admitting the command is charged to it.
	began, continued := n.last, len(n.continued)
	row.Run(ctx)
	n.endStretch() // the commands that it ran itself
	execution := command.Execution{Row: row, Args: args, Session: ctx.Session, Wall: n.at.Wall, Duration: n.last - began}
	if len(n.continued) > continued {
		execution.Keep()
		n.continued[continued].execution = execution // its later pieces add to the duration
		return
	}
	if n.again != nil {
		execution.Duration += n.again.spent
	}
	if w := n.current.waiter; w != nil {
		w.spent = execution.Duration // reported when the client is answered
		return
	}
	ctx.Statistics.Took(&execution, &n.settings)
}

// timePiece runs and times one piece of a long-running command.
func (n *Node) timedPiece(c *continued) (parts [][]byte, done bool) {
	if n.options.Elapsed == nil {
		return c.next(n.at.Wall)
	}
	began := n.options.Elapsed()
	parts, done = c.next(n.at.Wall)
	c.execution.Duration += n.options.Elapsed() - began
	return parts, done
}

// endPieces reports the time of a long-running command that has finished or lost its client.
func (n *Node) tookInPieces(c *continued) {
	c.execution.Wall = n.at.Wall
	n.context.Statistics.Took(&c.execution, &n.settings)
}

// endGroup reads the clock and divides the elapsed time among the group's commands.
func (n *Node) endStretch() {
	if n.options.Elapsed == nil {
		n.stretch = n.stretch[:0]
		return
	}
	now := n.options.Elapsed()
	if len(n.stretch) > 0 {
		n.first.Duration = now - n.last
		n.context.Statistics.TookTogether(n.stretch, &n.first, &n.settings)
		n.stretch, n.first = n.stretch[:0], command.Execution{}
	}
	n.last = now
}
