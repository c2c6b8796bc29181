package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// Invariant: a restarted node finds every record that it had synced, and does not start with an
// older configuration than it had applied.

// restarts records which disks have lost synced records. Only an actual loss exempts a node from
// the durability checks; a fault that merely could have caused one does not.
type restarts struct {
	// latest has the latest boot of each node that has started.
	latest []*driver
	lost   []bool
	// voters is set for the raft members whose directory an operator has restored.
	voters []bool
}

func newRestarts(nodes int) restarts {
	return restarts{latest: make([]*driver, nodes), lost: make([]bool, nodes), voters: make([]bool, nodes)}
}

// lostSynced reports whether a node's disk has lost synced records.
func (c *Cluster) lostSynced(index int) bool { return c.restarts.lost[index] }

// anyLostSynced reports whether any node's disk has lost synced records.
func (c *Cluster) anyLostSynced() bool { return slices.Contains(c.restarts.lost, true) }

// lostSyncedIn reports whether a loss of synced records concerns a shard. A disk that has lied or
// rotted concerns all shards, because it may have made a voter forget a committed configuration.
func (c *Cluster) lostSyncedIn(shard *topology.Shard) bool {
	for i, lost := range c.restarts.lost {
		if lost && (slices.Contains(shard.Members, c.ids[i]) || c.hasFault(sim.FaultDiskBitRot, sim.FaultDiskLyingSync)) {
			return true
		}
	}
	return false
}

// checkStart compares the log that a node starts with to what its previous boot had synced.
func (c *Cluster) checkStart(d *driver) {
	before := c.restarts.latest[d.index]
	c.restarts.latest[d.index], d.boot.recovered = d, d.log.Last()
	if before == nil {
		return
	}
	if last := d.log.Last(); last < max(before.boot.durable, before.boot.recovered) {
		if !c.diskDamaged(d.index) {
			c.World.Fail(sim.Violation, "durable log", fmt.Sprintf("node log record %d of %s was durable, but the log now ends at %d and no disk fault explains the loss",
				max(before.boot.durable, before.boot.recovered), d.host.Name(), last))
		}
		c.restarts.lost[d.index] = true
		c.agreements.forget(d.index)
		return
	}
	if err := d.checkRestart(before); err != nil && !c.lostSynced(d.index) {
		c.World.Fail(sim.Violation, "restart", err.Error())
	}
}

// checkRestart checks that a node does not start with an older configuration than it had applied.
// There are three exceptions. A raft member that still has an entry may have to learn again that it
// is committed. A node may have to learn again an unsynced configuration that it got from peers.
// And a node that was entering another cluster starts in it if that record reached the disk,
// whether or not its sync was reported.
func (d *driver) checkRestart(before *driver) error {
	was, is := before.durable.state, d.node.State()
	if was == nil || was.Cluster == is.Cluster && !was.Stamp().Newer(is.Stamp()) {
		return nil
	}
	if group := d.durable.memory.Group(was.Cluster); was.Cluster == is.Cluster && group != nil && group.Last() >= before.durable.applied {
		return nil
	}
	kept := before.durable.onDisk
	if sameGroup(was, is) && before.durable.applied == learnedFromPeers && (kept == nil || !sameGroup(kept, is) || !kept.Stamp().Newer(is.Stamp())) {
		return nil
	}
	if was.Cluster != is.Cluster && kept != nil && kept.Cluster == is.Cluster && !kept.Stamp().Newer(is.Stamp()) {
		return nil
	}
	if before.durable.wasEntering(is.Cluster, d.log.Last()) {
		return nil
	}
	return fmt.Errorf("%s had applied version %d.%d of cluster %v, but restarted with version %d.%d of %v", d.host.Name(),
		was.Generation, was.Version, was.Cluster, is.Generation, is.Version, is.Cluster)
}
