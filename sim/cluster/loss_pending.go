package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// recordLostWrites records the keys that clients may have seen in a state that the node has lost. A
// key may change again before the loss is published, for example by an eviction, so clients see the
// value at that later time. Slots that arrived while the log was off are lost, whatever the log
// holds of their migration: the node purges those keys, now or when it learns that it owns the
// slots.
func (c *Cluster) recordLostWrites(d *driver, before *ledger, base model.Contents, arrived slots.Set) error {
	seen, err := before.replay(before.committed)
	if err != nil {
		return err
	}
	for _, key := range base.Differences(seen) {
		c.addPendingLoss(d.index, pendingLoss{slot: slots.Of([]byte(key)), key: key})
	}
	for _, key := range slices.Sorted(maps.Keys(seen)) {
		if slot := slots.Of([]byte(key)); arrived.Contains(slot) {
			c.addPendingLoss(d.index, pendingLoss{slot: slot, key: key, unlogged: true})
		}
	}
	return nil
}

// revert adds an operation to the history that resets key to its value in now.
func (c *Cluster) revert(key string, now model.Contents) {
	args := linearizability.RevertToNothing(key)
	if held := now[key]; held != nil {
		args = linearizability.Revert(key, held.Text(), c.sinceEpoch(held.ExpireAt))
	}
	c.history.addNodeOperation(c.World.Now(), args)
}

// currentContents returns the node's data according to its ledger.
func (d *driver) currentContents() model.Contents {
	now, err := d.ledger.replay(len(d.ledger.bytes))
	if err != nil {
		panic("cluster: " + err.Error())
	}
	return now
}

// pendingLoss is a loss that clients see only if the node turns out to serve the slot. Either the
// slot is migrating, or the node has just started and may have migrated it earlier.
type pendingLoss struct {
	slot slots.Slot
	key  string
	// by is the boot that deleted the key without a command, or nil if a crash caused the loss.
	by *driver
	// offset is the end of that deletion in the ledger.
	offset int
	// unlogged is set if the node may have acquired the slot while its log was off. It then purges
	// the logged part of the migration, but owns the slot.
	unlogged bool
}

// addPendingLoss records a loss that clients may see at a node later.
func (c *Cluster) addPendingLoss(index int, loss pendingLoss) {
	c.data.pending[index] = append(c.data.pending[index], loss)
}

// publishLosses adds the pending losses that clients can now see to the history. It drops those
// that no client will see, such as losses in a slot that has migrated away.
func (d *driver) publishLosses() {
	c := d.cluster
	unseen := c.data.pending[d.index]
	if len(unseen) == 0 || d.data.loading { // clients never see partly loaded data
		return
	}
	undecided, given := d.node.Undecided(), d.outgoingSlots()
	if !d.node.BootRegistered() { // a restarted node serves nothing until then
		undecided = undecided.Union(d.possiblyMigrated())
	}
	c.data.pending[d.index] = nil
	held := map[*driver]model.Contents{}
	for _, loss := range unseen {
		leaves := loss.by != d && given.Contains(loss.slot) // the key migrates in its current state
		switch {
		case !leaves && (undecided.Contains(loss.slot) || d.isInDoubt(&loss)):
			c.addPendingLoss(d.index, loss)
		case !d.mayServe(loss.slot):
			// it may not know yet that it acquired the slot before the restart
			if !d.node.BootRegistered() {
				c.addPendingLoss(d.index, loss)
			}
		case loss.by != nil:
			d.publishDeletion(&loss)
		default:
			keeper := d
			if partner, _ := d.partner(loss.slot); partner != nil && !d.has(loss.slot, loss.key) && partner.has(loss.slot, loss.key) {
				keeper = partner // the key has migrated there
			}
			if held[keeper] == nil {
				held[keeper] = keeper.currentContents()
			}
			c.revert(loss.key, held[keeper])
		}
	}
}

// outgoingSlots returns the slots in an atomic migration that this boot of the node started. The
// target starts with the node's current data, even if the node never serves them.
func (d *driver) outgoingSlots() (given slots.Set) {
	state := d.node.State()
	own, _ := state.ShardOf(d.node.ID())
	for _, migration := range state.Migrations() {
		if migration.Source == own.ID && migration.SourceBoot == d.node.Boot() && !migration.Committed {
			given = given.Union(migration.Slots)
		}
	}
	return given
}

// possiblyMigrated returns the slots that an earlier boot may have migrated away, according to the
// newest configuration. A loss in any other slot affects its next owner too, even before this node
// serves anything.
func (d *driver) possiblyMigrated() (given slots.Set) {
	state := d.cluster.newest()
	own, _ := state.ShardOf(d.node.ID())
	for _, shard := range state.Shards() {
		if shard.ID != own.ID {
			given = given.Union(state.SlotsOf(shard.ID))
		}
	}
	for _, open := range state.OpenSlots() {
		given.Add(open.Slot)
	}
	for _, migration := range state.Migrations() {
		given = given.Union(migration.Slots)
	}
	return given
}

