package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/sim"
)

// Invariant: a node can decode every message and command, unless the network corrupts bytes. Nodes
// only count what they drop, so a codec bug would otherwise look like packet loss.

// checkUnderstood checks that nodes and clients have understood each other, unless the network has
// put other words into their mouths. What nodes drop, they count and forget, so a mistake in a
// codec would otherwise look like a lossy network.
func (c *Cluster) checkUnderstood() error {
	if c.plans(sim.FaultCorrupt) || c.Config.Network.Corrupt > 0 {
		return nil
	}
	if c.anyStruck() {
		return nil // a node that has lost its identity is a stranger
	}
	for _, d := range c.nodes {
		if d == nil || d.node == nil {
			continue // it never came up
		}
		counters := d.node.Counters()
		dropped := counters.Bus.Dropped()
		// what comes late from a node that has left, or of a cluster that was left
		if c.reconfigures() {
			dropped -= counters.Bus.ForeignCluster + counters.Bus.Strangers
		}
		if dropped > 0 {
			return fmt.Errorf("%s did not understand %d messages of its peers, and nothing has corrupted them: %+v", d.host.Name(), dropped, counters.Bus)
		}
		if counters.ProtocolErrors > 0 {
			return fmt.Errorf("%s did not understand %d commands of clients", d.host.Name(), counters.ProtocolErrors)
		}
	}
	return nil
}
