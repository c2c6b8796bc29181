package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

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
	shardChannel := p.row.Flags.Has(command.PubSub)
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
		case p.row.Flags.Has(command.Write):
			n.counters.Unserved++
			return redirect.ClusterDownReadOnly
		}
	}
	return n.redirectOwned(c, p, &owner)
}

// redirectOwned is the rest of redirect, for an assigned slot in a serving cluster.
func (n *Node) redirectOwned(c *client, p *parsed, owner *topology.Node) error {
	shardChannel := p.row.Flags.Has(command.PubSub)
	switch {
	case shardChannel:
	case n.lacksKeys() && (n.migrating.Contains(p.slot) || n.importing.Contains(p.slot) && asks(c, p.row)):
		return nil // which keys are present is not known yet; see admitSlow
	case p.row == migrateRow && (n.migrating.Contains(p.slot) || n.importing.Contains(p.slot)):
		return nil // MIGRATE applies to the keys that are present, as in Redis
	case n.migrating.Contains(p.slot):
		return n.serveMigrating(c, p)
	case n.Imports(p.slot) && asks(c, p.row):
		return n.serveImporting(c, p)
	}
	if owner.ID == n.ID() || shardChannel && n.inShardOf(p.slot) || n.shows(c, p) {
		return nil
	}
	return n.elsewhere(c, p, owner)
}

// servesReplicaRead reports whether this node is a replica that may answer a read from a READONLY
// client.
func (n *Node) shows(c *client, p *parsed) bool {
	if !c.session.ReadOnly || !n.follows() || n.copies == nil || !n.copies.Shows() || !n.replicaReads.serves(p.slot) {
		return false
	}
	if !n.replicaReads.trustsMisses(n.State()) {
		for key := range c.keysOf(p) {
			if _, found := n.space.Peek(p.slot, key); !found {
				return false
			}
		}
	}
	return p.row.Flags.Has(command.ReadOnly) || p.row == execRow && !n.changesData(c, p.row)
}

// redirectTo redirects a command to its slot's owner: with ASK during a handover, except for shard
// channels, and otherwise with MOVED.
func (n *Node) elsewhere(c *client, p *parsed, owner *topology.Node) error {
	n.counters.Redirects++
	endpoint, port := n.view.EndpointOf(owner), n.portFor(c, owner)
	if n.given.Contains(p.slot) && !p.row.Flags.Has(command.PubSub) {
		return redirect.Ask{Slot: uint16(p.slot), Endpoint: endpoint, Port: port}
	}
	return redirect.Moved{Slot: uint16(p.slot), Endpoint: endpoint, Port: port}
}

// portFor returns the port on which the client should connect to a node.
func (n *Node) portFor(c *client, node *topology.Node) uint16 {
	if c.session.TLS {
		return node.TLSPort
	}
	return node.ClientPort
}

// inShardOf reports whether this node is a member of the shard that owns a slot.
func (n *Node) inShardOf(slot slots.Slot) bool {
	owner, assigned := n.State().Owner(slot)
	own, member := n.State().ShardOf(n.ID())
	return assigned && member && owner.ID == own.ID
}

func isRedirect(err error) bool {
	switch err.(type) {
	case redirect.Error, redirect.Moved, redirect.Ask:
		return true
	}
	return false
}
