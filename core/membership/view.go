package membership

import (
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// clusterView is what the parts of a Node may read of it: its ID, its current configuration and the
// members' health. It is passed as an argument and never stored, because install outdates it.
type clusterView struct {
	self  wire.NodeID
	state *topology.State
	// gossip is nil until the failure detector has started.
	gossip *gossip.Machine
}

func (n *Node) view() clusterView { return clusterView{self: n.self, state: n.state, gossip: n.gossip} }

// health translates the failure detector's view of a member.
func (v clusterView) health(id wire.NodeID) topology.Health {
	if v.gossip == nil || v.gossip.AllAlive() || id == v.self {
		return topology.Alive
	}
	switch v.gossip.Health(id) {
	case gossip.Suspect:
		return topology.Suspected
	case gossip.Dead, gossip.Left:
		return topology.Failed
	}
	return topology.Alive
}

// livePeers returns the sorted IDs of the other members that are alive.
func (v clusterView) livePeers() []wire.NodeID {
	var ids []wire.NodeID
	nodes := v.state.Nodes()
	for i := range nodes {
		if id := nodes[i].ID; id != v.self && v.health(id) == topology.Alive {
			ids = append(ids, id)
		}
	}
	return ids
}
