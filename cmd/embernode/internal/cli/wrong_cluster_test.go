package cli

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// A node whose only seed peer is stale joins the wrong cluster, and an operator moves it. While its
// seed peers lead to both clusters, it joins neither.
func TestNodeLeavesTheWrongCluster(t *testing.T) {
	t.Parallel()
	right, wrong := startCluster(t, 2), startCluster(t, 3)
	port := fmt.Sprint(servertest.FreePorts(t, 1)[0])
	node, c := startAndDial(t, t.TempDir(), "--port", port, "--seed-peers", wrong[0].address())
	id := c.Call("CLUSTER", "MYID")

	node.stop(syscall.SIGTERM)
	member := servertest.Dial(t, wrong[0].address())
	servertest.Await(t, "the node is forgotten", func() bool { return member.Call("CLUSTER", "FORGET", id) == "OK" })

	node = start(t, t.TempDir(), "--port", port, "--seed-peers", wrong[0].address()+","+right[0].address())
	node.awaitLog("the seed peers lead to two clusters")
	c = servertest.Dial(t, node.address())
	c.Expect("OK", "CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(right[0].port))
	awaitServed(t, c)
	if nodes := c.Call("CLUSTER", "NODES"); !strings.Contains(nodes, right[1].address()) {
		t.Errorf("the node is in this cluster:\n%s", nodes)
	}
	if nodes := member.Call("CLUSTER", "NODES"); strings.Contains(nodes, node.address()) {
		t.Errorf("the wrong cluster still has the node:\n%s", nodes)
	}
}
