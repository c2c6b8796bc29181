//go:build external

package e2e

import (
	"flag"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

var longestWrite = flag.Duration("longest-write", 0, "fail TestRollingRestart if a write takes longer; for an idle machine")

// awaitExit waits until a node that was told to stop has exited cleanly.
func (n *node) awaitExit() {
	n.t.Helper()
	if status := n.process.Wait(); status != 0 {
		n.t.Fatalf("node %d exited with status %d", n.host, status)
	}
}

// slowestWrite returns the longest time that a write has taken, including redirects.
func (u *clients) slowestWrite() (slowest time.Duration) {
	u.mutex.Lock()
	defer u.mutex.Unlock()
	for i := range u.history {
		if o := &u.history[i]; o.Args[0] == "SET" {
			slowest = max(slowest, o.Return-o.Call)
		}
	}
	return slowest
}

// Every node is restarted under load, and no client sees an error. Then all are stopped at once.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	u := startClients(c, defaultTimeout)
	u.awaitWrites()
	var slowestStop time.Duration
	for range *rounds {
		for _, n := range c.nodes {
			began := time.Now()
			n.signal(syscall.SIGTERM)
			n.awaitExit()
			slowestStop = max(slowestStop, time.Since(began))
			u.awaitWrites()
			n.start()
			c.awaitHealthy()
		}
	}
	slowest := u.slowestWrite()
	u.expectLinearizable()
	began := time.Now()
	for _, n := range c.nodes {
		n.signal(syscall.SIGTERM)
	}
	for _, n := range c.nodes {
		n.awaitExit()
		if strings.Contains(n.log(), "shutdown-timeout has passed") {
			t.Errorf("node %d has waited for shutdown-timeout", n.host)
		}
	}
	t.Logf("slowest write: %v; slowest stop: %v; all nodes at once: %v", slowest, slowestStop, time.Since(began))
	if *longestWrite > 0 && slowest > *longestWrite {
		t.Errorf("a write took %v", slowest)
	}
}

// Both primaries are lost with a majority of the voters. One of the surviving replicas is not in
// sync, and neither would take over by itself.
func TestRecoverPromotesReplicas(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, "--cluster-replica-no-failover", "yes")
	primaries, replicas := c.nodes[:2], c.nodes[2:]
	primaries[0].call("SET", "b", "1")
	primaries[1].call("SET", "a", "2")
	await(t, "the cluster has three voters", func() bool { return primaries[0].info("cluster_voters") == "3" })
	replicas[1].signal(syscall.SIGTERM)
	replicas[1].awaitExit()
	for _, n := range c.nodes {
		n.kill()
	}
	output, err := c.run("", os.Getenv(nodeProgram), "recover", "--yes", replicas[0].dir, replicas[1].dir)
	if strings.Contains(output, "no recovery is needed") { // both replicas vote, so one suffices
		replicas = replicas[:1]
		output, err = c.run("", os.Getenv(nodeProgram), "recover", "--yes", replicas[0].dir)
		primaries[1].start()
		c.nodes[3].start()
	}
	if err != nil || !strings.Contains(output, "replaces the primary") {
		t.Fatalf("%v: %s", err, output)
	}
	for _, n := range replicas {
		n.start()
	}
	for i, n := range replicas {
		await(t, "a promoted replica serves its keys", func() bool {
			value, _ := n.try("INCR", []string{"b", "a"}[i])
			return value == []string{"2", "3"}[i]
		})
	}
}
