package realnodetest

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// A node whose only seed peer is stale joins the wrong cluster, and an operator moves it. While its
// seed peers lead to both clusters, it joins neither.
func TestNodeLeavesTheWrongCluster(t *testing.T) {
	t.Parallel()
	right, wrong := nodetest.StartCluster(t, 2), nodetest.StartCluster(t, 3)
	port := fmt.Sprint(servertest.FreePorts(t, 1)[0])
	node, c := startAndDial(t, t.TempDir(), "--port", port, "--seed-peers", wrong[0].Address())
	id := c.Call("CLUSTER", "MYID")

	node.Stop(syscall.SIGTERM)
	member := servertest.Dial(t, wrong[0].Address())
	servertest.Await(t, "the node is forgotten", func() bool { return member.Call("CLUSTER", "FORGET", id) == "OK" })

	node = nodetest.Start(t, t.TempDir(), "--port", port, "--seed-peers", wrong[0].Address()+","+right[0].Address())
	node.AwaitLog("the seed peers lead to two clusters")
	c = servertest.Dial(t, node.Address())
	c.Expect("OK", "CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(right[0].Port))
	nodetest.AwaitServed(t, c)
	if nodes := c.Call("CLUSTER", "NODES"); !strings.Contains(nodes, right[1].Address()) {
		t.Errorf("the node is in this cluster:\n%s", nodes)
	}
	if nodes := member.Call("CLUSTER", "NODES"); strings.Contains(nodes, node.Address()) {
		t.Errorf("the wrong cluster still has the node:\n%s", nodes)
	}
}
