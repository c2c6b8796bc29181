package roles

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Roles holds this node's role for each slot, as derived from the configuration. All sets are
// empty on a replica.
type Roles struct {
	// Owned are the slots that this node serves.
	Owned slots.Set
	// Stable is Owned without Migrating, and without the slots that have no usable copy.
	Stable slots.Set
	// Migrating are the open slots of which this node is the source.
	Migrating slots.Set
	// Importing are the open slots of which this node is the target.
	Importing slots.Set
	// Intents are the slots set to IMPORTING that the source has not opened yet, sorted by slot.
	Intents []topology.OpenSlot

	// Given are the slots that this node has given away and whose new owner may not know it yet
	// (handover.go).
	Given slots.Set
	// since lists the same slots in order, each with the version that moved it.
	since []givenSlot
	// Updates counts the configurations that Update has seen.
	Updates uint64
	// failovers are the other shards that are replacing their primary (failovers.go).
	failovers []failover
	// FailoverDeadline is when UpdateFailovers must run next.
	FailoverDeadline time.Duration

	cluster *membership.Node
	view    *topology.View
}

// New returns empty roles. It keeps view.Intents current.
func New(cluster *membership.Node, view *topology.View) Roles {
	return Roles{cluster: cluster, view: view}
}

// Update recomputes the roles from the configuration. A call of SetUnusable must follow.
func (r *Roles) Update() {
	migrated := r.Migrating
	r.Owned = r.ownedNow()
	r.Updates++
	r.updateOpenSlots()
	r.updateGiven(migrated)
}

// SetUnusable recomputes Stable, given the slots of which the node has no usable copy.
func (r *Roles) SetUnusable(unusable *slots.Set) { r.Stable = r.stableNow(unusable) }

func (r *Roles) stableNow(unusable *slots.Set) slots.Set {
	return r.Owned.Subtract(r.Migrating).Subtract(*unusable)
}

// updateOpenSlots recomputes the migrating and importing slots from the configuration.
func (r *Roles) updateOpenSlots() {
	r.Migrating = slots.Set{}
	r.Importing = slots.Set{}
	shard, ok := r.cluster.State().ShardOf(r.cluster.ID())
	r.Intents = slices.DeleteFunc(r.Intents, func(intent topology.OpenSlot) bool {
		owner, _ := r.cluster.State().Owner(intent.Slot)
		open, opened := r.cluster.State().OpenSlotOf(intent.Slot)
		return owner.ID == shard.ID || intent.Target != shard.ID || (opened && open.Target == shard.ID)
	})
	r.view.Intents = r.Intents
	if !ok || shard.Primary != r.cluster.ID() {
		return
	}
	for _, open := range r.cluster.State().OpenSlots() {
		switch {
		case open.Source == shard.ID:
			r.Migrating.Add(open.Slot)
		case open.Target == shard.ID:
			r.Importing.Add(open.Slot)
		}
	}
}

// NotifyPartners sends a new configuration at once to the other end of each open slot that changed,
// and to the new owners of this node's slots. Voters get every change at once anyway.
func (r *Roles) NotifyPartners(before *topology.State, migrating, importing, owned slots.Set) {
	var partners []wire.NodeID
	add := func(id topology.ShardID) {
		shard, ok := r.cluster.State().Shard(id)
		if !ok || shard.Primary == r.cluster.ID() {
			return
		}
		if !slices.Contains(partners, shard.Primary) && !slices.Contains(r.cluster.State().Voters(), shard.Primary) {
			partners = append(partners, shard.Primary)
		}
	}
	for _, state := range []*topology.State{before, r.cluster.State()} {
		for _, open := range state.OpenSlots() {
			if migrating.Contains(open.Slot) != r.Migrating.Contains(open.Slot) {
				add(open.Target)
			}
			if importing.Contains(open.Slot) != r.Importing.Contains(open.Slot) {
				add(open.Source)
			}
		}
	}
	given := owned.Subtract(r.Owned)
	var last wire.NodeID // neighbouring slots usually have the same owner
	for slot, ok := given.Next(0); ok; slot, ok = given.Next(slot + 1) {
		if r.cluster.State().IsPrimaryOf(slot, last) {
			continue
		}
		if owner, assigned := r.cluster.State().Owner(slot); assigned {
			add(owner.ID)
			last = owner.Primary
		}
	}
	for _, id := range partners {
		r.cluster.Notice(id)
	}
}

// Creatable returns the slots in which new keys are created on this node.
func (r *Roles) Creatable() slots.Set { return r.Owned.Subtract(r.Migrating).Union(r.Importing) }

// CreatableInShard returns the slots in which new keys are created in this node's shard under some
// configuration. A replica sees those keys through replication.
func (r *Roles) CreatableInShard(state *topology.State) slots.Set {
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

// InShardOf reports whether this node is a member of the shard that owns a slot.
func (r *Roles) InShardOf(slot slots.Slot) bool {
	owner, assigned := r.cluster.State().Owner(slot)
	own, member := r.cluster.State().ShardOf(r.cluster.ID())
	return assigned && member && owner.ID == own.ID
}

// IsOpenHere reports whether that migration is still running, with this node as source or target.
func (r *Roles) IsOpenHere(open topology.OpenSlot) bool {
	now, opened := r.cluster.State().OpenSlotOf(open.Slot)
	return opened && now == open && (r.Importing.Contains(open.Slot) || r.Migrating.Contains(open.Slot))
}

// DropIntent forgets that the node intends to import a slot.
func (r *Roles) DropIntent(slot slots.Slot) {
	r.Intents = slices.DeleteFunc(r.Intents, func(m topology.OpenSlot) bool { return m.Slot == slot })
	r.view.Intents = r.Intents
}

// ownedNow computes Owned from the configuration.
func (r *Roles) ownedNow() slots.Set {
	if own, ok := r.cluster.State().ShardOf(r.cluster.ID()); ok && own.Primary == r.cluster.ID() {
		return r.cluster.State().SlotsOf(own.ID)
	}
	return slots.Set{}
}

// Intend runs SETSLOT IMPORTING, which is only a local intent until the source opens the slot. A
// zero source cancels the intent.
func (r *Roles) Intend(slot slots.Slot, source topology.ShardID) {
	own, _ := r.cluster.State().ShardOf(r.cluster.ID())
	r.DropIntent(slot)
	if open, opened := r.cluster.State().OpenSlotOf(slot); source.IsZero() || (opened && open.Target == own.ID) {
		return // the configuration already shows the import
	}
	at, _ := slices.BinarySearchFunc(r.Intents, slot, func(m topology.OpenSlot, slot slots.Slot) int { return int(m.Slot) - int(slot) })
	r.Intents = slices.Insert(r.Intents, at, topology.OpenSlot{Slot: slot, Source: source, Target: own.ID})
	r.view.Intents = r.Intents
}

// Check verifies that the cached sets are current, given the slots that have no usable copy.
func (r *Roles) Check(unusable *slots.Set) error {
	if owned := r.ownedNow(); r.Owned != owned {
		return fmt.Errorf("core: slots.owned is cached as %v, but is %v", r.Owned, owned)
	}
	if stable := r.stableNow(unusable); r.Stable != stable {
		return fmt.Errorf("core: slots.stable is cached as %v, but is %v", r.Stable, stable)
	}
	return r.checkGiven()
}
