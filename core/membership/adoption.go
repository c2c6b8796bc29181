package membership

import (
	"fmt"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// adoption is a configuration that must be durable before it is applied, because it belongs to
// another cluster or to another generation of this one.
type adoption struct {
	// state is the configuration, or nil if none is waiting.
	state *topology.State
	// position is the position of its record.
	position uint64
	// founding is set if state is a new cluster with only this node.
	founding bool
	// foundingAs is the node's ID in that cluster.
	foundingAs wire.NodeID
}

// newest returns the configuration that is waiting for the log, or else the current one.
func (a *adoption) newest(state *topology.State) *topology.State {
	if a.state != nil {
		return a.state
	}
	return state
}

// adoptFromPeer adopts a configuration received from a peer. If that configuration no longer
// contains this node, the node becomes a single-node cluster instead.
func (n *Node) adoptFromPeer(state *topology.State) {
	if n.join.attempt != nil {
		n.join.attempt.ended = true
	}
	switch _, member := state.Node(n.self); {
	case member:
		n.adopt(state)
	case state.Cluster == n.state.Cluster:
		n.becomeSolo(state)
	default:
		n.becomeSolo(n.state)
	}
}

// adopt appends a configuration to the log and applies it: at once if it belongs to the same raft
// group, and otherwise when it is durable. If the log has failed, the configuration is applied
// anyway, and the node learns it again after a restart.
func (n *Node) adopt(state *topology.State) {
	n.adoption.state = state
	if n.log.err == nil {
		n.adoption.position = n.WriteRecord()
	}
	if n.log.err != nil || (!n.adoption.founding && sameGroup(state, n.state)) {
		n.finishAdoption()
	}
}

// sameGroup reports whether the same raft group committed both configurations.
func sameGroup(a, b *topology.State) bool {
	return a.Cluster == b.Cluster && a.Generation == b.Generation
}

// adoptIfDurable applies the adopted configuration if it is durable or the log has failed.
func (n *Node) adoptIfDurable() {
	if n.adoption.state != nil && (n.adoption.position <= n.log.persisted || n.log.err != nil) {
		n.finishAdoption()
	}
}

// finishAdoption applies the adopted configuration.
func (n *Node) finishAdoption() {
	state := n.adoption.state
	n.conflict.fence = n.conflict.fenceIn(n.state, state, n.Resetting())
	n.adoption.state = nil
	switch {
	case n.adoption.founding:
		n.foundCluster(state)
	case !sameGroup(state, n.state):
		n.enterGroup(state)
		n.install(state)
		if n.join.attempt != nil {
			n.joinedCluster()
		}
		n.host.ServingChanged()
	default:
		n.install(state)
	}
}

// foundCluster makes the node the only member of a new cluster.
func (n *Node) foundCluster(state *topology.State) {
	newID := n.self != n.adoption.foundingAs
	n.adoption.founding = false
	n.self = n.adoption.foundingAs
	if n.join.attempt != nil && n.join.attempt.ended {
		n.join.attempt = nil
	}
	n.foundGroup(state)
	n.install(state)
	if newID {
		n.startGossip()
	}
	n.leaving.endReset(nil)
}

func (a *adoption) check(current *topology.State) error {
	if a.state != nil && !a.founding && sameGroup(a.state, current) {
		return fmt.Errorf("membership: version %d waits for the log, though version %d is of the same raft group",
			a.state.Version, current.Version)
	}
	return nil
}
