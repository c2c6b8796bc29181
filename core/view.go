package core

import (
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// connectView gives the view what only this node knows of its peers.
func (n *Node) connectView() {
	n.view.Health = n.Health
	n.view.Connected = func(id wire.NodeID) bool { return id == n.ID() || n.Health(id) == topology.Alive }
	n.view.PingSent = n.cluster.PingSent
	n.view.FailureReports = n.cluster.FailureReports
	n.view.Links = n.cluster.Links
	n.view.PongReceived = n.cluster.PongReceived
}

// refreshView follows a change of the configuration.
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

// makesKeysOf returns the slots in which this node makes the keys that do not exist yet.
func (n *Node) makesKeysOf() slots.Set { return n.settled.Union(n.importing) }

// hearsOfNewKeys returns the slots in which this node's shard makes the keys that do not exist yet, by some configuration. A replica is told of them.
func (n *Node) hearsOfNewKeys(state *topology.State) slots.Set {
	shard, _ := state.ShardOf(n.ID())
	made := state.SlotsOf(shard.ID)
	for _, mark := range state.Marks() {
		switch shard.ID {
		case mark.Source:
			made.Remove(mark.Slot)
		case mark.Target:
			made.Add(mark.Slot)
		}
	}
	return made
}

// refreshServing follows a change of the configuration or of somebody's health. Behind a start, a node serves nothing before it has a
// configuration of this start: its slots may have been given away.
func (n *Node) refreshServing() {
	before := n.serving
	n.view.Outdated = !n.cluster.Recalled() || n.lapsed || n.cluster.Conflict() != nil
	n.serving = n.view.Serving() && !n.Joining()
	n.redirecting = n.blocked > 0
	n.options.Marks.HitIf(before && !n.serving, marks.ServingLost)
	n.options.Marks.HitIf(!before && n.serving && n.cluster.MaySpeak(), marks.ServingRegained)
}
