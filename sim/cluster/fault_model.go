package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/sim"
)

// Tolerates reports whether a fault is within the fault model for this configuration. Clients must
// not go down, because their history would be lost. Nodes that own slots may go down only if they
// have a data log.
func (c *Config) Tolerates(f sim.Fault) bool {
	if f.Kind == sim.FaultThrottle && f.Amount < minBandwidth {
		return false
	}
	if !f.Kind.Down() {
		return true
	}
	mayGoDown := c.Spares()
	if c.AppendFsync != "" {
		mayGoDown = c.NodeNames()
	}
	return !slices.ContainsFunc(f.Hosts, func(host string) bool { return !slices.Contains(mayGoDown, host) })
}

// minBandwidth is the lowest tolerated bandwidth, in bytes per second. A slower link still delivers
// data from the chaos phase long after the heal.
const minBandwidth = 10_000

// toleratesAll reports whether the network and all faults of a plan are within the fault model.
func (c *Config) toleratesAll(plan sim.Plan) bool {
	slow := c.Network.Bandwidth > 0 && c.Network.Bandwidth < minBandwidth
	return !slow && !slices.ContainsFunc(plan.Faults, func(f sim.Fault) bool { return !c.Tolerates(f) })
}
