//go:build external

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// node is an embernode in its own network namespace.
type node struct {
	t       *testing.T
	host    int
	program string
	dir     string
	args    []string
	// process is the latest process, and earlierLogs has the output of those before it.
	process     *nodetest.Process
	earlierLogs string
	// admin connects directly to the node and never retries.
	admin *redis.Client
}

const clientPort = 7000

func addressOf(host int) string { return fmt.Sprintf("%s:%d", hostIP(host), clientPort) }

// newNode starts an empty node.
func newNode(t *testing.T, args ...string) *node {
	t.Helper()
	n := stoppedNode(t, newHost(t), os.Getenv(nodeProgram), args...)
	n.start()
	return n
}

// stoppedNode returns a node with an empty directory, and does not start it.
func stoppedNode(t *testing.T, host int, program string, args ...string) *node {
	t.Helper()
	n := &node{t: t, host: host, program: program, dir: t.TempDir(), args: args}
	n.admin = redis.NewClient(&redis.Options{Addr: addressOf(host), MaxRetries: -1, DialTimeout: time.Second,
		ReadTimeout: 20 * time.Second})
	t.Cleanup(func() {
		n.kill()
		n.admin.Close()
		if log := n.log(); t.Failed() {
			t.Logf("the end of the log of node %d:\n%s", host, log[max(0, len(log)-*logBytes):])
		}
	})
	return n
}

// log returns the output of all processes that the node has had.
func (n *node) log() string {
	if n.process == nil {
		return ""
	}
	return n.earlierLogs + n.process.Log.String()
}

// start starts the process on the node's directory and waits until it accepts clients.
func (n *node) start() {
	n.t.Helper()
	n.launch(n.command())
	await(n.t, "the node accepts clients", func() bool { return n.admin.Ping(n.t.Context()).Err() == nil })
}

// command returns the command that runs the node's program in its namespace.
func (n *node) command() *exec.Cmd {
	return exec.Command("ip", slices.Concat([]string{"netns", "exec", hostName(n.host), n.program,
		"--bind", hostIP(n.host), "--port", strconv.Itoa(clientPort), "--dir", n.dir, "--protected-mode", "no"}, n.args)...)
}

// launch starts the node's next process, and does not wait.
func (n *node) launch(command *exec.Cmd) {
	n.t.Helper()
	n.earlierLogs = n.log()
	n.process = nodetest.Launch(n.t, command)
}

// kill sends SIGKILL and waits for the process to exit.
func (n *node) kill() {
	if n.process != nil {
		n.process.Kill()
	}
}

// signal sends a signal, such as SIGSTOP or SIGCONT.
func (n *node) signal(s syscall.Signal) {
	n.t.Helper()
	n.process.Signal(s)
}

// try sends a command to the node and returns the reply as text.
func (n *node) try(args ...any) (string, error) {
	reply, err := n.admin.Do(n.t.Context(), args...).Result()
	return fmt.Sprint(reply), err
}

// call is like try, but fails the test on an error.
func (n *node) call(args ...any) string {
	n.t.Helper()
	reply, err := n.try(args...)
	if err != nil {
		n.t.Fatalf("node %d: %v: %v", n.host, args, err)
	}
	return reply
}

func (n *node) id() string { return n.call("CLUSTER", "MYID") }

