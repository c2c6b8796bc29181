// Command embersim runs Ember in a deterministic simulator. A run depends only on its seed and its
// settings, so every failure can be reproduced.
//
// Package sim/program/simcommand implements the commands. This package adds what is specific to Ember:
// the settings of a run, its statistics, and the commands test, demo, compare and bench.
package main

import (
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/program/simcommand"
)

func main() { embersim().Main() }

// ownCommands are the commands that only embersim has.
type ownCommands struct {
	hostCommands
	Demo    demoCommand    `cmd:"" help:"Catch a lost write under asynchronous replication, and shrink the run."`
	Compare compareCommand `cmd:"" group:"search" help:"Run two .sim files with the same seeds, and compare what their clients get."`
	Bench   benchCommand   `cmd:"" group:"other" help:"Measure the simulator's own speed."`
}

const description = `Deterministic simulation of Ember clusters and of your own Go tests. The same seed always gives the same run. Try:

  embersim run --scenario failover --seed 2   # a cluster under faults
  embersim serve                              # kill a primary in your browser
  embersim test ./...                         # make your flaky tests fail`

func embersim() *simcommand.Simulator {
	return &simcommand.Simulator{
		Name: "embersim", Description: description,
		Subject: "Ember", Version: core.Version, Package: "github.com/ember-cluster/ember/cmd/embersim",
		Marked: "core", Host: "node", Commands: &ownCommands{}, Protocol: protocol{}, Space: cluster.Space(), Sized: true,
		Next: []simcommand.Suggestion{{Command: "demo", Purpose: "catch a bug"}},
		Opening: &simcommand.Opening{
			Scenario: "failover", Seed: 2,
			From: 3 * time.Second, // the replicas are in sync
			Hint: "Click a primary, such as node 1, and press Kill. Its replica takes over.",
		},
	}
}
