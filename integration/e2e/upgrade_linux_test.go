//go:build external

package e2e

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// A cluster of the last release is upgraded one node at a time under load, by the steps of
// docs/store/upgrades.md. The history stays linearizable, failover works in both directions between
// the releases, and slots migrate afterwards.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	if *from == "" {
		longtest.Skip(t, "it needs -from")
	}
	earlier, current := os.Getenv(earlierProgram), os.Getenv(nodeProgram)
	var nodes []*node
	for range 4 {
		n := stoppedNode(t, newHost(t), earlier)
		n.start()
		nodes = append(nodes, n)
	}
	c := formCluster(t, nodes, 2)
	clients := startClients(c, shortTimeout)
	settle := func() {
		t.Helper()
		c.awaitHealthy()
		clients.awaitWrites()
	}
	restartAs := func(n *node, program string, stop syscall.Signal) {
		t.Helper()
		if status := n.process.Stop(stop); status != 0 && stop != syscall.SIGKILL {
			t.Fatalf("node %d exited with status %d", n.host, status)
		}
		n.program = program
		n.start()
		settle()
	}
	crash := func(primary, replica *node) {
		t.Helper()
		primary.kill()
		awaitPromotion(replica)
		clients.awaitWrites()
		primary.start()
		settle()
	}
	handOver := func(replica *node) {
		t.Helper()
		c.failOverTo(replica)
		settle()
	}
	first, second, firstReplica, secondReplica := nodes[0], nodes[1], nodes[2], nodes[3]
	settle()

	restartAs(firstReplica, current, syscall.SIGTERM)
	// A commit that is no release may have the current version.
	if slices.ContainsFunc(releases, func(r release) bool { return r.commit == *from }) {
		c.awaitStatus(current, "The nodes run different versions", false)
	}
	crash(first, firstReplica) // from the earlier release to the current one
	crash(firstReplica, first) // and back

	// While a node of the earlier release is left, the others can return to it.
	restartAs(firstReplica, earlier, syscall.SIGTERM)
	restartAs(firstReplica, current, syscall.SIGTERM)

	restartAs(secondReplica, current, syscall.SIGKILL)
	handOver(firstReplica)
	restartAs(first, current, syscall.SIGTERM)
	handOver(secondReplica)
	restartAs(second, current, syscall.SIGTERM)
	c.awaitStatus(current, "The cluster is healthy", true)

	await(t, "the format level has risen", func() bool {
		return first.info("cluster_format_level") == first.info("cluster_newest_format_level")
	})

	c.migrateSlots(firstReplica, secondReplica, 0, movedSlots-1)
	c.awaitOwner(0, secondReplica)
	crash(secondReplica, second)
	clients.expectLinearizable(failoverErrors...)
}

// awaitStatus waits until embernode status prints a text, and succeeds or fails as expected.
func (c *cluster) awaitStatus(program, text string, succeeds bool) {
	c.t.Helper()
	await(c.t, "embernode status prints: "+text, func() bool {
		output, err := c.run("", program, "status", addressOf(c.nodes[0].host))
		return strings.Contains(output, text) && (err == nil) == succeeds
	})
}

// failOverTo makes a replica the primary with CLUSTER FAILOVER. It repeats the command, because a
// replica that has just restarted may not be in sync yet.
func (c *cluster) failOverTo(replica *node) {
	c.t.Helper()
	await(c.t, "the replica has taken over", func() bool {
		_, _ = replica.try("CLUSTER", "FAILOVER") // the role shows the outcome
		return replica.info("role") == "master"
	})
}

// migrateSlots starts an atomic migration. It repeats the command, because a source that has
// just restarted or taken over may refuse it.
func (c *cluster) migrateSlots(source, target *node, first, last int) {
	c.t.Helper()
	await(c.t, "the source accepts the migration", func() bool {
		_, err := source.try("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", first, last, "NODE", target.id())
		return err == nil
	})
}

// awaitOwner waits until all nodes name a primary as the owner of a slot.
func (c *cluster) awaitOwner(slot int, owner *node) {
	c.t.Helper()
	for _, n := range c.nodes {
		await(c.t, "the slot has the expected owner", func() bool { return c.ownerOf(slot, n) == owner })
	}
}

// ownerOf returns the primary that a node names as the owner of a slot, or nil.
func (c *cluster) ownerOf(slot int, asked *node) *node {
	ranges, _ := asked.admin.ClusterSlots(c.t.Context()).Result() //nolint:staticcheck // clients still use it
	for _, r := range ranges {
		for _, n := range c.nodes {
			if r.Start <= slot && slot <= r.End && r.Nodes[0].Addr == addressOf(n.host) {
				return n
			}
		}
	}
	return nil
}
