package nodetest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// NodeID returns the ID of the node with the given index, in a cluster that this package created.
func NodeID(i int) wire.NodeID { return wire.NodeID{0xa0 + byte(i)} }

// loopbackNodes returns a node for each client port.
func loopbackNodes(ports []int) []topology.Node {
	nodes := make([]topology.Node, len(ports))
	for i, port := range ports {
		nodes[i] = topology.Node{Host: "127.0.0.1", ClientPort: uint16(port), BusPort: uint16(port + config.BusPortOffset)}
	}
	return nodes
}

// create sets the IDs of the nodes, and writes and returns their directories.
func create(t *testing.T, nodes []topology.Node, replicas int, newDir func() string) []string {
	t.Helper()
	dirs := make([]string, len(nodes))
	for i := range nodes {
		nodes[i].ID = NodeID(i)
		dirs[i] = newDir()
	}
	if err := bootstrap.CreateCluster(nodes, dirs, replicas); err != nil {
		t.Fatal(err)
	}
	return dirs
}

// CreateCluster writes the directories of a new cluster of primaries, with the slots divided
// equally, and returns them.
func CreateCluster(t *testing.T, ports []int) []string {
	t.Helper()
	return CreateClusterAt(t, loopbackNodes(ports))
}

// CreateClusterAt is like CreateCluster for nodes at any addresses. It sets their IDs.
func CreateClusterAt(t *testing.T, nodes []topology.Node) []string {
	t.Helper()
	return create(t, nodes, 0, t.TempDir)
}

// Layout describes a cluster.
type Layout struct {
	// Replicas is the number of replicas in each shard.
	Shards, Replicas int
	// NewDir returns the directory of a node.
	NewDir func() string
}

// Start creates and starts the cluster, and returns its nodes with the primaries first. It waits
// only until they listen.
func (l Layout) Start(t *testing.T, args ...string) []*Process {
	t.Helper()
	ports := servertest.FreePorts(t, l.Shards*(1+l.Replicas))
	var nodes []*Process
	for i, dir := range create(t, loopbackNodes(ports), l.Replicas, l.NewDir) {
		nodes = append(nodes, Start(t, dir, append([]string{"--port", fmt.Sprint(ports[i])}, args...)...))
	}
	return nodes
}

// StartCluster creates and starts a cluster of n primaries with a short node timeout, and waits
// until every node serves and is in contact with the others.
func StartCluster(t *testing.T, n int, args ...string) []*Process {
	t.Helper()
	nodes := Layout{Shards: n, NewDir: t.TempDir}.Start(t, append([]string{"--cluster-node-timeout", "600"}, args...)...)
	AwaitCluster(t, nodes)
	return nodes
}

// StartSteadyCluster is StartCluster for a test in which no node fails. Its node timeout is so long
// that a busy machine does not take the cluster down. It is set late, because it slows the first
// contact.
func StartSteadyCluster(t *testing.T, n int, args ...string) []*Process {
	t.Helper()
	nodes := StartCluster(t, n, args...)
	for _, p := range nodes {
		c := servertest.Dial(t, p.Address())
		c.Expect("OK", "CONFIG", "SET", "cluster-node-timeout", "15000")
		c.Close()
	}
	AwaitCluster(t, nodes)
	return nodes
}

// AwaitCluster waits until every node serves and is in contact with the others.
func AwaitCluster(t *testing.T, nodes []*Process) {
	t.Helper()
	for _, p := range nodes {
		c := servertest.Dial(t, p.Address())
		AwaitPeers(c)
		AwaitServed(t, c)
		c.Close()
	}
}

// AwaitPeers waits until the node has received a pong from every other node.
func AwaitPeers(c *servertest.Client) {
	c.T.Helper()
	AwaitPeersSince(c, 0)
}

// AwaitPeersSince waits until the node suspects no peer and has a pong from each that is newer than
// since, in Unix milliseconds.
func AwaitPeersSince(c *servertest.Client, since int64) {
	c.T.Helper()
	servertest.Await(c.T, "the node is in contact with all peers", func() bool {
		connected := true
		for _, line := range strings.Split(strings.TrimSpace(c.Call("CLUSTER", "NODES")), "\n") {
			fields := strings.Fields(line)
			pong, _ := strconv.ParseInt(fields[5], 10, 64)
			inContact := pong > since && fields[7] == "connected" && !strings.Contains(fields[2], "fail")
			connected = connected && (inContact || strings.Contains(fields[2], "myself"))
		}
		return connected
	})
}

// AwaitServed waits until the node serves all slots.
func AwaitServed(t *testing.T, c *servertest.Client) {
	t.Helper()
	servertest.Await(t, "all slots are served", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok") })
}

// SetSlot reassigns a slot with the commands of redis-cli --cluster reshard. It waits until the
// slot is empty instead of migrating keys.
func SetSlot(t *testing.T, nodes []*servertest.Client, slot, from, to int) {
	t.Helper()
	number, source, target := fmt.Sprint(slot), nodes[from].Call("CLUSTER", "MYID"), nodes[to].Call("CLUSTER", "MYID")
	nodes[to].Expect("OK", "CLUSTER", "SETSLOT", number, "IMPORTING", source)
	nodes[from].Expect("OK", "CLUSTER", "SETSLOT", number, "MIGRATING", target)
	servertest.Await(t, "the slot is empty", func() bool { return nodes[from].Call("CLUSTER", "GETKEYSINSLOT", number, "10") == "" })
	nodes[to].Expect("OK", "CLUSTER", "SETSLOT", number, "NODE", target)
	for i, c := range nodes {
		if i != to {
			c.Expect("OK", "CLUSTER", "SETSLOT", number, "NODE", target)
		}
	}
}
