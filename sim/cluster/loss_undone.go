package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/core/topology"
)

// undoneWrite is a write that its node lost in a crash, but that an atomic migration may already
// have sent to the target.
type undoneWrite struct {
	unseenWrite
	source topology.ShardID
	move   topology.MigrationName
	// attempt identifies that attempt of the migration. A later attempt sends the recovered data.
	attempt uint64
	// version is the configuration version at the time. Older versions do not have the migration.
	version uint64
}

// recordUndone undoes a write that a crash lost before any client could see it, unless its slot has
// migrated or is migrating, or the shard has had a replica since.
func (c *Cluster) recordUndone(d *driver, done unseenWrite) {
	newest := d.node.State()
	for _, other := range c.nodes {
		if other != nil && other.node != nil && other.node.State().Cluster == newest.Cluster && other.node.State().Version > newest.Version {
			newest = other.node.State()
		}
	}
	own, _ := newest.ShardOf(d.node.ID())
	if own.Revision > 0 {
		return
	}
	write := undoneWrite{unseenWrite: done, source: own.ID, version: newest.Version}
	for _, migration := range newest.Migrations() {
		if done.log != nil && migration.Source == own.ID && migration.Slots.Contains(done.slot) && migration.SourceBoot < d.node.Boot() {
			write.move, write.attempt = migration.Name, migration.Attempt
		}
	}
	c.data.maybeUndone = append(c.data.maybeUndone, write)
	c.resolveUndone(newest)
}

// resolveUndone undoes or keeps the writes whose migration has ended in state.
func (c *Cluster) resolveUndone(state *topology.State) {
	c.data.maybeUndone = slices.DeleteFunc(c.data.maybeUndone, func(write undoneWrite) bool {
		migration, active := state.MigrationNamed(write.move)
		if state.Version < write.version || active && migration.Attempt == write.attempt && !migration.Committed {
			return false
		}
		owner, assigned := state.Owner(write.slot)
		open, isOpen := state.OpenSlotOf(write.slot)
		// a key-by-key import keeps the recovered data
		comes := isOpen && open.Target == write.source
		if write.log == nil || !assigned || owner.ID == write.source || comes {
			c.history.undo(write.unseenWrite)
		}
		return true
	})
}
