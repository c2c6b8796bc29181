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

// commands are added to the simulator's commands.
type commands struct {
	Lend lendCommand `cmd:"" help:"Run the lock server."`
	Lock lockCommand `cmd:"" help:"Request the lock until it is granted."`
}

type lendCommand struct {
	Address netip.Addr `arg:"" help:"IP address of the server."`
}

// Run runs the server until it is interrupted.
func (c *lendCommand) Run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	return process.Run(ctx, sim.ProgramFunc(bootServer), process.Options{Address: c.Address})
}

type lockCommand struct {
	Server   netip.Addr    `arg:"" help:"IP address of the server."`
	Patience time.Duration `help:"How long to keep trying." default:"10s"`
}

// Run runs a client until it holds the lock or times out.
func (c *lockCommand) Run() error {
	runner, err := process.Start(sim.ProgramFunc(func(h *sim.Host) sim.Process {
		return &client{host: h, bus: h.Listen(0), server: netip.AddrPortFrom(c.Server, port)}
	}), process.Options{})
	if err != nil {
		return err
	}
	locked, retry := false, time.NewTicker(50*time.Millisecond)
	defer retry.Stop()
	for end := time.Now().Add(c.Patience); !locked && err == nil && time.Now().Before(end); <-retry.C {
		if err = runner.Input("lock"); err == nil {
			err = runner.Do(func(p sim.Process) { locked = p.(*client).hasLock() })
		}
	}
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stdout, map[bool]string{true: "locked", false: "another client has the lock"}[locked])
	return runner.Stop()
}
