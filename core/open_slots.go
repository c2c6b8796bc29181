package core

import (
	"bytes"
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// slotRoles owns this node's role for each slot, as derived from the configuration. All sets are
// empty on a replica.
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
type slotRoles struct {
	// owned are the slots that this node serves.
	owned slots.Set
	// stable is owned without migrating, and without the slots that have no usable copy.
	stable slots.Set
	// migrating are the open slots of which this node is the source.
	migrating slots.Set
	// importing are the open slots of which this node is the target.
	importing slots.Set
	// intents are the slots set to IMPORTING that the source has not opened yet, sorted by slot.
	intents []topology.OpenSlot

	cluster *membership.Node
	view    *topology.View
}

// updateOpenSlots recomputes the migrating and importing slots from the configuration.
func (n *Node) updateOpenSlots() {
	n.slots.migrating, n.slots.importing = slots.Set{}, slots.Set{}
	shard, ok := n.State().ShardOf(n.ID())
	n.slots.intents = slices.DeleteFunc(n.slots.intents, func(intent topology.OpenSlot) bool {
		owner, _ := n.State().Owner(intent.Slot)
		open, opened := n.State().OpenSlotOf(intent.Slot)
		return owner.ID == shard.ID || intent.Target != shard.ID || opened && open.Target == shard.ID
	})
	n.view.Intents = n.slots.intents
	defer n.finisher.onConfig()
	if !ok || shard.Primary != n.ID() {
		return
	}
	for _, open := range n.State().OpenSlots() {
		switch {
		case open.Source == shard.ID:
			n.slots.migrating.Add(open.Slot)
		case open.Target == shard.ID:
			n.slots.importing.Add(open.Slot)
		}
	}
}

// notifyPartners sends a new configuration at once to the other end of each open slot that changed,
// and to the new owners of this node's slots. Voters get every change at once anyway.
func (r *slotRoles) notifyPartners(before *topology.State, migrating, importing, owned slots.Set) {
	var partners []wire.NodeID
	add := func(id topology.ShardID) {
		shard, ok := r.cluster.State().Shard(id)
		if ok && shard.Primary != r.cluster.ID() && !slices.Contains(partners, shard.Primary) && !slices.Contains(r.cluster.State().Voters(), shard.Primary) {
			partners = append(partners, shard.Primary)
		}
	}
	for _, state := range []*topology.State{before, r.cluster.State()} {
		for _, open := range state.OpenSlots() {
			if migrating.Contains(open.Slot) != r.migrating.Contains(open.Slot) {
				add(open.Target)
			}
			if importing.Contains(open.Slot) != r.importing.Contains(open.Slot) {
				add(open.Source)
			}
		}
	}
	given := owned.Subtract(r.owned)
	for slot, ok := given.Next(0); ok; slot, ok = given.Next(slot + 1) {
		if owner, assigned := r.cluster.State().Owner(slot); assigned {
			add(owner.ID)
		}
	}
	for _, id := range partners {
		r.cluster.Notice(id)
	}
}

// Imports reports whether this node accepts keys of a slot after ASKING. It does not until the
// configuration has this boot, because an abort that an earlier boot proposed may still be
// committed.
func (n *Node) Imports(slot slots.Slot) bool {
	self, _ := n.State().Node(n.ID())
	return n.slots.importing.Contains(slot) && n.finisher.indexOf(slot) < 0 && self.Boot == n.Boot()
}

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
	n.options.Marks.Hit(marks.Asked)
	n.counters.Redirects++
	shard, _ := n.State().Shard(open.Target)
	target, _ := n.State().Node(shard.Primary)
	return redirect.Ask{Slot: uint16(p.Slot), Endpoint: n.view.EndpointOf(&target), Port: c.PortFor(&target)}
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
// revive it after the other node has created it again.
func (n *Node) hasKey(slot slots.Slot, key []byte) bool {
	value, found := n.space.Peek(slot, key)
	if !value.Expired(n.at.Wall) {
		return found
	}
	defer n.clients.ResumeCommand(n.clients.InterruptCommand())
	mutation := keyspace.Mutation{Kind: keyspace.Delete, Slot: slot, Key: key}
	n.applyAs(command.EventExpired, &mutation)
	n.counters.ExpiredKeys++
	return false
}

// asks reports whether a command may use a slot that is being imported.
func asks(c *clients.Client, spec *command.Spec) bool {
	return c.Session.Asking || spec.Flags.Has(command.Asking)
}

// creatable returns the slots in which new keys are created on this node.
func (r *slotRoles) creatable() slots.Set { return r.owned.Subtract(r.migrating).Union(r.importing) }

// creatableInShard returns the slots in which new keys are created in this node's shard under some
// configuration. A replica sees those keys through replication.
func (r *slotRoles) creatableInShard(state *topology.State) slots.Set {
	shard, _ := state.ShardOf(r.cluster.ID())
	made := state.SlotsOf(shard.ID)
	for _, open := range state.OpenSlots() {
		switch shard.ID {
		case open.Source:
			made.Remove(open.Slot)
		case open.Target:
			made.Add(open.Slot)
		}
	}
	return made
}

// inShardOf reports whether this node is a member of the shard that owns a slot.
func (r *slotRoles) inShardOf(slot slots.Slot) bool {
	owner, assigned := r.cluster.State().Owner(slot)
	own, member := r.cluster.State().ShardOf(r.cluster.ID())
	return assigned && member && owner.ID == own.ID
}

// isOpenHere reports whether that migration is still running, with this node as source or target.
func (r *slotRoles) isOpenHere(open topology.OpenSlot) bool {
	now, opened := r.cluster.State().OpenSlotOf(open.Slot)
	return opened && now == open && (r.importing.Contains(open.Slot) || r.migrating.Contains(open.Slot))
}

func (r *slotRoles) dropIntent(slot slots.Slot) {
	r.intents = slices.DeleteFunc(r.intents, func(m topology.OpenSlot) bool { return m.Slot == slot })
	r.view.Intents = r.intents
}

// ownedNow computes owned from the configuration.
func (r *slotRoles) ownedNow() slots.Set {
	if own, ok := r.cluster.State().ShardOf(r.cluster.ID()); ok && own.Primary == r.cluster.ID() {
		return r.cluster.State().SlotsOf(own.ID)
	}
	return slots.Set{}
}
