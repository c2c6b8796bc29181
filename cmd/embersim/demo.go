package main

import (
	"fmt"

	"github.com/ember-cluster/ember/sim/program/simcommand"
)

// demoCommand shows a bug being caught and shrunk.
type demoCommand struct {
	simcommand.Simulating
	Output string `help:"File to save the shrunk run to." short:"o" default:"demo.sim" placeholder:"FILE"`
}

// demoSeed shrinks to a run that is easy to read. Many seeds fail, but some while the shard still forms.
const demoSeed = 1

// Run executes the command.
func (c *demoCommand) Run(s *simcommand.Session) error {
	fmt.Fprint(s.Out, "With replication-ack async, a primary replies before its replicas have a write, as in Redis.\n"+
		"The simulator partitions such a shard and looks for a lost write.\n\n")
	return s.Demonstrate(&settings{Scenario: "async-failover"}, demoSeed, c.Output)
}
