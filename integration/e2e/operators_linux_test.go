//go:build external

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// run runs a program and returns its output. It returns an error if the program fails or does not
// print want.
func (c *cluster) run(want, name string, args ...string) (output string, err error) {
	c.t.Helper()
	command := exec.CommandContext(c.t.Context(), name, args...)
	command.Stdin = strings.NewReader("yes\n")
	out, err := command.CombinedOutput()
	if err == nil && !strings.Contains(string(out), want) {
		err = fmt.Errorf("%q is missing", want)
	}
	return string(out), err
}

// must is like run, but fails the test on an error.
func (c *cluster) must(want, name string, args ...string) {
	c.t.Helper()
	if output, err := c.run(want, name, args...); err != nil {
		c.t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, output[max(0, len(output)-2000):])
	}
}

// cli runs redis-cli --cluster once all nodes report the same slots, which redis-cli requires.
func (c *cluster) cli(want string, args ...string) {
	c.t.Helper()
	c.agree()
	c.must(want, "redis-cli", append([]string{"--cluster"}, args...)...)
}

func (c *cluster) agree() {
	c.t.Helper()
	await(c.t, "all nodes agree", func() bool {
		first, err := c.nodes[0].try("CLUSTER", "SLOTS")
		for _, n := range c.nodes {
			if view, _ := n.try("CLUSTER", "SLOTS"); err != nil || view != first {
				return false
			}
		}
		return true
	})
}

// slotsOf returns how many slots a node has.
func (c *cluster) slotsOf(n *node) (count int) {
	c.t.Helper()
	shards, err := n.admin.ClusterShards(c.t.Context()).Result()
	if err != nil {
		return -1
	}
	for _, shard := range shards {
		if shard.Nodes[0].IP != hostIP(n.host) {
			continue
		}
		for _, r := range shard.Slots {
			count += int(r.End-r.Start) + 1
		}
	}
	return count
}

// redis-cli reshards a cluster under load, and a primary is killed while its slots migrate.
func TestRedisCLI(t *testing.T) {
	t.Parallel()
	longtest.External(t, "redis-cli")
	c := newCluster(t, 2)
	clients := startClients(c, defaultTimeout)
	first, second := c.nodes[0], c.nodes[1]
	seed := addressOf(second.host)
	reshard := func(from, to *node, count string) []string {
		return []string{"reshard", seed, "--cluster-from", from.id(), "--cluster-to", to.id(), "--cluster-slots", count, "--cluster-yes"}
	}
	c.cli("Moving slot", reshard(first, second, "20")...)
	c.cli("Moving 20 slots", "rebalance", seed, "--cluster-threshold", "0.1")

	third := newNode(t)
	c.cli("New node added correctly", "add-node", addressOf(third.host), seed)
	c.nodes, c.primaries = append(c.nodes, third), 3
	c.cli("Moving slot", reshard(first, third, "20")...)
	c.cli("Moving slot", reshard(third, second, "20")...)
	c.cli("CLUSTER RESET SOFT", "del-node", seed, third.id())
	c.nodes, c.primaries = c.nodes[:4], 2
	clients.expectErrors()

	moving := make(chan struct{})
	before := c.slotsOf(second)
	args := append([]string{"--cluster"}, reshard(first, second, "1000")...)
	go func() {
		defer close(moving)
		_, _ = c.run("", "redis-cli", args...) // fails, because a node is killed
	}()
	await(t, "slots move", func() bool { return c.slotsOf(second) > before+20 })
	first.kill()
	<-moving
	awaitPromotion(c.nodes[2])
	first.start()
	c.awaitHealthy()
	c.cli("[OK] All 16384 slots covered.", "fix", seed)
	c.cli("[OK] All 16384 slots covered.", "check", seed)
	clients.expectLinearizable(failoverErrors...)
}

// Atomic migrations under load finish although the source or the target primary is killed.
func TestAtomicMigrations(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	for i := range 1000 {
		if key := fmt.Sprint("large:", i); slots.Of([]byte(key)) < movedSlots {
			c.nodes[0].call("SET", key, strings.Repeat("x", 50_000))
		}
	}
	clients := startClients(c, defaultTimeout)
	command := func(name string, args ...string) {
		c.must("Moved ", os.Getenv(nodeProgram), append([]string{name, "--host", hostIP(c.nodes[2].host), "-p", "7000"}, args...)...)
	}
	command("drain", addressOf(c.nodes[0].host))
	command("rebalance")
	clients.expectErrors()

	for _, killed := range []string{"source", "target"} {
		source, sourceReplica := c.pair(0)
		target, targetReplica := c.pair(slots.Count - 1)
		if source == target { // the first slots have moved, so move them back
			target, targetReplica = c.pair(movedSlots)
		}
		c.limitMigrations("100kb")
		source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, movedSlots-1, "NODE", target.id())
		await(t, "the migration is running",
			func() bool { return strings.Contains(source.call("CLUSTER", "GETSLOTMIGRATIONS"), "snapshotting") })
		victim, successor := source, sourceReplica
		if killed == "target" {
			victim, successor = target, targetReplica
		}
		victim.kill()
		awaitPromotion(successor)
		victim.start()
		c.limitMigrations("0")
		await(t, "the migration finishes", func() bool {
			owner, _ := c.pair(0)
			return owner == target || owner == targetReplica
		})
		c.awaitHealthy()
		clients.awaitWrites()
	}
	clients.expectLinearizable(failoverErrors...)
}

// movedSlots is how many slots move at a time.
const movedSlots = 1000

// limitMigrations sets the bandwidth of slot migrations.
func (c *cluster) limitMigrations(bandwidth string) {
	c.t.Helper()
	for _, n := range c.nodes {
		n.call("CONFIG", "SET", "cluster-slot-migration-max-bandwidth", bandwidth)
	}
}

// Every form of CLUSTER FAILOVER keeps the history linearizable.
func TestManualFailovers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	clients := startClients(c, defaultTimeout)
	for _, form := range [][]any{{"CLUSTER", "FAILOVER"}, {"CLUSTER", "FAILOVER", "FORCE"}, {"CLUSTER", "FAILOVER", "TAKEOVER"}} {
		_, replica := c.pair(0)
		clients.awaitWrites()
		replica.call(form...)
		awaitPromotion(replica)
		clients.awaitWrites()
		c.awaitHealthy()
		if len(form) == 2 {
			clients.expectErrors()
		}
	}
	clients.expectLinearizable(failoverErrors...)
}
