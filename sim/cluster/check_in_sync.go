package cluster

import "fmt"

// What makes a failover harmless: any node that the configuration counts as in sync may be the next
// primary, at any moment. So it must have all that clients were told of, and nothing that the
// present primary answers without:
//
//	primary   … 98  99  100  101  102        100 is committed: each in sync has it
//	replica   … 98  99  100  101
//	replica   … 98  99  100  101'            an entry of an earlier primary, which must be gone before the present one serves
//
// Clients would notice only if such a node took over, and if they read the right key then.

// checkCopies checks that of the nodes of a shard, when one of them has made a step. The
// configuration is the newest that was decided, whoever knows of it.
func (c *Cluster) checkCopies(d *driver) error {
	copies := d.node.Replication()
	if copies == nil || copies.Tenure() == 0 {
		return c.checkCopy(d)
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	at := copies.CommittedAt()
	if at.Epoch <= c.allowed.worthless[own.ID] || at.Number <= c.acknowledged[own.ID].Number {
		return c.checkCopy(d)
	}
	c.acknowledged[own.ID] = at
	for _, other := range c.nodes {
		if other == nil || other.node == nil || !other.host.Up() {
			continue
		}
		if err := c.checkCopy(other); err != nil {
			return err
		}
	}
	return nil
}

// checkCopy checks one node that is in sync and says that it has lost nothing since it was found to
// be.
func (c *Cluster) checkCopy(d *driver) error {
	copies, state := d.node.Replication(), d.node.State()
	if copies == nil || d.data.loading {
		return nil
	}
	if decided := c.decisionsOf(state).state; decided != nil && decided.Version > state.Version {
		state = decided
	}
	shard, _ := state.ShardOf(d.node.ID())
	copied, inSync := shard.CopyOf(d.node.ID())
	// nobody has more than what is left of the only copy (see forfeits)
	if !inSync || !copies.Vouches(copied) || len(shard.InSync) == 1 && copied.Boot < c.allowed.whole[d.index] {
		return nil
	}
	if acknowledged := c.acknowledged[shard.ID]; !copies.Passed(acknowledged) {
		return fmt.Errorf("%s is in sync in epoch %d and has the log up to %v, without %v, which is committed", d.host.Name(), shard.Epoch, copies.End(), acknowledged)
	}
	if primary := c.driverOf(shard.Primary); primary != nil && primary != d && primary.node.Reigns(primary.host.Now()) && !primary.node.Replication().Passed(copies.End()) {
		return fmt.Errorf("%s is in sync in epoch %d and has %v, which %s answers without", d.host.Name(), shard.Epoch, copies.End(), primary.host.Name())
	}
	return nil
}
