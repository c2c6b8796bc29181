package cluster

import "fmt"

// Invariant: at any instant at most one node of a shard holds the lease, each by its own clock.

// checkReign checks that no two nodes answer for the same shard at one time, each by its own clock.
func (c *Cluster) checkReign(d *driver) error {
	if !d.node.Reigns(d.host.Now()) {
		return nil
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	for _, other := range c.nodes {
		if other == nil || other == d || other.node == nil || !other.host.Up() {
			continue
		}
		if shard, _ := other.node.State().ShardOf(other.node.ID()); shard.ID == own.ID && other.node.Reigns(other.host.Now()) {
			return fmt.Errorf("%s and %s both answer for a shard, in the epochs %d and %d", d.host.Name(), other.host.Name(), own.Epoch, shard.Epoch)
		}
	}
	return nil
}
