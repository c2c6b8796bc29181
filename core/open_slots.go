package core

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// openSlots are the slots that are on their way, key by key, from this node's shard or to it (CLUSTER SETSLOT). A key is served by
// one node at any time:
//
//	keys of the command     source                    target, behind ASKING       target otherwise
//	all are here            serves                    serves                      MOVED to the source
//	none is here            ASK the target            TRYAGAIN, but for one key   MOVED to the source
//	some are here           TRYAGAIN                  TRYAGAIN                    MOVED to the source
//
// The target serves a key once the source has said that it does not have it, else it answers MOVED to the source, or TRYAGAIN if there are several keys.
//
// So the source never gets another key of such a slot: once it holds none it stays like that.
type openSlots struct {
	// migrating are the slots that leave this node's shard, importing those that come to it. Both are empty on a replica.
	migrating, importing slots.Set
	// intents are the slots that this node's shard means to take. Invariant: sorted by slot, unique.
	intents []topology.OpenSlot

	markEnds
	// departures are the slots that are to be given away once the disk has that their keys are gone.
	departures []departure
	handover
	calling
	taking
	vacating
}

// updateOpenSlots recomputes the migrating and importing slots from the configuration.
func (n *Node) refreshOpenSlots() {
	n.migrating, n.importing = slots.Set{}, slots.Set{}
	shard, ok := n.State().ShardOf(n.ID())
	n.intents = slices.DeleteFunc(n.intents, func(intent topology.OpenSlot) bool {
		owner, _ := n.State().Owner(intent.Slot)
		mark, marked := n.State().OpenSlotOf(intent.Slot)
		return owner.ID == shard.ID || intent.Target != shard.ID || marked && mark.Target == shard.ID
	})
	n.view.Intents = n.intents
	defer n.refreshEnding()
	if !ok || shard.Primary != n.ID() {
		return
	}
	for _, mark := range n.State().OpenSlots() {
		switch {
		case mark.Source == shard.ID:
			n.migrating.Add(mark.Slot)
		case mark.Target == shard.ID:
			n.importing.Add(mark.Slot)
		}
	}
}

// notifyPartners sends a new configuration at once to the other end of each open slot that changed,
// and to the new owners of this node's slots. Voters get every change at once anyway.
func (n *Node) tellPartners(before *topology.State, migrating, importing, owned slots.Set) {
	var partners []wire.NodeID
	add := func(id topology.ShardID) {
		shard, ok := n.State().Shard(id)
		if ok && shard.Primary != n.ID() && !slices.Contains(partners, shard.Primary) && !slices.Contains(n.State().Voters(), shard.Primary) {
			partners = append(partners, shard.Primary)
		}
	}
	for _, state := range []*topology.State{before, n.State()} {
		for _, mark := range state.OpenSlots() {
			if migrating.Contains(mark.Slot) != n.migrating.Contains(mark.Slot) {
				add(mark.Target)
			}
			if importing.Contains(mark.Slot) != n.importing.Contains(mark.Slot) {
				add(mark.Source)
			}
		}
	}
	given := owned.Subtract(n.owned)
	for slot, ok := given.Next(0); ok; slot, ok = given.Next(slot + 1) {
		if owner, assigned := n.State().Owner(slot); assigned {
			add(owner.ID)
		}
	}
	for _, id := range partners {
		n.cluster.Notice(id)
	}
}

// Imports reports whether this node accepts keys of a slot after ASKING. It does not until the
// configuration has this boot, because an abort that an earlier boot proposed may still be
// committed.
func (n *Node) Imports(slot slots.Slot) bool {
	self, _ := n.State().Node(n.ID())
	return n.importing.Contains(slot) && n.markEnds.indexOf(slot) < 0 && self.Boot == n.Boot()
}

// routeMigrating routes a command on a slot that migrates from this node. It returns nil to serve
// it here.
func (n *Node) serveMigrating(c *client, p *parsed) error {
	present, absent, _ := n.countKeys(c, p)
	switch {
	case absent == 0:
		return nil
	case present > 0:
		n.options.Marks.Hit(marks.SplitCommand)
		return redirect.TryAgain
	}
	mark, _ := n.State().OpenSlotOf(p.slot)
	n.options.Marks.Hit(marks.Asked)
	n.counters.Redirects++
	shard, _ := n.State().Shard(mark.Target)
	target, _ := n.State().Node(shard.Primary)
	return redirect.Ask{Slot: uint16(p.slot), Endpoint: n.view.EndpointOf(&target), Port: n.portFor(c, &target)}
}

