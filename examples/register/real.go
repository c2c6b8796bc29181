package main

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"time"

	"github.com/ember-cluster/ember/process"
	"github.com/ember-cluster/ember/sim"
)

// replicaCommand runs bootReplica on this machine.
type replicaCommand struct {
	Address netip.AddrPort `arg:"" help:"Address to listen on."`
	Dir     string         `help:"Directory for the replica's data." required:"" type:"path"`
}

// Run runs a replica until it is interrupted.
func (c *replicaCommand) Run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	program := sim.ProgramFunc(func(h *sim.Host) sim.Process { return bootReplica(h, c.Address.Port()) })
	return process.Run(ctx, program, process.Options{
		Address: c.Address.Addr(), Directory: c.Dir, RestartDelay: time.Second,
		Crashed: func(reason string) { fmt.Fprintln(os.Stderr, "register: restarting the replica:", reason) },
	})
}

type readCommand struct {
	Replicas []netip.AddrPort `arg:"" help:"Addresses of all replicas."`
}

// Run prints the register.
func (c *readCommand) Run() error {
	value, err := ask(c.Replicas, "read")
	if err == nil {
		fmt.Fprintln(os.Stdout, value)
	}
	return err
}

type writeCommand struct {
	Value    string           `arg:"" help:"Value to write."`
	Replicas []netip.AddrPort `arg:"" help:"Addresses of all replicas."`
}

// Run writes the register.
func (c *writeCommand) Run() error {
	_, err := ask(c.Replicas, "write", c.Value)
	return err
}

// timeout is how long a client waits for a majority of the replicas.
const timeout = 10 * time.Second

// ask runs a client for one operation and returns the value that it read.
func ask(replicas []netip.AddrPort, args ...string) (string, error) {
	machine, err := os.Hostname()
	if err != nil {
		return "", err
	}
	runner, err := process.Start(sim.ProgramFunc(func(host *sim.Host) sim.Process {
		return &client{host: host, bus: host.Listen(0), replicas: replicas, Client: new(registerHistory).Client(host)}
	}), process.Options{Name: fmt.Sprintf("%s/%d", machine, os.Getpid())})
	if err != nil {
		return "", err
	}
	defer func() { _ = runner.Stop() }() // a client has no state to save
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	answer, err := runner.Call(ctx, args...)
	if ctx.Err() != nil {
		return "", fmt.Errorf("no majority of %d replicas replied within %v", len(replicas), timeout)
	}
	return answer, err
}
