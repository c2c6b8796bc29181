package membership

import "github.com/ember-cluster/ember/core/topology"

// The nodes of a Redis Cluster each derive the same first configuration from their own nodes.conf,
// with topology.UnknownHost for every node. A node whose file differs derives another cluster.
//
// A majority of the voters does not show that a file is current, because they may all have missed a
// failover. So no boot counts as registered until every primary with slots has registered its
// address. Until then no node serves, replicates or deletes a key.

// lacksFounder reports whether a primary with slots has never registered its address.
func lacksFounder(state *topology.State) bool {
	nodes := state.Nodes()
	for i := range nodes {
		if nodes[i].Host != topology.UnknownHost {
			continue
		}
		shard, _ := state.Shard(nodes[i].Shard)
		if shard.Primary == nodes[i].ID && !state.SlotsOf(shard.ID).Empty() {
			return true
		}
	}
	return false
}

// lacksFounderReason names no node, because without a majority even those that run cannot register.
const lacksFounderReason = "the cluster waits for all primaries in nodes.conf: the log says which are missing, and why"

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
