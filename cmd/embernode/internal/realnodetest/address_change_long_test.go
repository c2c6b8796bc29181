package realnodetest

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// The nodes restart on new ports, one after the other.
func TestNodesChangeAddress(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartCluster(t, 3)
	for i := range nodes {
		nodes[i].Stop(syscall.SIGTERM)
		nodes[i] = restartOnNewPort(t, nodes[i])
		awaitAddresses(t, nodes)
		c := servertest.Dial(t, nodes[(i+1)%3].Address())
		if got := c.Call("CLUSTER", "SLOTS"); !strings.Contains(got, fmt.Sprint(nodes[i].Port)) {
			t.Errorf("CLUSTER SLOTS does not know port %d: %s", nodes[i].Port, got)
		}
	}
	// The last node owns "foo".
	servertest.Dial(t, nodes[0].Address()).Expect("MOVED 12182 "+nodes[2].Address(), "GET", "foo")
}

// After all nodes change address at once, they find each other through an address that is still in
// use, through CLUSTER MEET, or through seed peers.
func TestAllNodesChangeAddressAtOnce(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	nodes := nodetest.StartCluster(t, 3)
	stop := func() {
		for _, p := range nodes {
			p.Kill()
		}
	}
	remembered := fmt.Sprint(nodes[1].Port)
	stop()
	nodes = []*nodetest.Process{restartOnNewPort(t, nodes[0], "--port", remembered), restartOnNewPort(t, nodes[1]),
		restartOnNewPort(t, nodes[2])}
	awaitAddresses(t, nodes)

	stop()
	nodes = []*nodetest.Process{restartOnNewPort(t, nodes[0]), restartOnNewPort(t, nodes[1]), restartOnNewPort(t, nodes[2])}
	c := servertest.Dial(t, nodes[0].Address())
	for _, p := range nodes[1:] {
		c.Expect("OK", "CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(p.Port), fmt.Sprint(p.BusPort))
	}
	c.Close()
	awaitAddresses(t, nodes)

	stop()
	nodes[0] = restartOnNewPort(t, nodes[0])
	seed := fmt.Sprintf("%s@%d", nodes[0].Address(), nodes[0].BusPort)
	nodes[1], nodes[2] = restartOnNewPort(t, nodes[1], "--seed-peers", seed), restartOnNewPort(t, nodes[2], "--seed-peers", strings.Replace(seed, "127.0.0.1", "localhost", 1))
	awaitAddresses(t, nodes)
}

// restartOnNewPort restarts a stopped node on a port that the system chooses.
func restartOnNewPort(t *testing.T, p *nodetest.Process, args ...string) *nodetest.Process {
	t.Helper()
	return nodetest.Start(t, p.Dir, append([]string{"--cluster-node-timeout", "600"}, args...)...)
}
