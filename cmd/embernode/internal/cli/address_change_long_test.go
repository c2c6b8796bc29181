package cli

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// The nodes restart on new ports, one after the other.
func TestNodesChangeAddress(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	for i := range nodes {
		nodes[i].stop(syscall.SIGTERM)
		nodes[i] = restartOnNewPort(t, nodes[i])
		awaitAddresses(t, nodes)
		c := servertest.Dial(t, nodes[(i+1)%3].address())
		if got := c.Call("CLUSTER", "SLOTS"); !strings.Contains(got, fmt.Sprint(nodes[i].port)) {
			t.Errorf("CLUSTER SLOTS does not know port %d: %s", nodes[i].port, got)
		}
	}
	// The last node owns "foo".
	servertest.Dial(t, nodes[0].address()).Expect("MOVED 12182 "+nodes[2].address(), "GET", "foo")
}

// After all nodes change address at once, they find each other through an address that is still in
// use, through CLUSTER MEET, or through seed peers.
func TestAllNodesChangeAddressAtOnce(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	stop := func() {
		for _, p := range nodes {
			p.kill()
		}
	}
	remembered := fmt.Sprint(nodes[1].port)
	stop()
	nodes = []*process{restartOnNewPort(t, nodes[0], "--port", remembered), restartOnNewPort(t, nodes[1]), restartOnNewPort(t, nodes[2])}
	awaitAddresses(t, nodes)

	stop()
	nodes = []*process{restartOnNewPort(t, nodes[0]), restartOnNewPort(t, nodes[1]), restartOnNewPort(t, nodes[2])}
	c := servertest.Dial(t, nodes[0].address())
	for _, p := range nodes[1:] {
		c.Expect("OK", "CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(p.port), fmt.Sprint(p.busPort))
	}
	c.Close()
	awaitAddresses(t, nodes)

	stop()
	nodes[0] = restartOnNewPort(t, nodes[0])
	seed := fmt.Sprintf("%s@%d", nodes[0].address(), nodes[0].busPort)
	nodes[1], nodes[2] = restartOnNewPort(t, nodes[1], "--seed-peers", seed), restartOnNewPort(t, nodes[2], "--seed-peers", strings.Replace(seed, "127.0.0.1", "localhost", 1))
	awaitAddresses(t, nodes)
}

// restartOnNewPort restarts a stopped node on a port that the system chooses.
func restartOnNewPort(t *testing.T, p *process, args ...string) *process {
	t.Helper()
	return start(t, p.dir, append([]string{"--cluster-node-timeout", "600"}, args...)...)
}
