package realnodetest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// awaitAddresses waits until every node knows the current address of every other, and serves.
func awaitAddresses(t *testing.T, nodes []*nodetest.Process) {
	t.Helper()
	for i, p := range nodes {
		c := servertest.Dial(t, p.Address())
		servertest.Await(t, fmt.Sprintf("node %d knows all addresses", i), func() bool {
			known := c.Call("CLUSTER", "NODES")
			return strings.Count(known, "\n") == len(nodes) && !slices.ContainsFunc(nodes, func(other *nodetest.Process) bool {
				return !strings.Contains(known, fmt.Sprintf(" %s@%d ", other.Address(), other.BusPort))
			})
		})
		servertest.Await(t, fmt.Sprintf("node %d serves", i), func() bool {
			return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok")
		})
		c.Close()
	}
}

// A node that announced a wrong bus port can correct it.
func TestWrongBusPortIsCorrected(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartCluster(t, 3)
	c := servertest.Dial(t, nodes[1].Address())
	c.Expect("OK", "CONFIG", "SET", "cluster-announce-bus-port", "1")
	other := servertest.Dial(t, nodes[0].Address())
	servertest.Await(t, "the wrong port is known", func() bool { return strings.Contains(other.Call("CLUSTER", "NODES"), "@1 ") })
	c.Expect("OK", "CONFIG", "SET", "cluster-announce-bus-port", "0")
	awaitAddresses(t, nodes)
}

// A node started from a copy of a running node's directory logs both addresses and exits.
func TestCopiedDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartCluster(t, 3)
	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(nodes[1].Dir)); err != nil {
		t.Fatal(err)
	}
	output := nodetest.StartFails(t, copied)
	for _, part := range []string{"another node has this node's identity", fmt.Sprint("first=127.0.0.1:", nodes[1].BusPort),
		"this=127.0.0.1:", "copy of its directory"} {
		if !strings.Contains(output, part) {
			t.Errorf("%q is not in:\n%s", part, output)
		}
	}
	if strings.Contains(output, "msg=serving") {
		t.Errorf("the copy served clients:\n%s", output)
	}
	awaitAddresses(t, nodes)
	servertest.Dial(t, nodes[1].Address()).Expect("PONG", "PING")

	// Once the original has stopped, the copy can replace it.
	nodes[1].Kill()
	nodes[1] = nodetest.Start(t, copied, "--cluster-node-timeout", "600")
	awaitAddresses(t, nodes)
}
