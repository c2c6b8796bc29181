package goroutines

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/simtest"
	"github.com/ember-cluster/ember/transport"
)

// A Simulation is like a [Test], but builds and runs its own world, in which ordinary Go and step
// functions can meet. Package embertest uses one to run an application against Ember's nodes.
//
// A process performs one run, so the functions may share variables.
type Simulation struct {
	// Draw generates the settings and the plan for a seed.
	Draw func(seed uint64) sim.Script
	// Build creates a world from config, without running it. A host runs ordinary Go if its program
	// is a [Program].
	Build func(config sim.Config, script sim.Script) (*sim.World, error)
	// Run runs that world to its end.
	Run func(world *sim.World)
	// Timeline, if not nil, returns the lines that describe the finished run.
	Timeline func() string
	// Tolerate and Options are as in [Test].
	Tolerate []string
	Options  simtest.Options
}

// Enabled reports whether the tests were started by [Main] on a supported system.
func Enabled() bool { return kernel.Available() }

// RunSimulation is [Run] for a Simulation.
func RunSimulation(t *testing.T, s Simulation) {
	t.Helper()
	Run(t, Test{Tolerate: s.Tolerate, Options: s.Options, simulation: &s})
}

func (s *Simulation) check() error {
	if s.Draw == nil || s.Build == nil || s.Run == nil {
		return errors.New("a Simulation needs Draw, Build and Run")
	}
	return nil
}

func (r *run) performSimulation(config sim.Config, script sim.Script) (_ *sim.World, err error) {
	if r.world, err = r.test.simulation.Build(config, script); err != nil {
		return nil, err
	}
	r.addChecks()
	r.test.simulation.Run(r.world)
	if r.history != nil && !r.world.Ended() {
		r.history.check(r.world)
	}
	return r.world, nil
}

// A Program is ordinary Go as a [sim.Program], for the world of a [Simulation]. It can connect to a
// step function with TCP, without back-pressure or half-close. It closes a stream that a step
// function opens.
type Program struct {
	// Main, Package and Args are as in [Host]. The first run that needs a package builds it.
	Main    func()
	Package string
	Args    []string
	// Listen, if not nil, replaces [sim.Host.Listen], so that a wrapper sees what Main sends.
	Listen func(port uint16) transport.Bus
}

// Boot implements [sim.Program].
func (p Program) Boot(h *sim.Host) sim.Process {
	if current == nil {
		panic("goroutines: a Program was booted outside RunSimulation")
	}
	program := (&Host{Main: p.Main, Package: p.Package, Args: p.Args}).program(h)
	program.Listen = p.Listen
	return process{current.kernel.Boot(h, program), h}
}
