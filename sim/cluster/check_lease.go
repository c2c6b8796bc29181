package cluster

import "fmt"

// Invariant: at any instant at most one node of a shard holds the lease, each by its own clock.

// checkLease checks that no other node of the shard holds a lease while d does.
func (c *Cluster) checkLease(d *driver) error {
	if !d.node.HoldsLease(d.host.Now()) {
		return nil
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	for _, other := range c.nodes {
		if other == nil || other == d || other.node == nil || !other.host.Up() {
			continue
		}
		if shard, _ := other.node.State().ShardOf(other.node.ID()); shard.ID == own.ID && other.node.HoldsLease(other.host.Now()) {
			return fmt.Errorf("%s and %s both hold the lease of one shard, in epochs %d and %d", d.host.Name(), other.host.Name(), own.Epoch, shard.Epoch)
		}
	}
	return nil
}
