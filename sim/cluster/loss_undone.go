package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/core/topology"
)

// doubtfulDeed is what a command has done before a crash of its node, to a slot that was about to
// leave with all its keys.
type doubtfulDeed struct {
	deed
	source topology.ShardID
	move   topology.MigrationName
	// attempt is the one under which the slot was leaving. In a later one the target gets what the
	// node has found again.
	attempt uint64
	// version is that of the configuration which says so. An older one knows nothing of the move.
	version uint64
}

// undone takes back what a crash has undone before anybody could see it, unless the slot has gone
// to another node, or goes, or the shard has had another copy since.
func (c *Cluster) undone(d *driver, done deed) {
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
	doubt := doubtfulDeed{deed: done, source: own.ID, version: newest.Version}
	for _, move := range newest.Migrations() {
		if done.log != nil && move.Source == own.ID && move.Slots.Contains(done.slot) && move.SourceBoot < d.node.Boot() {
			doubt.move, doubt.attempt = move.Name, move.Attempt
		}
	}
	c.data.doubtful = append(c.data.doubtful, doubt)
	c.settleDoubts(newest)
}

// settleDoubts looks whether a configuration says where the slots of doubtful commands have gone.
func (c *Cluster) settleDoubts(state *topology.State) {
	c.data.doubtful = slices.DeleteFunc(c.data.doubtful, func(doubt doubtfulDeed) bool {
		move, underWay := state.MigrationNamed(doubt.move)
		if state.Version < doubt.version || underWay && move.Attempt == doubt.attempt && !move.Committed {
			return false
		}
		owner, assigned := state.Owner(doubt.slot)
		mark, marked := state.MarkOf(doubt.slot)
		// key by key: it has what the node has found again
		comes := marked && mark.Target == doubt.source
		if doubt.log == nil || !assigned || owner.ID == doubt.source || comes {
			c.history.undo(doubt.deed)
		}
		return true
	})
}
