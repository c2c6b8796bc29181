package env

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// This file changes the plan of a run that is under way.

// Load schedules a plan that the run has made itself, and that is therefore valid.
func (e *Env) Load(plan sim.Plan) {
	e.ownFaults += len(plan.Faults)
	if err := e.World.Load(plan); err != nil {
		panic("cluster: " + err.Error())
	}
}

// Apply starts a fault that the run has made itself.
func (e *Env) Apply(f sim.Fault) {
	e.ownFaults++
	if err := e.World.Apply(f); err != nil {
		panic("cluster: " + err.Error())
	}
}

// WatchOutsideFaults tells the checks about the faults that others start or end in the world from
// now on, such as the user of the live page.
func (e *Env) WatchOutsideFaults() {
	e.World.OnFault(func(f sim.Fault, lifted bool) {
		switch {
		case e.ownFaults > 0:
			e.ownFaults--
		case lifted:
			e.Facts.Oracle.Lift(f, e.Now())
			spec.EndFaults(e.Facts.Plan.Faults, f, e.Now())
		default:
			f.At = max(f.At, e.Now())
			e.AddFault(f)
		}
	})
}

// Inject schedules a fault if it is within the fault model, and reports whether it did.
func (e *Env) Inject(f sim.Fault) bool {
	if len(f.Hosts) == 0 || f.At >= e.Chaos || !e.Tolerates(f) {
		return false
	}
	e.AddFault(f)
	e.Load(sim.Plan{Faults: e.WithProbes(BetweenSteps([]sim.Fault{f}))})
	return true
}

// WithProbes returns the faults with each client's probe on the client's side of a network fault.
func (e *Env) WithProbes(faults []sim.Fault) []sim.Fault {
	add := func(hosts []string) []string {
		all := slices.Clip(hosts)
		for _, host := range hosts {
			if probe := e.Probes[host]; probe != "" {
				all = append(all, probe)
			}
		}
		return all
	}
	faults = slices.Clone(faults)
	for i := range faults {
		if f := &faults[i]; f.Kind.Network() {
			f.Hosts = add(f.Hosts)
			f.Peers = add(f.Peers)
		}
	}
	return faults
}

// RecordUnplayed records that an operator's input has had no effect, and why.
func (e *Env) RecordUnplayed(args []string, reason string) {
	e.Unplayed = append(e.Unplayed, fmt.Sprintf("%q at %v: %s", strings.Join(args, " "), e.Now().Round(time.Millisecond), reason))
}

// AddFault tells the checks about a fault that was not in the plan.
func (e *Env) AddFault(f sim.Fault) {
	e.Facts.Plan.Faults = append(slices.Clip(e.Facts.Plan.Faults), f)
	e.Facts.Suspends = e.Facts.HasFault(sim.FaultSuspend)
	e.Facts.Oracle.AddFault(f)
}

// Lift ends a fault.
func (e *Env) Lift(f sim.Fault) {
	e.Facts.Oracle.Lift(f, e.World.Now())
	e.ownFaults++
	if err := e.World.Lift(f); err != nil {
		panic("cluster: " + err.Error())
	}
}

// RecordStop adds a node's stop to the plan's faults, because the checks must allow for it like a
// kill.
func (e *Env) RecordStop(index int) {
	down := min(layout.RestartDelay, cmp.Or(e.Downtimes[index], layout.RestartDelay))
	e.AddFault(sim.Fault{At: e.Now(), For: down, Kind: sim.FaultKill, Hosts: []string{e.Hosts[index].Name()}})
}

// KeepDown keeps a node that has just exited down for the time that an operator has asked for.
func (e *Env) KeepDown(index int) {
	if down := e.Downtimes[index]; down > 0 {
		e.Inject(sim.Fault{At: e.Now(), For: down, Kind: sim.FaultKill, Hosts: []string{e.Hosts[index].Name()}})
		delete(e.Downtimes, index)
	}
}

// BetweenSteps returns the faults with each crash at its start time instead of inside a step. A
// node's step does no I/O, and its driver writes and syncs in events of their own, so a crash
// between events already reaches every state.
func BetweenSteps(faults []sim.Fault) []sim.Fault {
	faults = slices.Clone(faults)
	for i := range faults {
		if faults[i].Kind == sim.FaultCrash {
			faults[i].Amount = 0
		}
	}
	return faults
}
