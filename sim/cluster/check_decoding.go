package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/sim"
)

// Invariant: a node can decode every message and command, unless the network corrupts bytes. Nodes
// only count what they drop, so a codec bug would otherwise look like packet loss.

// checkDecoding checks the nodes' counters of undecodable input.
func (c *Cluster) checkDecoding() error {
	if c.hasFault(sim.FaultCorrupt) || c.Config.Network.Corrupt > 0 {
		return nil
	}
	if c.anyLostSynced() {
		return nil // a node that lost its identity is unknown to its peers
	}
	for _, d := range c.nodes {
		if d == nil || d.node == nil {
			continue // it never started
		}
		counters := d.node.Counters()
		dropped := counters.Bus.Dropped()
		if c.reconfigures() { // late messages from a former member or cluster are expected
			dropped -= counters.Bus.ForeignCluster + counters.Bus.Strangers
		}
		if dropped > 0 {
			return fmt.Errorf("%s could not decode %d peer messages, although none was corrupted: %+v", d.host.Name(), dropped, counters.Bus)
		}
		if counters.ProtocolErrors > 0 {
			return fmt.Errorf("%s could not parse %d client commands", d.host.Name(), counters.ProtocolErrors)
		}
	}
	return nil
}
