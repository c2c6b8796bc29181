package core

import (
	"fmt"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file decides which of a node's keys are authoritative. A slot's keys are authoritative while
// the shard owns or imports the slot. Once another shard owns it they are stale and are purged, so
// that they cannot reappear if the slot returns after others have changed it.
//
//	the slot is                    authoritative keys               stale keys
//	owned by the shard             stay                             are purged
//	migrating to the shard         stay, if it was so before        are purged
//	unassigned                     stay: no other shard can get it  are purged
//	owned by another shard         are purged                       are purged
//
// Keys that an atomic migration brings are staged. They become authoritative only if the
// configuration shows that this migration was committed, not if the slot arrives in another way.
//
// After a crash either log may lack its tail. The data log may bring back purged keys, or the node
// log may hold a configuration from before the node had a slot. The data log therefore has
// ownership records, which say for which slots its keys are authoritative, and as of which
// configuration.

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

// init takes the configuration with which the node starts.
func (n *Node) beginTie() {
	if n.replay != nil {
		n.unfollowed = []*topology.State{n.State()}
		return
	}
	followTie(&n.tie, n.State(), n.ID())
}

// purgeStaleKeys deletes the keys that a newly applied configuration makes stale.
func (n *Node) followSlots(state *topology.State) {
	n.unfollowed = append(n.unfollowed, state)
	if n.replay == nil && n.followUnfollowed() {
		n.writeTie()
	}
}

// applyPendingConfigs purges keys for each pending configuration, and reports whether the ownership
// record changed. A primary waits until it has its own epoch, because before that it cannot
// replicate the deletions.
func (n *Node) followUnfollowed() (changed bool) {
	own, _ := n.State().ShardOf(n.ID())
	n.journal.SetEpoch(own.Epoch)
	if copied, _ := own.InSyncReplica(n.ID()); own.Revision > 0 && own.Primary == n.ID() && copied.Boot != n.Boot() {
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

// returnedSlots returns the unassigned slots whose keys this node has returned to the source. The
// node may learn in one update that the migration was aborted and that the source then lost the
// slot. Its own copies are stale, unless the source was forgotten and they are the only ones.
func (n *Node) givenBack(state *topology.State) (slots slots.Set) {
	for _, i := range n.ends {
		_, assigned := state.Owner(i.Slot)
		if _, there := state.Shard(i.Source); i.returned && !assigned && there {
			slots.Add(i.Slot)
		}
	}
	return slots
}

// advanceOwnership moves an ownership record to a later configuration, and returns the slots whose
// existing keys remain authoritative. An older configuration changes nothing.
//
// Keys from an earlier import of a slot are stale once the slot is opened again. The record detects
// this, because it is logged with the keys, whereas a crashed node may restart with a configuration
// older than both imports. Staged keys may stay, because each attempt of an atomic migration
// deletes what differs from its source.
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
	for _, mark := range state.OpenSlots() {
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

// flushOthers deletes the keys of all slots that are not in the given set.
func (n *Node) flushOthers(truth slots.Set) {
	void := n.space.Occupied().Subtract(truth)
	for slot, ok := void.Next(0); ok; slot, ok = void.Next(slot + 1) {
		n.Apply(&keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: slot})
	}
}

// restoreOwnership takes the loaded ownership record and applies the configurations that arrived
// during loading. A log without such a record is new or was imported, so its keys count wherever no
// other shard owns the slot.
func (n *Node) settleSlots(tie shard.Tie) {
	if tie.Cluster.IsZero() {
		tie.Cluster = n.unfollowed[0].Cluster
		tie.Owned = n.space.Occupied()
	}
	place := n.past.Place
	// The keys are inherited if the log does not end with this node's own writes as a primary.
	n.tie, n.inherited = tie, place.Epoch != 0 && place.Epoch != place.Next
	n.followUnfollowed()
	n.writeTie()
}

// write appends the ownership record to the data log. While a script is suspended, the write is
// deferred until the script ends.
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

// adoptUnassigned makes the keys that a full sync brings for unassigned slots authoritative, as
// they are on the primary. The configuration does not say which shard owned those slots last.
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
	if len(n.unfollowed) > 0 || n.follows() { // a replica has whatever its primary has
		return nil
	}
	if strange := n.space.Occupied().Subtract(n.tie.Slots()); !strange.Empty() {
		return fmt.Errorf("core: there are keys of slots %v, which others have", strange)
	}
	return nil
}
