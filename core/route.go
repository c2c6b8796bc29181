package core

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/slotlock"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

// This file decides whether this node serves a command's keys, and otherwise produces MOVED, ASK,
// CROSSSLOT or CLUSTERDOWN. For open slots, see route_open_slots.go.

// redirect returns the redirect or error for a command with keys, or nil if it can run here.
func (n *Node) redirect(c *clients.Client, p *clients.Request) error {
	if err := n.cluster.Conflict(); err != nil {
		n.counters.Unserved++
		return redirect.Error(err.Error())
	}
	owner, assigned := n.State().PrimaryOf(p.Slot)
	if n.space.Standalone() && n.store.Status.Replica() && c.ChangesData(p.Spec) {
		return command.WritesReplica()
	}
	if !assigned {
		n.counters.Unserved++
		if n.space.Standalone() { // the node is starting, and clients retry after this error
			if hint := n.options.NoClusterHint; hint != "" && n.options.Standby {
				return command.ErrLoading + ": " + command.Error(hint)
			}
			return command.ErrLoading
		}
		inNoCluster := len(n.State().Nodes()) == 1 && n.State().AssignedSlots() == 0
		if hint := n.options.NoClusterHint; hint != "" && inNoCluster {
			return redirect.SlotNotServed + ": " + redirect.Error(hint)
		}
		return redirect.SlotNotServed
	}
	if p.Keys == clients.CrossSlot {
		return redirect.CrossSlot
	}
	shardChannel := c.UsesOnlyChannels(p.Spec)
	if n.Joining() {
		n.counters.Unserved++
		return redirect.ClusterDown
	}
	if !n.serving {
		switch {
		case shardChannel && n.settings.ShardChannelsWhenDown:
		// Refuse reads too if the view is outdated, because another shard may own the slot by now.
		case shardChannel || !n.settings.ReadsWhenDown || n.view.Outdated:
			n.counters.Unserved++
			return redirect.ClusterDown
		case p.Spec.Flags.Has(command.Write):
			n.counters.Unserved++
			return redirect.ClusterDownReadOnly
		}
	}
	return n.redirectOwned(c, p, &owner)
}

// errCopyMissing refuses a slot whose keys `recover` has left elsewhere, or as an orphan.
const errCopyMissing redirect.Error = "CLUSTERDOWN This node does not have the keys of the hash slot"

// errSlotLocked refuses a slot that a restore is filling. The restore itself sends ASKING.
const errSlotLocked redirect.Error = "CLUSTERDOWN The hash slot is locked while it is being restored"

// redirectOwned is the rest of redirect, for an assigned slot in a serving cluster.
func (n *Node) redirectOwned(c *clients.Client, p *clients.Request, owner *topology.Node) error {
	shardChannel := c.UsesOnlyChannels(p.Spec)
	askedHere := n.slots.Importing.Contains(p.Slot) && asks(c, p.Spec)
	switch {
	case shardChannel:
	case owner.ID == n.ID() && n.cluster.Releasing().Contains(p.Slot):
		n.counters.Unserved++
		return redirect.SlotNotServed
	case n.store.Status.LacksKeys() && (n.slots.Migrating.Contains(p.Slot) || askedHere):
		return nil // which keys are present is not known yet; see admitSlow and failUnroutedWatch
	case n.store.Copies.Unusable().Contains(p.Slot) && !n.store.Status.LacksKeys() && (owner.ID == n.ID() || askedHere):
		n.counters.Unserved++
		return errCopyMissing
	case n.slots.InShardOf(p.Slot) && slotlock.Has(n.space, p.Slot) && !asks(c, p.Spec):
		n.counters.Unserved++
		return errSlotLocked
	case p.Spec == migrateSpec && (n.slots.Migrating.Contains(p.Slot) || n.slots.Importing.Contains(p.Slot)):
		return nil // MIGRATE applies to the keys that are present, as in Redis
	case n.slots.Migrating.Contains(p.Slot):
		return n.routeMigrating(c, p)
	case n.Imports(p.Slot) && asks(c, p.Spec):
		return n.routeImporting(c, p)
	}
	if owner.ID == n.ID() || (shardChannel && n.slots.InShardOf(p.Slot)) || n.servesReplicaRead(c, p) {
		return nil
	}
	return n.redirectTo(c, p, owner)
}

// servesReplicaRead reports whether this node is a replica that may answer a read from a READONLY
// client, or from any client in standalone mode.
func (n *Node) servesReplicaRead(c *clients.Client, p *clients.Request) bool {
	if n.space.Standalone() {
		return n.store.Reads.Serves(p.Slot) && !c.ChangesData(p.Spec)
	}
	if !c.Session.ReadOnly || !n.store.Reads.Serves(p.Slot) {
		return false
	}
	if !n.store.Reads.TrustsMisses() {
		for key := range c.KeysOf(p) {
			if _, found := n.space.Peek(p.Slot, key); !found {
				return false
			}
		}
	}
	readingExec := p.Spec == execSpec && !c.ChangesData(p.Spec)
	return p.Spec.Flags.Has(command.ReadOnly) || p.Spec == watchSpec || readingExec || n.scripts.RunsAtReplica(p)
}

var watchSpec = command.Lookup([]byte("watch"))

// redirectTo redirects a command to its slot's owner: with ASK during a handover, except for shard
// channels, and otherwise with MOVED.
func (n *Node) redirectTo(c *clients.Client, p *clients.Request, owner *topology.Node) error {
	if n.space.Standalone() {
		n.counters.Unserved++
		return primaryDownError(n.settings.ServeStaleData)
	}
	if n.view.Replaces(owner) || (asks(c, p.Spec) && replacesTarget(&n.view, p.Slot)) {
		n.counters.Unserved++
		return redirect.SlotNotServed
	}
	n.counters.Redirects++
	endpoint, port := c.AddressOf(&n.view, owner)
	if n.slots.Given.Contains(p.Slot) && !c.UsesOnlyChannels(p.Spec) {
		return redirect.Ask{Slot: uint16(p.Slot), Endpoint: endpoint, Port: port}
	}
	return redirect.Moved{Slot: uint16(p.Slot), Endpoint: endpoint, Port: port}
}

func isRedirect(err error) bool {
	switch err.(type) {
	case redirect.Error, redirect.Moved, redirect.Ask:
		return true
	}
	return false
}
