package core

import (
	"fmt"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A node's keys of a slot are the truth while its shard has the slot, or takes it over. Once another shard has it they are void, and go. So they
// cannot come back when the node has the slot again, which others have changed meanwhile.
//
//	the slot is                    keys that were the truth    void keys
//	the shard's own                are                         go
//	on its way to the shard        are, if it was before       go
//	without an owner               are: nobody else gets it    go
//	another shard's                go                          go
//
// Keys that a migration brings are staged: they are the truth only if the configuration says that it was committed. A slot that comes to the shard in another
// way has others.
//
// After a crash either log may lack its end: that of the data, so that keys come back which had gone, or that of the node, so that it begins with a
// configuration from before it had a slot. So the log of the data tells for which slots its keys are the truth, and in which configuration.

// tying is what ties the node's data to its configuration.
type tying struct {
	// tie says for which slots the keys are the truth. Invariant: once all are loaded there are no others, unless the configuration in force is an
	// older one, as it may be at the start.
	tie shard.Tie
	// loggedTie is the one in the log if that is to be given the latest, and a script is suspended: its effects must stay in one record. Else it is nil.
	loggedTie *shard.Tie
	// unfollowed are the configurations that the data are yet to follow, in order: those that have come into force while they were loaded, or the node was a primary
	// without an epoch of its own.
	unfollowed []*topology.State
	// inherited says that the keys are as another primary has left them. It has deleted what was void, by configurations of which this node may have missed some:
	// so those of all slots that the shard has are the truth, however these have come to it.
	inherited bool
	// tieAt is the position of the last record that has it.
	tieAt uint64
	// placed says that the position there is of this life, and behind the last round.
	placed bool
}

// beginTie takes the configuration of the node's start.
func (n *Node) beginTie() {
	if n.replay != nil {
		n.unfollowed = []*topology.State{n.State()}
		return
	}
	followTie(&n.tie, n.State(), n.ID())
}

// followSlots deletes the keys that have become void by the configuration that comes into force.
func (n *Node) followSlots(state *topology.State) {
	n.unfollowed = append(n.unfollowed, state)
	if n.replay == nil && n.followUnfollowed() {
		n.writeTie()
	}
}

// followUnfollowed follows the configurations that the data are yet to follow, and reports whether the tie has changed. The replicas of a primary are to delete what it does.
// Until it has an epoch of its own it cannot tell them, and what it did would be in nobody else's history.
func (n *Node) followUnfollowed() (changed bool) {
	own, _ := n.State().ShardOf(n.ID())
	n.journal.SetEpoch(own.Epoch)
	if copied, _ := own.CopyOf(n.ID()); own.Revision > 0 && own.Primary == n.ID() && copied.Boot != n.Boot() {
		return false
	}
	logged := n.loggedTie
	if n.standsStill() && logged == nil {
		was := n.tie
		logged = &was
	}
	for _, state := range n.unfollowed {
		had := n.tie.Slots().Union(n.space.Occupied())
		truth, follows := followTie(&n.tie, state, n.ID())
		if n.inherited {
			truth = n.tie.Slots()
		}
		if then, _ := state.ShardOf(n.ID()); state.Version == n.tie.Version {
			n.inherited = then.Primary != n.ID()
		}
		truth = truth.Subtract(n.givenBack(state))
		n.flushOthers(truth)
		if !had.Subtract(truth).Empty() {
			n.noteVacated()
		}
		changed = changed || follows
	}
	n.unfollowed = nil
	if changed {
		n.loggedTie = logged
	}
	return changed
}

// givenBack returns the slots without an owner whose keys the source has taken back from this node. Their way has ended, and then somebody has taken them from the source: the
// node may hear of both at once. Its own copies are not the truth, unless the source was forgotten, and they are all there is.
func (n *Node) givenBack(state *topology.State) (slots slots.Set) {
	for _, i := range n.ends {
		_, assigned := state.Owner(i.Slot)
		if _, there := state.Shard(i.Source); i.returned && !assigned && there {
			slots.Add(i.Slot)
		}
	}
	return slots
}

// followTie takes a tie from one configuration to a later one, and returns the slots of which the keys that there are remain the truth. An older
// configuration changes nothing.
//
// Keys that a slot's earlier way to this shard has brought are void once it is on its way again. Whether it is follows from the tie, which the log has with the
// keys: a node that has crashed may begin with a configuration from before either way. Staged keys may stay: each attempt of a migration deletes what it does
// not find the same at its source.
func followTie(t *shard.Tie, state *topology.State, self wire.NodeID) (truth slots.Set, changed bool) {
	known := wire.Stamp{Generation: t.Generation, Version: t.Version}
	if t.Cluster == state.Cluster && !(wire.Stamp{Generation: state.Generation, Version: state.Version}).Newer(known) {
		return t.Slots(), false
	}
	own, _ := state.ShardOf(self)
	next := *t
	next.Cluster, next.Generation, next.Version = state.Cluster, state.Generation, state.Version
	next.Owned, next.Imported = state.SlotsOf(own.ID), slots.Set{}
	had := t.Owned.Union(t.Imported)
	truth = had.Intersect(next.Owned)
	next.Staged = slots.Set{}
	for _, m := range state.Migrations() {
		if m.Target != own.ID {
			continue
		}
		arrived := t.Staged.Intersect(m.Slots)
		truth = truth.Union(arrived)
		if m.Committed {
			had = had.Union(arrived)
		} else {
			next.Staged = next.Staged.Union(m.Slots)
		}
	}
	var again slots.Set
	for _, mark := range state.Marks() {
		if mark.Target != own.ID {
			continue
		}
		next.Imported.Add(mark.Slot)
		if t.Imported.Contains(mark.Slot) && (t.Cluster != state.Cluster || mark.Version > t.Version) {
			again.Add(mark.Slot)
		}
	}
	truth = truth.Union(t.Imported.Intersect(next.Imported).Subtract(again))
	left := had.Subtract(next.Owned)
	for slot, ok := left.Next(0); ok; slot, ok = left.Next(slot + 1) {
		if _, assigned := state.Owner(slot); !assigned {
			next.Owned.Add(slot)
			truth.Add(slot)
		}
	}
	changed = next.Owned != t.Owned || next.Imported != t.Imported || next.Staged != t.Staged || next.Cluster != t.Cluster || !again.Empty()
	*t = next
	return truth, changed
}

// flushOthers deletes the keys of all slots but some.
func (n *Node) flushOthers(truth slots.Set) {
	void := n.space.Occupied().Subtract(truth)
	for slot, ok := void.Next(0); ok; slot, ok = void.Next(slot + 1) {
		n.Apply(&keyspace.Effect{Kind: keyspace.FlushSlot, Slot: slot})
	}
}

// settleSlots does what the node has missed while it was loading: the log tells for which slots its keys are the truth. A log without a tie is a
// new one, or has come with its keys from elsewhere: they count where nobody else has the slot.
func (n *Node) settleSlots(tie shard.Tie) {
	if tie.Cluster.IsZero() {
		tie.Cluster = n.unfollowed[0].Cluster
		tie.Owned = n.space.Occupied()
	}
	place := n.past.Place
	n.tie, n.inherited = tie, place.Epoch != 0 && place.Epoch != place.Next // the log ends with nothing that the node has done as a primary
	n.followUnfollowed()
	n.writeTie()
}

// writeTie notes in the journal for which slots its keys are the truth from here on. While a script is suspended, that waits for its end.
func (n *Node) writeTie() {
	if n.standsStill() {
		if n.loggedTie == nil {
			logged := n.tie
			n.loggedTie = &logged
		}
		return
	}
	n.loggedTie = nil
	if !n.journal.IsOpen() {
		return
	}
	n.tieAt = n.journal.Add(shard.KindTie, 0, n.tie.Append)
}

// tieCopied takes what a replica is copied of slots without an owner for the truth, as its primary does, which had them last: the configuration does not say whose it is.
func (n *Node) tieCopied() {
	if n.State().AssignedSlots() == slots.Count {
		return
	}
	copied := n.space.Occupied().Subtract(n.tie.Owned)
	changed := false
	for slot, ok := copied.Next(0); ok; slot, ok = copied.Next(slot + 1) {
		if _, assigned := n.State().Owner(slot); !assigned {
			n.tie.Owned.Add(slot)
			changed = true
		}
	}
	if changed {
		n.writeTie()
	}
}

func (n *Node) checkTie() error {
	if len(n.unfollowed) > 0 || n.follows() { // a replica has what its primary has
		return nil
	}
	if strange := n.space.Occupied().Subtract(n.tie.Slots()); !strange.Empty() {
		return fmt.Errorf("core: there are keys of slots %v, which others have", strange)
	}
	return nil
}
