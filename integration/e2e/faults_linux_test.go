//go:build external

package e2e

import (
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/linearizability"
)

// faults lists the faults of one shard. Each inject function returns once the shard has recovered.
// The test heals partitions afterwards.
var faults = []struct {
	name   string
	inject func(c *cluster, primary, replica *node)
	// undo restarts or resumes the node. It may be nil.
	undo func(primary, replica *node)
}{
	{
		"the primary is killed",
		func(_ *cluster, primary, replica *node) {
			primary.kill()
			awaitPromotion(replica)
		},
		func(primary, _ *node) { primary.start() },
	}, {
		"the replica is killed",
		func(_ *cluster, primary, replica *node) {
			replica.kill()
			awaitReplicaRemoved(primary)
		},
		func(_, replica *node) { replica.start() },
	}, {
		"the primary is paused",
		func(_ *cluster, primary, replica *node) {
			primary.signal(syscall.SIGSTOP)
			awaitPromotion(replica)
		},
		func(primary, _ *node) { primary.signal(syscall.SIGCONT) },
	}, {
		"the primary is isolated",
		func(c *cluster, primary, replica *node) {
			c.cut(primary, c.others(primary)...)
			for _, other := range c.others(primary) {
				c.cut(other, primary)
			}
			awaitPromotion(replica)
		},
		nil,
	}, {
		"the primary cannot send",
		func(c *cluster, primary, replica *node) {
			c.cut(primary, c.others(primary)...)
			awaitPromotion(replica)
		},
		nil,
	}, {
		"the primary cannot receive",
		func(c *cluster, primary, replica *node) {
			for _, other := range c.others(primary) {
				c.cut(other, primary)
			}
			awaitPromotion(replica)
		},
		nil,
	}, {
		"the primary and the replica are partitioned",
		func(c *cluster, primary, replica *node) {
			c.cut(primary, replica)
			c.cut(replica, primary)
			awaitReplicaRemoved(primary)
		},
		nil,
	},
}

// Under every fault, no acknowledged write is lost and no read is stale.
func TestFaults(t *testing.T) {
	t.Parallel()
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 2)
			clients := startClients(c, shortTimeout)
			for range *rounds {
				primary, replica := c.pair(0)
				clients.awaitWrites()
				fault.inject(c, primary, replica)
				clients.awaitWrites()
				if fault.undo != nil {
					fault.undo(primary, replica)
				}
				c.heal()
				c.awaitHealthy()
			}
			clients.expectLinearizable(failoverErrors...)
		})
	}
}

// With asynchronous replication a partition loses acknowledged writes. The checker must detect
// that, or TestFaults would prove nothing.
func TestCheckerDetectsLostWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, "--replication-ack", "async")
	clients := startClients(c, shortTimeout)
	primary, replica := c.pair(0)
	clients.awaitWrites()
	c.cut(primary, c.others(primary)...)
	awaitPromotion(replica)
	c.heal()
	c.awaitHealthy()
	report := clients.check()
	if report.Verdict != linearizability.Illegal {
		t.Errorf("no acknowledged write is missing: %s", report.String())
	}
	t.Log(report.String())
}
