package main

import "github.com/ember-cluster/ember/sim/program"

func main() { register().Main() }

// register returns the program: a simulator of the register, plus commands that run it on real
// sockets.
func register() *program.Program {
	return &program.Program{
		Name: "register", Version: "1", Description: "A replicated register that runs in the simulator and on real sockets.",
		Scenarios: []program.Scenario{
			scenario("register", "clients read and write under all kinds of faults", false),
			scenario("hasty", "the same with a bug: reads skip the write-back", true),
		},
		Commands: &commands{},
	}
}

// commands are added to the simulator's commands.
type commands struct {
	Replica replicaCommand `cmd:"" help:"Run a replica on real sockets."`
	Read    readCommand    `cmd:"" help:"Read the register from real replicas."`
	Write   writeCommand   `cmd:"" help:"Write the register on real replicas."`
}
