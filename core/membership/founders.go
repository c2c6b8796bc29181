package membership

import (
	"fmt"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// The nodes of a Redis Cluster each derive the same first configuration from their own nodes.conf,
// with topology.UnknownHost for every node. A node whose file differs derives another cluster.
//
// A majority of the voters does not show that a file is current, because they may all have missed a
// failover. So no boot counts as registered until every primary with slots has registered its
// address. Until then no node serves, replicates or deletes a key.

// missingFounder returns a primary with slots that has never registered its address, or zero.
func missingFounder(state *topology.State) wire.NodeID {
	nodes := state.Nodes()
	for i := range nodes {
		if nodes[i].Host != topology.UnknownHost {
			continue
		}
		shard, _ := state.Shard(nodes[i].Shard)
		if shard.Primary == nodes[i].ID && !state.SlotsOf(shard.ID).Empty() {
			return nodes[i].ID
		}
	}
	return wire.NodeID{}
}

func missingFounderReason(id wire.NodeID) string {
	return fmt.Sprintf("the cluster waits for all primaries in nodes.conf, such as %v: the log says what keeps them", id)
}

// withholdsAddress reports whether this node is a founder that must not register yet. It first
// loads its keys, so that the others do not start without a shard whose files turn out to be
// unreadable.
func (n *Node) withholdsAddress() bool {
	if known, _ := n.state.Node(n.self); known.Host != topology.UnknownHost {
		return false
	}
	loading := n.options.Loading != nil && n.options.Loading()
	return loading || n.address(topology.UnknownHost).Host == topology.UnknownHost
}
