//go:build long

package e2e

import (
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/linearizability"
)

// faults befall a shard, until it serves again in spite of them. What has been cut is healed afterwards.
var faults = []struct {
	name   string
	befall func(c *cluster, primary, replica *node)
	// end is nil if there is nothing to do.
	end func(primary, replica *node)
}{
	{
		"the primary is killed",
		func(_ *cluster, primary, replica *node) {
			primary.kill()
			awaitSuccessor(replica)
		},
		func(primary, _ *node) { primary.start() },
	}, {
		"the replica is killed",
		func(_ *cluster, primary, replica *node) {
			replica.kill()
			awaitAlone(primary)
		},
		func(_, replica *node) { replica.start() },
	}, {
		"the primary is paused",
		func(_ *cluster, primary, replica *node) {
			primary.signal(syscall.SIGSTOP)
			awaitSuccessor(replica)
		},
		func(primary, _ *node) { primary.signal(syscall.SIGCONT) },
	}, {
		"the primary is cut off",
		func(c *cluster, primary, replica *node) {
			c.cut(primary, c.others(primary)...)
			for _, other := range c.others(primary) {
				c.cut(other, primary)
			}
			awaitSuccessor(replica)
		},
		nil,
	}, {
		"nobody hears the primary",
		func(c *cluster, primary, replica *node) {
			c.cut(primary, c.others(primary)...)
			awaitSuccessor(replica)
		},
		nil,
	}, {
		"the primary hears nobody",
		func(c *cluster, primary, replica *node) {
			for _, other := range c.others(primary) {
				c.cut(other, primary)
			}
			awaitSuccessor(replica)
		},
		nil,
	}, {
		"the two do not hear each other",
		func(c *cluster, primary, replica *node) {
			c.cut(primary, replica)
			c.cut(replica, primary)
			awaitAlone(primary)
		},
		nil,
	},
}

// TestFaults has clients find every acknowledged write, and nothing old, whatever befalls the nodes.
func TestFaults(t *testing.T) {
	t.Parallel()
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 2)
			clients := use(c, littlePatience)
			for range *rounds {
				primary, replica := c.pair(0)
				clients.awaitWrites()
				fault.befall(c, primary, replica)
				clients.awaitWrites()
				if fault.end != nil {
					fault.end(primary, replica)
				}
				c.heal()
				c.awaitWhole()
			}
			clients.accept(ofKills...)
		})
	}
}

// TestLossesAreFound has primaries answer before their replicas have a write, as they do when told to: then a fault costs acknowledged writes, and the same
// clients notice.
func TestLossesAreFound(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, "--replication-ack", "async")
	clients := use(c, littlePatience)
	primary, replica := c.pair(0)
	clients.awaitWrites()
	c.cut(primary, c.others(primary)...)
	awaitSuccessor(replica)
	c.heal()
	c.awaitWhole()
	report := clients.judge()
	if report.Verdict != linearizability.Illegal {
		t.Errorf("no acknowledged write is missing: %s", report.String())
	}
	t.Log(report.String())
}