// info returns an INFO field, or "" if the node does not reply.
func (n *node) info(field string) string {
	info, _ := n.try("INFO")
	for line := range strings.Lines(info) {
		if value, ok := strings.CutPrefix(line, field+":"); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// cluster starts with the slots divided equally among the primaries, and one replica for each.
type cluster struct {
	t         *testing.T
	nodes     []*node // the initial primaries come first
	primaries int
}

func newCluster(t *testing.T, primaries int, args ...string) *cluster {
	t.Helper()
	watchSources(t)
	var nodes []*node
	for range 2 * primaries {
		nodes = append(nodes, newNode(t, args...))
	}
	return formCluster(t, nodes, primaries)
}

// formCluster makes a cluster of empty nodes that are running.
func formCluster(t *testing.T, nodes []*node, primaries int) *cluster {
	t.Helper()
	c := &cluster{t: t, nodes: nodes, primaries: primaries}
	for i, n := range c.nodes {
		if i < primaries {
			n.call("CLUSTER", "ADDSLOTSRANGE", i*slots.Count/primaries, (i+1)*slots.Count/primaries-1)
		}
		if i > 0 {
			c.join(n)
		}
	}
	for i, n := range c.nodes[primaries:] {
		primary := c.nodes[i].id()
		await(t, "a node becomes a replica", func() bool { _, err := n.try("CLUSTER", "REPLICATE", primary); return err == nil })
	}
	c.awaitHealthy()
	return c
}

// join makes a node a member.
func (c *cluster) join(n *node) {
	c.t.Helper()
	n.call("CLUSTER", "MEET", hostIP(c.nodes[0].host), clientPort)
	id := n.id()
	await(c.t, "a node is a member", func() bool { return strings.Contains(c.nodes[0].call("CLUSTER", "NODES"), id) })
}

// awaitHealthy waits until all nodes serve, every replica is in sync, and there is more than one
// voter.
func (c *cluster) awaitHealthy() {
	c.t.Helper()
	await(c.t, "all nodes serve, and all replicas are in sync", func() bool {
		primaries, inSync := 0, 0
		for _, n := range c.nodes {
			info, _ := n.try("CLUSTER", "INFO")
			if !strings.Contains(info, "cluster_state:ok") || n.info("cluster_voters") == "1" {
				return false
			}
			if n.info("role") == "master" {
				replicas, _ := strconv.Atoi(n.info("ember_in_sync_replicas"))
				primaries, inSync = primaries+1, inSync+replicas
			}
		}
		return primaries == c.primaries && inSync == len(c.nodes)-primaries
	})
}

// cut drops all packets from one node to the given nodes.
func (c *cluster) cut(from *node, to ...*node) {
	c.t.Helper()
	var rules strings.Builder
	fmt.Fprintf(&rules, "add chain bridge cuts %s { type filter hook forward priority 0; }\n", c.chain())
	for _, other := range to {
		fmt.Fprintf(&rules, "add rule bridge cuts %s ip saddr %s ip daddr %s drop\n", c.chain(), hostIP(from.host), hostIP(other.host))
	}
	if err := runWithInput(rules.String(), "nft", "-f", "-"); err != nil {
		c.t.Fatal(err)
	}
}

// chain returns the name of the nftables chain that holds this cluster's drop rules.
func (c *cluster) chain() string { return hostName(c.nodes[0].host) }

// heal undoes all cuts.
func (c *cluster) heal() {
	c.t.Helper()
	clear := fmt.Sprintf("add chain bridge cuts %[1]s { type filter hook forward priority 0; }\nflush chain bridge cuts %[1]s\n", c.chain())
	if err := runWithInput(clear, "nft", "-f", "-"); err != nil {
		c.t.Fatal(err)
	}
}

// others returns all nodes except n.
func (c *cluster) others(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(other *node) bool { return other == n })
}

// pair waits until a slot has a primary and an online replica, and returns them.
func (c *cluster) pair(slot int) (primary, replica *node) {
	c.t.Helper()
	await(c.t, "a shard has a primary and a replica", func() bool {
		shards, _ := c.nodes[0].admin.ClusterShards(c.t.Context()).Result()
		for _, shard := range shards {
			if !slices.ContainsFunc(shard.Slots, func(r redis.SlotRange) bool { return int(r.Start) <= slot && slot <= int(r.End) }) {
				continue
			}
			for _, member := range shard.Nodes {
				switch n := c.at(member.IP); {
				case member.Role == "master":
					primary = n
				case member.Health == "online":
					replica = n
				}
			}
		}
		return primary != nil && replica != nil
	})
	return primary, replica
}

// at returns the node at an address.
func (c *cluster) at(ip string) *node {
	i := slices.IndexFunc(c.nodes, func(n *node) bool { return hostIP(n.host) == ip })
	return c.nodes[i]
}

// awaitReplicaRemoved waits until a primary has no replica in sync.
func awaitReplicaRemoved(primary *node) {
	primary.t.Helper()
	await(primary.t, "the replica leaves the in-sync set", func() bool { return primary.info("ember_in_sync_replicas") == "0" })
}

// awaitPromotion waits until a replica has become the primary.
func awaitPromotion(replica *node) {
	replica.t.Helper()
	await(replica.t, "the replica has taken over", func() bool { return replica.info("role") == "master" })
}

// await polls until the condition holds.
func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	for !condition() {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}
