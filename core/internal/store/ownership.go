package store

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

// ownership owns the record of the slots for which the node's keys are authoritative.
type ownership struct {
	// record is the current ownership. Once the data are loaded there are no keys of other slots,
	// unless the applied configuration is older than the record, as it may be after a start.
	record shard.Ownership
	// logged is the record that the log still has while a suspended script delays write, or nil.
	logged *shard.Ownership
	// position is that of the last ownership record in the log.
	position uint64
	// pendingConfigs are the configurations for which keys have yet to be purged, in order. They
	// collect while the node is loading, or is a primary without its own epoch.
	pendingConfigs []*topology.State
	// inherited is set when the keys came from another primary. That primary already purged stale
	// slots, perhaps under configurations that this node never saw, so the keys of every slot that
	// the shard owns are kept.
	inherited bool
}

// initOwnership takes the configuration with which the node starts.
func (s *Store) initOwnership() {
	if s.Status.Loading {
		s.ownership.pendingConfigs = []*topology.State{s.cluster.State()}
		return
	}
	advanceOwnership(&s.ownership.record, s.cluster.State(), s.cluster.ID())
}

// PurgePending reports whether keys have yet to be purged for some configuration.
func (s *Store) PurgePending() bool { return len(s.ownership.pendingConfigs) > 0 }

// LogLacksSlot reports whether a slot arrived while a script was suspended. It is then not in the
// logged ownership record, so a restart would purge its keys.
func (s *Store) LogLacksSlot(slot slots.Slot) bool {
	logged := s.ownership.logged
	return logged != nil && !logged.Owned.Contains(slot) && !logged.Imported.Contains(slot)
}

// purgeStaleKeys deletes the keys that a newly applied configuration makes stale.
func (s *Store) purgeStaleKeys(state *topology.State) {
	s.ownership.pendingConfigs = append(s.ownership.pendingConfigs, state)
	if !s.Status.Loading && s.applyPendingConfigs() {
		s.writeOwnership()
	}
}

// applyPendingConfigs purges keys for each pending configuration, and reports whether the ownership
// record changed. A primary waits until it has its own epoch, because before that it cannot
// replicate the deletions.
func (s *Store) applyPendingConfigs() (changed bool) {
	own, _ := s.cluster.State().ShardOf(s.cluster.ID())
	s.log.SetEpoch(own.Epoch)
	if copied, _ := own.InSyncReplica(s.cluster.ID()); own.Revision > 0 && own.Primary == s.cluster.ID() && copied.Boot != s.cluster.Boot() {
		return false
	}
	logged := s.ownership.logged
	if s.held && logged == nil {
		was := s.ownership.record
		logged = &was
	}
	for _, state := range s.ownership.pendingConfigs {
		had := s.ownership.record.Slots().Union(s.space.Occupied())
		authoritative, advanced := advanceOwnership(&s.ownership.record, state, s.cluster.ID())
		if s.ownership.inherited {
			authoritative = s.ownership.record.Slots()
		}
		if then, _ := state.ShardOf(s.cluster.ID()); state.Version == s.ownership.record.Version {
			s.ownership.inherited = then.Primary != s.cluster.ID()
		}
		authoritative = authoritative.Subtract(s.host.ReturnedSlots(state))
		s.flushOthers(authoritative)
		if !had.Subtract(authoritative).Empty() {
			s.host.Purged()
		}
		changed = changed || advanced
	}
	s.ownership.pendingConfigs = nil
	if changed {
		s.ownership.logged = logged
	}
	return changed
}

