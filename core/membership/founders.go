package membership

import (
	"crypto/sha256"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// The primaries of a Redis Cluster each derive the same first configuration from their own
// nodes.conf, with topology.UnknownHost for every node. A node whose file has other owners of slots
// derives another cluster. The files may differ on the nodes without slots, so each primary adds
// those that its own file lists, before it registers its address.
//
// A majority of the voters does not show that a file is current, because they may all have missed a
// failover. So no boot counts as registered until every primary with slots has registered its
// address. Until then no node serves, replicates or deletes a key.

// Listed is a node without slots in this node's nodes.conf.
type Listed struct {
	// Primary equals Node unless that is a replica.
	Node, Primary wire.NodeID
}

// Describe returns the entry of a node that has not registered yet, in a shard of its own.
func (l Listed) Describe() topology.Node {
	shard := sha256.Sum256(l.Node[:])
	return topology.Node{ID: l.Node, Shard: topology.ShardID(shard[:]), Host: topology.UnknownHost, ClientPort: 1, BusPort: 1}
}

// foundingChanges returns what this node must propose before it registers its address.
func (n *Node) foundingChanges() (changes []topology.Command) {
	known, _ := n.state.Node(n.self)
	if known.Host != topology.UnknownHost {
		return nil
	}
	own, _ := n.state.Shard(known.Shard)
	isOwner := n.ownsSlots(n.self)
	for _, listed := range n.options.Listed {
		isOwnReplica, hasOwner := listed.Primary == n.self, n.ownsSlots(listed.Primary)
		responsible := listed.Node == n.self || (isOwner && (isOwnReplica || !hasOwner))
		if !responsible || len(changes) == topology.MaxBatch {
			continue
		}
		if change := n.placeListed(listed); change != nil {
			if _, result := n.state.Apply(change); result.Changed {
				changes = append(changes, change)
			}
		}
	}
	// The directory may be from before an earlier take-over, and list nodes that have left since.
	// The commit of this boot brings the current configuration.
	if len(changes) > 0 && isOwner && known.Boot < n.boot {
		return []topology.Command{topology.SetBoot{Node: n.self, Epoch: own.Epoch, Boot: n.boot}}
	}
	return changes
}

// placeListed returns the next change that gives a node its role, or nil. The node's own file
// overrides those of others.
func (n *Node) placeListed(listed Listed) topology.Command {
	node, member := n.state.Node(listed.Node)
	if !member && !n.state.Forgotten(listed.Node) {
		node = listed.Describe()
		var token topology.JoinToken
		copy(token[:], node.Shard[:])
		return topology.Join{Token: token.WithNewestFormat(), Node: node, Shard: node.Shard}
	}
	from, _ := n.state.Shard(node.Shard)
	to, found := n.state.ShardOf(listed.Primary)
	mayMove := node.Host == topology.UnknownHost && (node.ID == n.self || len(from.Members) == 1)
	if !mayMove || !found || listed.Primary == listed.Node {
		return nil
	}
	return topology.AddMember{Shard: to.ID, Epoch: to.Epoch, Node: node.ID, NodeEpoch: from.Epoch}
}

// ownsSlots reports whether a node is the primary of a shard with slots.
func (n *Node) ownsSlots(id wire.NodeID) bool {
	shard, _ := n.state.ShardOf(id)
	return shard.Primary == id && !n.state.SlotsOf(shard.ID).Empty()
}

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
	loading := n.host.Loading()
	return loading || n.address(topology.UnknownHost).Host == topology.UnknownHost
}
