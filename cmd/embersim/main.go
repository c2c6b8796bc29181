// Command embersim runs Ember in a deterministic simulator. A run depends only on its seed and its
// settings, so every failure can be reproduced.
//
// Package internal/simcommand implements the commands. This package adds what is specific to Ember:
// the settings of a run, its statistics, and the commands test, demo and bench.
package main

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/simcommand"
	"github.com/ember-cluster/ember/sim/cluster"
)

func main() { embersim().Main() }

// ownCommands are the commands that only embersim has.
type ownCommands struct {
	hostCommands
	Demo  demoCommand  `cmd:"" help:"Catch a lost write under asynchronous replication, and shrink the run."`
	Bench benchCommand `cmd:"" help:"Measure the simulator's own speed."`
}

func embersim() *simcommand.Simulator {
	return &simcommand.Simulator{
		Name: "embersim", Description: "Deterministic simulation of Ember clusters. The same seed always gives the same run.",
		Subject: "Ember", Version: core.Version, Package: "github.com/ember-cluster/ember/cmd/embersim",
		Marked: "core", Host: "node", Commands: &ownCommands{}, Protocol: protocol{}, Space: cluster.Space(), Sized: true,
		Next: []simcommand.Suggestion{{Command: "demo", Purpose: "see a lost write caught and shrunk"}},
	}
}
