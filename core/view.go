package core

import (
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// connectView gives the view access to this node's local knowledge of its peers.
func (n *Node) connectView() {
	n.view.Health = n.Health
	n.view.Connected = func(id wire.NodeID) bool { return id == n.ID() || n.Health(id) == topology.Alive }
	n.view.PingSent = n.cluster.PingSent
	n.view.FailureReports = n.cluster.FailureReports
	n.view.Links = n.cluster.Links
	n.view.PongReceived = n.cluster.PongReceived
}

// updateView recomputes everything that routing derives from the configuration.
func (n *Node) refreshView() {
	n.view.State, n.view.Self = n.State(), n.ID()
	n.owned = slots.Set{}
	if shard, ok := n.State().ShardOf(n.ID()); ok && shard.Primary == n.ID() {
		n.owned = n.State().SlotsOf(shard.ID)
	}
	n.replicaReads.onConfig(n.State(), n.ID())
	migrated := n.migrating
	n.refreshOpenSlots()
	n.giveAway(migrated)
	n.settled = n.owned.Subtract(n.migrating)
	n.refreshServing()
}

// creatable returns the slots in which new keys are created on this node.
func (n *Node) makesKeysOf() slots.Set { return n.settled.Union(n.importing) }

// creatableInShard returns the slots in which new keys are created in this node's shard under some
// configuration. A replica sees those keys through replication.
func (n *Node) hearsOfNewKeys(state *topology.State) slots.Set {
	shard, _ := state.ShardOf(n.ID())
	made := state.SlotsOf(shard.ID)
	for _, mark := range state.OpenSlots() {
		switch shard.ID {
		case mark.Source:
			made.Remove(mark.Slot)
		case mark.Target:
			made.Add(mark.Slot)
		}
	}
	return made
}

// updateServing recomputes serving after a change of the configuration or of a member's health. A
// restarted node does not serve until the configuration has this boot, because its slots may have
// been reassigned.
func (n *Node) refreshServing() {
	before := n.serving
	n.view.Outdated = !n.cluster.BootRegistered() || n.lapsed || n.cluster.Conflict() != nil
	n.serving = n.view.Serving() && !n.Joining()
	n.redirecting = n.blocked > 0
	n.options.Marks.HitIf(before && !n.serving, marks.ServingLost)
	n.options.Marks.HitIf(!before && n.serving && n.cluster.BootDurable(), marks.ServingRegained)
}
