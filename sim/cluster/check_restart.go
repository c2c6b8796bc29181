package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/sim"
)

// Invariant: a restarted node finds every record that it had synced, and does not start with an
// older configuration than it had applied.

// losses are which nodes' disks have lost records that they had reported as durable. Only that
// excuses a node that does not keep its word: a fault that could have destroyed something excuses
// nothing as long as it has not.
type losses struct {
	// lives are the latest life of each node that has started, by index.
	lives []*driver
	lost  []bool
}

func newLosses(nodes int) losses {
	return losses{lives: make([]*driver, nodes), lost: make([]bool, nodes)}
}

// struck reports whether a node's disk has lost something that was durable.
func (c *Cluster) struck(index int) bool { return c.restarts.lost[index] }

// anyStruck reports whether that is so of some node.
func (c *Cluster) anyStruck() bool { return slices.Contains(c.restarts.lost, true) }

// begins compares what a node starts on with what its earlier life has had.
func (c *Cluster) begins(d *driver) {
	before := c.restarts.lives[d.index]
	c.restarts.lives[d.index], d.boot.found = d, d.log.Last()
	if before == nil {
		return
	}
	if last := d.log.Last(); last < max(before.boot.durable, before.boot.found) {
		if !c.hit(d.index) {
			c.World.Fail(sim.Violation, "durable log", fmt.Sprintf("record %d of %s was durable, and it starts on %d, though no fault has hit its disk",
				max(before.boot.durable, before.boot.found), d.host.Name(), last))
		}
		c.restarts.lost[d.index] = true
		c.agreements.forget(d.index)
		return
	}
	if err := d.checkRestart(before); err != nil && !c.struck(d.index) {
		c.World.Fail(sim.Violation, "restart", err.Error())
	}
}

// checkRestart checks that a node does not start behind the configuration that was in force before.
// A member of the group may have to be told again that an entry of its log is committed, if it has
// the entry. What others had told it may be told again too, if its disk did not have that yet. One
// that was entering another cluster is there if the record of that has come to the disk: known to
// be there, though its log may have failed before anybody looked at what was in force, or not.
func (d *driver) checkRestart(before *driver) error {
	was, is := before.recall.state, d.node.State()
	if was == nil || was.Cluster == is.Cluster && !was.Stamp().Newer(is.Stamp()) {
		return nil
	}
	if group := d.recall.memory.Group(was.Cluster); was.Cluster == is.Cluster && group != nil && group.Last() >= before.recall.applied {
		return nil
	}
	kept := before.recall.kept
	if sameGroup(was, is) && before.recall.applied == toldByOthers && (kept == nil || !sameGroup(kept, is) || !kept.Stamp().Newer(is.Stamp())) {
		return nil
	}
	if was.Cluster != is.Cluster && kept != nil && kept.Cluster == is.Cluster && !kept.Stamp().Newer(is.Stamp()) {
		return nil
	}
	if before.recall.wasEntering(is.Cluster, d.log.Last()) {
		return nil
	}
	return fmt.Errorf("%s had version %d.%d of cluster %v in force, and starts with %d.%d of %v", d.host.Name(),
		was.Generation, was.Version, was.Cluster, is.Generation, is.Version, is.Cluster)
}
