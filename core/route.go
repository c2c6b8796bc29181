package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// redirect finds why a keyed command cannot be executed here, or nil if it can.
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
		case shardChannel || !n.settings.ReadsWhenDown || n.view.Outdated: // the slot may be another's by now
			n.counters.Unserved++
			return redirect.ClusterDown
		case p.row.Flags.Has(command.Write):
			n.counters.Unserved++
			return redirect.ClusterDownReadOnly
		}
	}
	return n.redirectOwned(c, p, &owner)
}

// redirectOwned is redirect for a command on a slot that has an owner, while the cluster serves.
func (n *Node) redirectOwned(c *client, p *parsed, owner *topology.Node) error {
	shardChannel := p.row.Flags.Has(command.PubSub)
	switch {
	case shardChannel:
	case n.lacksKeys() && (n.migrating.Contains(p.slot) || n.importing.Contains(p.slot) && asks(c, p.row)):
		return nil // which keys are here is not known yet: see admitChoosy
	case p.row == migrateRow && (n.migrating.Contains(p.slot) || n.importing.Contains(p.slot)):
		return nil // it is for the keys that are here, as in Redis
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

// shows reports whether this node is a replica that answers a command which reads, for a client that has asked for that (READONLY).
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

// elsewhere returns the redirect of a command to the owner of its slot. There is no ASK for sharded channels.
func (n *Node) elsewhere(c *client, p *parsed, owner *topology.Node) error {
	n.counters.Redirects++
	endpoint, port := n.view.EndpointOf(owner), n.portFor(c, owner)
	if n.given.Contains(p.slot) && !p.row.Flags.Has(command.PubSub) {
		return redirect.Ask{Slot: uint16(p.slot), Endpoint: endpoint, Port: port}
	}
	return redirect.Moved{Slot: uint16(p.slot), Endpoint: endpoint, Port: port}
}

// portFor returns the port at which a client is to look for a node.
func (n *Node) portFor(c *client, node *topology.Node) uint16 {
	if c.session.TLS {
		return node.TLSPort
	}
	return node.ClientPort
}

// inShardOf reports whether this node is of the shard that serves a slot.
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
