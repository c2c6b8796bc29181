package core

import (
	"github.com/ember-cluster/ember/core/internal/slotlock"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file maintains the view of the cluster from which commands are routed.

// connectView gives the view access to this node's local knowledge of its peers.
func (n *Node) connectView() {
	n.view.Health = n.Health
	n.view.Connected = func(id wire.NodeID) bool { return id == n.ID() || n.Health(id) == topology.Alive }
	n.view.PingSent = n.cluster.PingSent
	n.view.FailureReports = n.cluster.FailureReports
	n.view.Links = n.cluster.Links
	n.view.Offset = n.store.Offsets.Of
	n.view.PongReceived = n.cluster.PongReceived
}

// updateView recomputes everything that routing derives from the configuration.
func (n *Node) updateView() {
	n.view.State = n.State()
	n.view.Self = n.ID()
	n.slots.Update()
	n.reshard.OnRolesChanged()
	n.updateUsableSlots()
	n.updateServing()
}

// updateUsableSlots excludes the slots that are locked or have no usable copy from the fast path
// and from migrations. It excludes those that are being unassigned from the fast path only.
func (n *Node) updateUsableSlots() {
	n.migration.Unusable = n.store.Copies.Unusable().Union(slotlock.Locked(n.space))
	refused := n.migration.Unusable.Union(*n.cluster.Releasing())
	n.slots.SetUnusable(&refused)
}

// onRefusedSlotsChanged updates routing when the node begins or ceases to refuse slots that it
// owns.
func (n *Node) onRefusedSlotsChanged() {
	n.updateUsableSlots()
	n.blocking.Recheck = n.blocking.Count > 0
}

// updateServing recomputes serving after a change of the configuration or of a member's health. A
// restarted node does not serve until the configuration has this boot, because its slots may have
// been reassigned.
func (n *Node) updateServing() {
	before := n.serving
	n.view.Outdated = n.viewOutdated()
	n.slots.UpdateFailovers(n.at.Now, n.store.DecisionTimeout())
	n.serving = n.view.Serving() && !n.Joining()
	n.blocking.Recheck = n.blocking.Count > 0
	n.options.Marks.HitIf(before && !n.serving, marks.ServingLost)
	n.options.Marks.HitIf(!before && n.serving && n.cluster.BootDurable(), marks.ServingRegained)
}

// viewOutdated reports whether other nodes may have taken over this node's slots.
func (n *Node) viewOutdated() bool {
	return !n.cluster.BootRegistered() || n.store.Status.LeaseTimedOut || n.cluster.Conflict() != nil
}
