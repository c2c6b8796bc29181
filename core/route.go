package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/topology"
)

// This file decides whether this node serves a command's keys, and otherwise produces MOVED, ASK,
// CROSSSLOT or CLUSTERDOWN. For open slots, see open_slots.go.

// redirect returns the redirect or error for a command with keys, or nil if it can run here.
func (n *Node) redirect(c *client, p *parsed) error {
	if err := n.cluster.Conflict(); err != nil {
		n.counters.Unserved++
		return redirect.Error(err.Error())
	}
	owner, assigned := n.State().PrimaryOf(p.slot)
	if !assigned {
		n.counters.Unserved++
		return redirect.SlotNotServed
	}
	if p.keys == crossSlot {
		return redirect.CrossSlot
	}
	shardChannel := p.spec.Flags.Has(command.PubSub)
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
		case p.spec.Flags.Has(command.Write):
			n.counters.Unserved++
			return redirect.ClusterDownReadOnly
		}
	}
	return n.redirectOwned(c, p, &owner)
}

// redirectOwned is the rest of redirect, for an assigned slot in a serving cluster.
func (n *Node) redirectOwned(c *client, p *parsed, owner *topology.Node) error {
	shardChannel := p.spec.Flags.Has(command.PubSub)
	switch {
	case shardChannel:
	case n.store.Status.LacksKeys() && (n.slots.migrating.Contains(p.slot) || n.slots.importing.Contains(p.slot) && asks(c, p.spec)):
		return nil // which keys are present is not known yet; see admitSlow
	case p.spec == migrateSpec && (n.slots.migrating.Contains(p.slot) || n.slots.importing.Contains(p.slot)):
		return nil // MIGRATE applies to the keys that are present, as in Redis
	case n.slots.migrating.Contains(p.slot):
		return n.routeMigrating(c, p)
	case n.Imports(p.slot) && asks(c, p.spec):
		return n.routeImporting(c, p)
	}
	if owner.ID == n.ID() || shardChannel && n.slots.inShardOf(p.slot) || n.servesReplicaRead(c, p) {
		return nil
	}
	return n.redirectTo(c, p, owner)
}

// servesReplicaRead reports whether this node is a replica that may answer a read from a READONLY
// client.
func (n *Node) servesReplicaRead(c *client, p *parsed) bool {
	if !c.session.ReadOnly || !n.store.ServesReads(p.slot) {
		return false
	}
	if !n.store.TrustsMisses() {
		for key := range c.keysOf(p) {
			if _, found := n.space.Peek(p.slot, key); !found {
				return false
			}
		}
	}
	return p.spec.Flags.Has(command.ReadOnly) || p.spec == execSpec && !c.changesData(p.spec)
}

// redirectTo redirects a command to its slot's owner: with ASK during a handover, except for shard
// channels, and otherwise with MOVED.
func (n *Node) redirectTo(c *client, p *parsed, owner *topology.Node) error {
	n.counters.Redirects++
	endpoint, port := n.view.EndpointOf(owner), c.portFor(owner)
	if n.handover.given.Contains(p.slot) && !p.spec.Flags.Has(command.PubSub) {
		return redirect.Ask{Slot: uint16(p.slot), Endpoint: endpoint, Port: port}
	}
	return redirect.Moved{Slot: uint16(p.slot), Endpoint: endpoint, Port: port}
}

// portFor returns the port on which the client should connect to a node.
func (c *client) portFor(node *topology.Node) uint16 {
	if c.session.TLS {
		return node.TLSPort
	}
	return node.ClientPort
}

func isRedirect(err error) bool {
	switch err.(type) {
	case redirect.Error, redirect.Moved, redirect.Ask:
		return true
	}
	return false
}
