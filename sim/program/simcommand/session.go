package simcommand

import (
	"fmt"
	"io"
	"sync"

	"github.com/ember-cluster/ember/sim"
)

// Exit codes. Each verdict has its own, so that Scripts can tell them apart.
const (
	ExitOK               = 0
	ExitUsage            = 1 // bad arguments, or a file that cannot be written
	ExitViolation        = 2
	ExitStalled          = 3
	ExitCrashed          = 4
	ExitNondeterministic = 5
	ExitUnknown          = 6
)

// exitCodes maps each verdict to its exit code.
var exitCodes = map[sim.Verdict]int{
	sim.OK: ExitOK, sim.Violation: ExitViolation, sim.Stalled: ExitStalled, sim.Crashed: ExitCrashed,
	sim.Nondeterministic: ExitNondeterministic, sim.Unknown: ExitUnknown,
}

// ExitCode returns the exit code of a verdict.
func ExitCode(verdict sim.Verdict) int { return exitCodes[verdict] }

// A Session holds the output streams and the exit code of one command.
type Session struct {
	Out, Err  io.Writer
	simulator *Simulator
	// terminal is set if Err is a terminal and can show a progress bar.
	terminal bool
	// scenario is the value of --scenario if the command line has it.
	scenario string
	// exit is the exit code if the command returns no error.
	exit int
	// noting guards Err, to which the runs of a sweep may write.
	noting sync.Mutex
}

// note prints a line to standard error, unless it is empty.
func (s *Session) note(line string) {
	s.noting.Lock()
	defer s.noting.Unlock()
	if line != "" {
		fmt.Fprintf(s.Err, "%s: %s\n", s.simulator.Name, line)
	}
}

// SetExit sets the exit code of a command that returns no error.
func (s *Session) SetExit(code int) { s.exit = code }

// HasTerminal reports whether Err is a terminal.
func (s *Session) HasTerminal() bool { return s.terminal }
