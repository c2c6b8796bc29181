package cluster

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
)

// mayWipe reports whether the plan wipes a disk, or has an operator do so.
func (c *Cluster) mayWipe() bool {
	return c.facts.HasFault(sim.FaultWipe) || slices.ContainsFunc(c.facts.Plan.Inputs, func(in sim.Input) bool {
		at := slices.Index(in.Args, aim.Fault)
		return at >= 0 && slices.Contains(in.Args[at:], sim.FaultWipe.String())
	})
}

// driftBound returns a bound on how fast any node's clock runs, in parts per million.
func driftBound(plan sim.Plan) time.Duration {
	bound := int64(maxDrift)
	for _, f := range plan.Faults {
		if f.Kind == sim.FaultDrift {
			bound = max(bound, f.Amount)
		}
	}
	return time.Duration(bound + maxDrift)
}