// isInDoubt reports whether it is still undecided which of two nodes has a key that one of them
// lost or deleted during a key-by-key migration.
func (d *driver) isInDoubt(loss *pendingLoss) bool {
	if loss.by == nil {
		switch partner, isSource := d.partner(loss.slot); {
		case partner == nil:
			return false
		case isSource: // the source sends the key again as long as it has it
			return partner.data.loading || partner.has(loss.slot, loss.key)
		default: // the target may have a part or a copy of the key, which it will drop
			return !d.has(loss.slot, loss.key) &&
				(d.node.Doubts(loss.slot) || partner.data.loading || partner.node.Sends(loss.slot, []byte(loss.key)) || partner.node.ReturnsKeys(loss.slot))
		}
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	open, isOpen := d.node.State().OpenSlotOf(loss.slot)
	switch {
	case loss.by.index != d.index: // the key was returning, and is served here once the slot closes
		return isOpen && open.Source == own.ID
	case isOpen && open.Target == own.ID && !d.node.Imports(loss.slot):
		return true
	}
	return d.node.Sends(loss.slot, []byte(loss.key))
}

// publishDeletion adds a deletion by the node to the history, unless a crash has undone it or the
// other node of a migration has the key.
func (d *driver) publishDeletion(loss *pendingLoss) {
	partner, _ := d.partner(loss.slot)
	if d.has(loss.slot, loss.key) || partner != nil && partner.has(loss.slot, loss.key) {
		return
	}
	number := d.cluster.history.addNodeOperation(d.cluster.World.Now(), []string{"DEL", loss.key})
	if loss.by == d { // a deletion by an earlier boot is already on disk
		d.recordWrite(unseenWrite{offset: loss.offset, ordinal: number})
	}
}

// mayServe reports whether clients may see the node's keys in a slot, now or later: its shard owns
// or imports the slot, or the slot is unowned and the keys are not stale.
func (d *driver) mayServe(slot slots.Slot) bool {
	state := d.node.State()
	own, _ := state.ShardOf(d.node.ID())
	owner, assigned := state.Owner(slot)
	open, isOpen := state.OpenSlotOf(slot)
	stale := d.cluster.data.canceled[own.ID]
	return !assigned && !stale.Contains(slot) || assigned && owner.ID == own.ID || isOpen && open.Target == own.ID
}

// trackCanceledMigrations records the migrations that a configuration change cancels, and the slots
// that their targets acquire later.
func (c *Cluster) trackCanceledMigrations(before, after *topology.State) {
	for _, migration := range before.Migrations() {
		if still, _ := after.MigrationNamed(migration.Name); !migration.Committed {
			c.data.canceled[migration.Target] = c.data.canceled[migration.Target].Union(migration.Slots.Subtract(still.Slots))
		}
	}
	for _, shard := range after.Shards() {
		if stale := c.data.canceled[shard.ID]; !stale.Empty() {
			for _, open := range after.OpenSlots() {
				if open.Target == shard.ID {
					stale.Remove(open.Slot)
				}
			}
			c.data.canceled[shard.ID] = stale.Subtract(after.SlotsOf(shard.ID))
		}
	}
}

// sinceEpoch converts Unix milliseconds to virtual time. It maps 0 to 0.
func (c *Cluster) sinceEpoch(wall int64) time.Duration {
	if wall == 0 {
		return 0
	}
	return time.Duration(wall-c.World.Epoch()) * time.Millisecond
}

// isUndecided reports whether a slot's owner is changing, so that no client sees the node's keys in
// it.
func (d *driver) isUndecided(slot slots.Slot) bool {
	undecided := d.node.Undecided()
	return undecided.Contains(slot)
}

// replaces reports whether a mutation cancels a pending loss: the key is migrated here again, alone
// or with its slot, or the node purges the slot because another shard owns it.
func (d *driver) replaces(mutation *keyspace.Mutation, ordinal uint64, loss *pendingLoss) bool {
	switch {
	case mutation.Slot != loss.slot || mutation.Kind == keyspace.Delete || loss.by != nil && loss.by.index != d.index:
		return false
	case mutation.Kind == keyspace.FlushSlot:
		return ordinal == 0 && !loss.unlogged && d.node.BootRegistered()
	case d.node.MovesKeys():
		return string(mutation.Key) == loss.key
	}
	return d.isUndecided(mutation.Slot)
}
