//go:build long

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// requireRedis makes the lack of Redis's own programs a failure.
const requireRedis = "EMBER_REQUIRE_REDIS"

// run runs a program against the cluster, which has to say something, and returns all that it says. An end with an error is told by the caller.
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

// must is run for what has to succeed.
func (c *cluster) must(want, name string, args ...string) {
	c.t.Helper()
	if output, err := c.run(want, name, args...); err != nil {
		c.t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, output[max(0, len(output)-2000):])
	}
}

// cli runs redis-cli --cluster, as soon as all nodes say the same of the slots, which it takes for granted.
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

// TestRedisCLI has redis-cli --cluster reshape a cluster that is in use, and a primary is killed while its slots move.
func TestRedisCLI(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("redis-cli"); err != nil {
		if os.Getenv(requireRedis) != "" {
			t.Errorf("%s is set, but: %v", requireRedis, err)
		}
		t.Logf("not run: %v", err)
		return
	}
	c := newCluster(t, 2)
	clients := use(c, patience)
	first, second := c.nodes[0], c.nodes[1]
	any := addressOf(second.host)
	reshard := func(from, to *node, count string) []string {
		return []string{"reshard", any, "--cluster-from", from.id(), "--cluster-to", to.id(), "--cluster-slots", count, "--cluster-yes"}
	}
	c.cli("Moving slot", reshard(first, second, "20")...)
	c.cli("Moving 20 slots", "rebalance", any, "--cluster-threshold", "0.1")

	third := newNode(t)
	c.cli("New node added correctly", "add-node", addressOf(third.host), any)
	c.nodes, c.primaries = append(c.nodes, third), 3
	c.cli("Moving slot", reshard(first, third, "20")...)
	c.cli("Moving slot", reshard(third, second, "20")...)
	c.cli("CLUSTER RESET SOFT", "del-node", any, third.id())
	c.nodes, c.primaries = c.nodes[:4], 2
	clients.expect()

	moving := make(chan struct{})
	before := c.slotsOf(second)
	args := append([]string{"--cluster"}, reshard(first, second, "1000")...)
	go func() {
		defer close(moving)
		_, _ = c.run("", "redis-cli", args...) // it fails, as a node is killed
	}()
	await(t, "slots move", func() bool { return c.slotsOf(second) > before+20 })
	first.kill()
	<-moving
	awaitSuccessor(c.nodes[2])
	first.start()
	c.awaitWhole()
	c.cli("[OK] All 16384 slots covered.", "fix", any)
	c.cli("[OK] All 16384 slots covered.", "check", any)
	clients.accept(ofKills...)
}

// TestMovesAtOnce moves many slots of a cluster that is in use at a time, and kills the primary that they leave, and then the one that they go to.
func TestMovesAtOnce(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	for i := range 1000 {
		if key := fmt.Sprint("large:", i); slots.Of([]byte(key)) < movedSlots {
			c.nodes[0].call("SET", key, strings.Repeat("x", 50_000))
		}
	}
	clients := use(c, patience)
	command := func(name string, args ...string) {
		c.must("slots have moved", os.Getenv(nodeProgram), append([]string{name, "--host", hostIP(c.nodes[2].host), "-p", "7000"}, args...)...)
	}
	command("drain", addressOf(c.nodes[0].host))
	command("rebalance")
	clients.expect()

	for _, killed := range []string{"source", "target"} {
		source, sourceReplica := c.pair(0)
		target, targetReplica := c.pair(slots.Count - 1)
		if source == target { // the first slots have moved already: they go back
			target, targetReplica = c.pair(movedSlots)
		}
		c.limitMoves("100kb")
		source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, movedSlots-1, "NODE", target.id())
		await(t, "keys are on their way", func() bool { return strings.Contains(source.call("CLUSTER", "GETSLOTMIGRATIONS"), "snapshotting") })
		victim, successor := source, sourceReplica
		if killed == "target" {
			victim, successor = target, targetReplica
		}
		victim.kill()
		awaitSuccessor(successor)
		victim.start()
		c.limitMoves("0")
		await(t, "the move has gone on to its end", func() bool {
			owner, _ := c.pair(0)
			return owner == target || owner == targetReplica
		})
		c.awaitWhole()
		clients.awaitWrites()
	}
	clients.accept(ofKills...)
}

// movedSlots is how many slots move at a time.
const movedSlots = 1000

// limitMoves says how fast keys may move.
func (c *cluster) limitMoves(bandwidth string) {
	c.t.Helper()
	for _, n := range c.nodes {
		n.call("CONFIG", "SET", "cluster-slot-migration-max-bandwidth", bandwidth)
	}
}

// TestManualFailovers has replicas take over because they are told to.
func TestManualFailovers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	clients := use(c, patience)
	for _, form := range [][]any{{"CLUSTER", "FAILOVER"}, {"CLUSTER", "FAILOVER", "FORCE"}, {"CLUSTER", "FAILOVER", "TAKEOVER"}} {
		_, replica := c.pair(0)
		clients.awaitWrites()
		replica.call(form...)
		awaitSuccessor(replica)
		clients.awaitWrites()
		c.awaitWhole()
		if len(form) == 2 {
			clients.expect()
		}
	}
	clients.accept(ofKills...)
}