// advanceOwnership moves an ownership record to a later configuration, and returns the slots whose
// existing keys remain authoritative. An older configuration changes nothing.
//
// Keys from an earlier import of a slot are stale once the slot is opened again. The record detects
// this, because it is logged with the keys, whereas a crashed node may restart with a configuration
// older than both imports. Staged keys may stay, because each attempt of an atomic migration
// deletes what differs from its source.
func advanceOwnership(t *shard.Ownership, state *topology.State, self wire.NodeID) (authoritative slots.Set, changed bool) {
	known := wire.Stamp{Generation: t.Generation, Version: t.Version}
	if t.Cluster == state.Cluster && !(wire.Stamp{Generation: state.Generation, Version: state.Version}).Newer(known) {
		return t.Slots(), false
	}
	own, _ := state.ShardOf(self)
	next := *t
	next.Cluster, next.Generation, next.Version = state.Cluster, state.Generation, state.Version
	next.Owned, next.Imported = state.SlotsOf(own.ID), slots.Set{}
	had := t.Owned.Union(t.Imported)
	authoritative = had.Intersect(next.Owned)
	next.Staged = slots.Set{}
	for _, m := range state.Migrations() {
		if m.Target != own.ID {
			continue
		}
		arrived := t.Staged.Intersect(m.Slots)
		authoritative = authoritative.Union(arrived)
		if m.Committed {
			had = had.Union(arrived)
		} else {
			next.Staged = next.Staged.Union(m.Slots)
		}
	}
	var again slots.Set
	for _, open := range state.OpenSlots() {
		if open.Target != own.ID {
			continue
		}
		next.Imported.Add(open.Slot)
		if t.Imported.Contains(open.Slot) && (t.Cluster != state.Cluster || open.Version > t.Version) {
			again.Add(open.Slot)
		}
	}
	authoritative = authoritative.Union(t.Imported.Intersect(next.Imported).Subtract(again))
	left := had.Subtract(next.Owned)
	for slot, ok := left.Next(0); ok; slot, ok = left.Next(slot + 1) {
		if _, assigned := state.Owner(slot); !assigned {
			next.Owned.Add(slot)
			authoritative.Add(slot)
		}
	}
	changed = next.Owned != t.Owned || next.Imported != t.Imported || next.Staged != t.Staged || next.Cluster != t.Cluster || !again.Empty()
	*t = next
	return authoritative, changed
}

// flushOthers deletes the keys of all slots that are not in the given set.
func (s *Store) flushOthers(authoritative slots.Set) {
	stale := s.space.Occupied().Subtract(authoritative)
	for slot, ok := stale.Next(0); ok; slot, ok = stale.Next(slot + 1) {
		s.host.Apply(&keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: slot})
	}
}

// restoreOwnership takes the loaded ownership record and applies the configurations that arrived
// during loading. A log without such a record is new or was imported, so its keys count wherever no
// other shard owns the slot.
func (s *Store) restoreOwnership(record shard.Ownership) {
	if record.Cluster.IsZero() {
		record.Cluster = s.ownership.pendingConfigs[0].Cluster
		record.Owned = s.space.Occupied()
	}
	place := s.entries.recovered.Place
	// The keys are inherited if the log does not end with this node's own writes as a primary.
	s.ownership.record, s.ownership.inherited = record, place.Epoch != 0 && place.Epoch != place.Next
	s.applyPendingConfigs()
	s.writeOwnership()
}

// writeOwnership appends the ownership record to the data log. While a script is suspended, the
// write is deferred until the script ends.
func (s *Store) writeOwnership() {
	if s.held {
		if s.ownership.logged == nil {
			logged := s.ownership.record
			s.ownership.logged = &logged
		}
		return
	}
	s.ownership.logged = nil
	if !s.log.IsOpen() {
		return
	}
	s.ownership.position = s.log.Add(shard.KindOwnership, 0, s.ownership.record.Append)
}

// adoptUnassigned makes the keys that a full sync brings for unassigned slots authoritative, as
// they are on the primary. The configuration does not say which shard owned those slots last.
func (s *Store) adoptUnassigned() {
	if s.cluster.State().AssignedSlots() == slots.Count {
		return
	}
	copied := s.space.Occupied().Subtract(s.ownership.record.Owned)
	changed := false
	for slot, ok := copied.Next(0); ok; slot, ok = copied.Next(slot + 1) {
		if _, assigned := s.cluster.State().Owner(slot); !assigned {
			s.ownership.record.Owned.Add(slot)
			changed = true
		}
	}
	if changed {
		s.writeOwnership()
	}
}

func (s *Store) checkOwnership() error {
	// a replica has whatever its primary has
	if len(s.ownership.pendingConfigs) > 0 || s.Status.Replica() {
		return nil
	}
	if stale := s.space.Occupied().Subtract(s.ownership.record.Slots()); !stale.Empty() {
		return fmt.Errorf("core: there are stale keys of slots %v", stale)
	}
	return nil
}
