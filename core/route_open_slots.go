package core

import (
	"bytes"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/topology"
)

// This file routes the commands on open slots.
//
// An open slot is one that migrates key by key (CLUSTER SETSLOT). Each of its keys is served by one
// node at a time:
//
//	the command's keys   source      target, after ASKING       target otherwise
//	all present          serves      serves                     MOVED to the source
//	all absent           ASK         TRYAGAIN, unless one key   MOVED to the source
//	some present         TRYAGAIN    TRYAGAIN                   MOVED to the source
//
// The target serves a key only after the source has said that it does not have it. Otherwise it
// replies MOVED, or TRYAGAIN for several keys. The source never creates a key in an open slot, so
// once the slot is empty there, it stays empty.

// routeMigrating routes a command on a slot that migrates from this node. It returns nil to serve
// it here.
func (n *Node) routeMigrating(c *clients.Client, p *clients.Request) error {
	present, absent, _ := n.countKeys(c, p)
	switch {
	case absent == 0:
		return nil
	case present > 0:
		n.options.Marks.Hit(marks.SplitCommand)
		return redirect.TryAgain
	}
	open, _ := n.State().OpenSlotOf(p.Slot)
	shard, _ := n.State().Shard(open.Target)
	target, _ := n.State().Node(shard.Primary)
	if n.view.Replaces(&target) {
		n.counters.Unserved++
		return redirect.SlotNotServed
	}
	n.options.Marks.Hit(marks.Asked)
	n.counters.Redirects++
	endpoint, port := c.AddressOf(&n.view, &target)
	return redirect.Ask{Slot: uint16(p.Slot), Endpoint: endpoint, Port: port}
}

// replacesTarget reports whether a slot is open and this node has taken over its target's address.
// The source then sends clients here with ASK, so MOVED would make them loop.
func replacesTarget(view *topology.View, slot slots.Slot) bool {
	open, isOpen := view.State.OpenSlotOf(slot)
	if !isOpen {
		return false
	}
	shard, _ := view.State.Shard(open.Target)
	target, _ := view.State.Node(shard.Primary)
	return view.Replaces(&target)
}

// routeImporting routes a command after ASKING on a slot that this node imports. It returns nil to
// serve it here.
func (n *Node) routeImporting(c *clients.Client, p *clients.Request) error {
	_, absent, several := n.countKeys(c, p)
	elsewhere := false
	if !several {
		elsewhere = n.migration.Elsewhere(p.Slot, c.FirstKeyOf(p))
	} else if absent == 0 {
		for key := range c.KeysOf(p) {
			elsewhere = elsewhere || n.migration.Elsewhere(p.Slot, key)
		}
	}
	switch {
	case several && (absent > 0 || elsewhere):
		n.options.Marks.Hit(marks.SplitCommand)
		return redirect.TryAgain
	case elsewhere:
		owner, _ := n.State().PrimaryOf(p.Slot)
		return n.redirectTo(c, p, &owner)
	}
	n.options.Marks.Hit(marks.ServedAsking)
	return nil
}

// failUnroutedWatch makes the next EXEC fail if WATCH is about to run in an open slot while this
// node lacks keys. Routing usually ensures that a watched key is served here. Such a node cannot
// tell, and would miss a change at the other end of the slot.
func (n *Node) failUnroutedWatch(s *session.Session, slot slots.Slot) {
	isOpen := n.slots.Migrating.Contains(slot) || n.slots.Importing.Contains(slot)
	if !isOpen || !n.store.Status.LacksKeys() || s.Transaction.Open { // WATCH fails inside MULTI
		return
	}
	n.sessions.Unwatch(s)
	s.Transaction.Changed = true
}

// countKeys counts the present and absent keys of a command, or of all commands that EXEC would
// run. several is set if they are not all the same key.
func (n *Node) countKeys(c *clients.Client, p *clients.Request) (present, absent int, several bool) {
	var first []byte
	for key := range c.KeysOf(p) {
		if first == nil {
			first = key
		}
		several = several || !bytes.Equal(first, key)
		if n.hasKey(p.Slot, key) {
			present++
		} else {
			absent++
		}
	}
	return present, absent, several
}

// hasKey reports whether a key is present. It deletes an expired key, so that a clock change cannot
// revive it after the other node has created it again. A key in transit does not expire. Commands
// wait for it, except those that are routed while a script is suspended.
func (n *Node) hasKey(slot slots.Slot, key []byte) bool {
	value, found := n.space.Peek(slot, key)
	if !value.Expired(n.scripts.Wall()) || n.space.Pinned(slot, key) {
		return found
	}
	defer n.clients.ResumeCommand(n.clients.InterruptCommand(n.context.InTransaction))
	mutation := keyspace.Mutation{Kind: keyspace.Delete, Slot: slot, Key: key}
	n.applyAs(command.EventExpired, &mutation)
	n.counters.ExpiredKeys++
	return false
}

// asks reports whether a command may use a slot that is being imported.
func asks(c *clients.Client, spec *command.Spec) bool {
	return c.Session.Asking || spec.Flags.Has(command.Asking)
}
