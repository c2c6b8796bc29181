//go:build !js

package main

import (
	"github.com/ember-cluster/ember/sim/goroutines/gotest"
	"github.com/ember-cluster/ember/sim/program/simcommand"
)

// hostCommands are the commands that need an operating system.
type hostCommands struct {
	Test testCommand `cmd:"" passthrough:"" help:"Run any module's Go tests with many schedules; see test -help."`
}

// testCommand has the flags of go test, which its own package parses.
type testCommand struct {
	Args []string `arg:"" optional:""`
}

// Run executes the command.
func (c *testCommand) Run(s *simcommand.Session) error {
	s.SetExit(gotest.Main(c.Args, s.Out, s.Err, s.HasTerminal()))
	return nil
}
