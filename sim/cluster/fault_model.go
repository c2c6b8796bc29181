package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/sim"
)

// Bears reports whether a fault is among those that a cluster of this configuration promises to bear. Clients must not go down, since what
// they know of their own operations would be lost; nor nodes that own slots, if they have no log of their data.
func (c *Config) Bears(f sim.Fault) bool {
	if f.Kind == sim.FaultThrottle && f.Amount < leastBandwidth {
		return false
	}
	if !f.Kind.Down() {
		return true
	}
	mortal := c.Spares()
	if c.AppendFsync != "" {
		mortal = c.NodeNames()
	}
	return !slices.ContainsFunc(f.Hosts, func(host string) bool { return !slices.Contains(mortal, host) })
}

// leastBandwidth is what a link must carry, in bytes per second. On a slower one what was sent in the chaos is still on its way long after
// the world has healed.
const leastBandwidth = 10_000

// bearsAll reports whether a cluster promises to bear all faults of a plan.
func (c *Config) bearsAll(plan sim.Plan) bool {
	slow := c.Network.Bandwidth > 0 && c.Network.Bandwidth < leastBandwidth
	return !slow && !slices.ContainsFunc(plan.Faults, func(f sim.Fault) bool { return !c.Bears(f) })
}
