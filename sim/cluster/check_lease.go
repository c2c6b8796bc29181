package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/sim"
)

// Invariant: at any instant at most one node of a shard holds the lease, each by its own clock.

// holdsLease reports whether the node would serve a read now on the strength of its lease. A node
// that was suspended notices that from its wall clock, but only in its next step.
func (d *driver) holdsLease() bool {
	c := d.cluster
	return !d.stopping && d.node.HoldsLease(d.host.Now()) && !(c.suspends && slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool {
		return f.Kind == sim.FaultSuspend && f.At <= c.World.Now() && (f.For == 0 || d.steppedAt < f.At+f.For) && slices.Contains(f.Hosts, d.host.Name())
	}))
}

// checkLease checks that no other node of the shard holds a lease while d does.
func (c *Cluster) checkLease(d *driver) error {
	if !d.holdsLease() {
		return nil
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	for _, other := range c.nodes {
		if other == nil || other == d || other.node == nil || !other.host.Up() || other.isReplica() {
			continue
		}
		if shard, _ := other.node.State().ShardOf(other.node.ID()); shard.ID == own.ID && other.holdsLease() {
			return fmt.Errorf("%s and %s both hold the lease of one shard, in epochs %d and %d", d.host.Name(), other.host.Name(), own.Epoch, shard.Epoch)
		}
	}
	return nil
}
