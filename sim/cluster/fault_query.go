package cluster

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// hasFault reports whether the plan has a fault of one of the given kinds.
func (c *Cluster) hasFault(kinds ...sim.FaultKind) bool {
	return slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// mayWipe reports whether the plan wipes a disk, or has an operator do so.
func (c *Cluster) mayWipe() bool {
	return c.hasFault(sim.FaultWipe) || slices.ContainsFunc(c.plan.Inputs, func(in sim.Input) bool {
		at := slices.Index(in.Args, faultCommand)
		return at >= 0 && slices.Contains(in.Args[at:], sim.FaultWipe.String())
	})
}

// driftBound returns a bound on how fast any node's clock runs, in parts per million.
func (c *Cluster) driftBound() time.Duration {
	bound := int64(maxDrift)
	for _, f := range c.plan.Faults {
		if f.Kind == sim.FaultDrift {
			bound = max(bound, f.Amount)
		}
	}
	return time.Duration(bound + maxDrift)
}
