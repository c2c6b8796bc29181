package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: a restarted node finds every record that it had synced, and does not start with an
// older configuration than it had applied.

// restarts has what the check remembers of the nodes' earlier boots.
type restarts struct {
	// latest has the latest boot of each node that has started.
	latest []*driver
	// voters is set for the raft members whose directory an operator has restored.
	voters []bool
}

func newRestarts(nodes int) restarts {
	return restarts{latest: make([]*driver, nodes), voters: make([]bool, nodes)}
}

// checkStart compares the log that a node starts with to what its previous boot had synced.
func (c *Cluster) checkStart(d *driver) {
	before := c.restarts.latest[d.index]
	c.restarts.latest[d.index] = d
	d.boot.recovered = d.nodeLog.log.Last()
	if before == nil {
		return
	}
	if last := d.nodeLog.log.Last(); last < max(before.boot.durable, before.boot.recovered) {
		if !d.excuses(spec.SyncedData) {
			c.World.Fail(sim.Violation, "durable log", fmt.Sprintf("node log record %d of %s was durable, but the log now ends at %d and no disk fault explains the loss",
				max(before.boot.durable, before.boot.recovered), d.host.Name(), last))
		}
		c.grantFromNow(spec.LostRecords, d.index, "a disk lost synced records")
		c.facts.RolledBack.Emit(d.index)
		return
	}
	if err := d.checkRestart(before); !d.excuses(spec.NodeLog) && err != nil {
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
	if was == nil || (was.Cluster == is.Cluster && !was.Stamp().Newer(is.Stamp())) {
		return nil
	}
	group := d.durable.memory.Group(was.Cluster)
	if was.Cluster == is.Cluster && group != nil && group.Last() >= before.durable.applied {
		return nil
	}
	kept := before.durable.onDisk
	revertsDisk := kept != nil && facts.SameGroup(kept, is) && kept.Stamp().Newer(is.Stamp())
	if facts.SameGroup(was, is) && before.durable.applied == learnedFromPeers && !revertsDisk {
		return nil
	}
	if was.Cluster != is.Cluster && kept != nil && kept.Cluster == is.Cluster && !kept.Stamp().Newer(is.Stamp()) {
		return nil
	}
	if before.durable.wasEntering(is.Cluster, d.nodeLog.log.Last()) {
		return nil
	}
	return fmt.Errorf("%s had applied version %d.%d of cluster %v, but restarted with version %d.%d of %v",
		d.host.Name(), was.Generation, was.Version, was.Cluster, is.Generation, is.Version, is.Cluster)
}