// routeImporting routes a command after ASKING on a slot that this node imports. It returns nil to
// serve it here.
func (n *Node) serveImporting(c *client, p *parsed) error {
	_, absent, several := n.countKeys(c, p)
	elsewhere := false
	if !several {
		elsewhere = n.migration.Elsewhere(p.slot, c.firstKeyOf(p))
	} else if absent == 0 {
		for key := range c.keysOf(p) {
			elsewhere = elsewhere || n.migration.Elsewhere(p.slot, key)
		}
	}
	switch {
	case several && (absent > 0 || elsewhere):
		n.options.Marks.Hit(marks.SplitCommand)
		return redirect.TryAgain
	case elsewhere:
		owner, _ := n.State().PrimaryOf(p.slot)
		return n.elsewhere(c, p, &owner)
	}
	n.options.Marks.Hit(marks.ServedAsking)
	return nil
}

// countKeys counts the present and absent keys of a command, or of all commands that EXEC would
// run. several is set if they are not all the same key.
func (n *Node) countKeys(c *client, p *parsed) (present, absent int, several bool) {
	var first []byte
	for key := range c.keysOf(p) {
		if first == nil {
			first = key
		}
		several = several || !bytes.Equal(first, key)
		if n.holds(p.slot, key) {
			present++
		} else {
			absent++
		}
	}
	return present, absent, several
}

// keysOf yields the keys of a command, or of all commands that EXEC would run.
func (c *client) keysOf(p *parsed) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		all := c.queue
		if p.row != execRow {
			all = []queuedCommand{{row: p.row, args: p.args}}
		}
		for i := range all {
			keys, _ := all[i].row.KeyPositions(all[i].args)
			for at := range keys.Count {
				if !yield(all[i].args[keys.At(at)]) {
					return
				}
			}
		}
	}
}

// firstKeyOf returns the first key of keysOf, or nil.
func (c *client) firstKeyOf(p *parsed) []byte {
	for key := range c.keysOf(p) {
		return key
	}
	return nil
}

// maxKeyLookups limits how many keys of one command the target asks the source about.
const maxSought = 100

// awaitsKeyLookup reports whether, and until when, a command after ASKING must wait for the source
// to say whether it has the keys. That includes keys that are present here, because a key that has
// just arrived is void if the source crashes before deleting it. A command on several keys does not
// wait if one is absent or the source has one; it gets TRYAGAIN.
func (n *Node) seeksKeys(c *client, p *parsed, slot slots.Slot) (until time.Duration, seeks bool) {
	if !n.Imports(slot) || n.Loading() || !n.serving || !asks(c, p.row) || p.row == migrateRow {
		return 0, false
	}
	first, number, several, absent := c.firstKeyOf(p), 0, false, false
	for key := range c.keysOf(p) {
		value, found := n.space.Peek(slot, key)
		number++
		several, absent = several || !bytes.Equal(key, first), absent || !found || value.Expired(n.at.Wall)
	}
	if several && (absent || number > maxSought) {
		return 0, false
	}
	until = Never
	for key := range c.keysOf(p) {
		end, waits := n.migration.Locate(n.migrationClock(), slot, key)
		switch {
		case waits:
			until, seeks = min(until, end), true
		case n.migration.Elsewhere(slot, key):
			return 0, false
		}
		if !several {
			break
		}
	}
	return until, seeks
}

// awaitsKeys reports whether a command must wait until it is known which node has one of its keys.
// A command inside MULTI waits only for absent keys.
func (n *Node) awaitsKeys(c *client, p *parsed, slot slots.Slot, queued bool) bool {
	if !n.migration.HeldKeys.Contains(slot) && !n.migration.Doubtful.Contains(slot) || !n.owned.Contains(slot) && !asks(c, p.row) && p.row != migrateRow {
		return false
	}
	writes := n.mayWrite(c, p.row)
	for key := range c.keysOf(p) {
		value, found := n.space.Peek(slot, key)
		if here := found && !value.Expired(n.at.Wall); !(here && queued) && n.migration.Waits(slot, key, here, writes) {
			return true
		}
	}
	return false
}

// hasKey reports whether a key is present. It deletes an expired key, so that a clock change cannot
// revive it after the other node has created it again.
func (n *Node) holds(slot slots.Slot, key []byte) bool {
	value, found := n.space.Peek(slot, key)
	if !value.Expired(n.at.Wall) {
		return found
	}
	defer n.resumeCommand(n.interruptCommand())
	effect := keyspace.Mutation{Kind: keyspace.Delete, Slot: slot, Key: key}
	n.applyAs(command.EventExpired, &effect)
	n.counters.ExpiredKeys++
	return false
}

// asks reports whether a command may use a slot that is being imported.
func asks(c *client, row *command.Spec) bool {
	return c.session.Asking || row.Flags.Has(command.Asking)
}
