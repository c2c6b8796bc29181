package cli

import (
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/bootstrap"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// createCluster writes the directories of a new cluster, with the slots divided equally, and
// returns them.
func createCluster(t *testing.T, ports []int) []string {
	t.Helper()
	nodes := make([]topology.Node, len(ports))
	for i, port := range ports {
		nodes[i] = topology.Node{Host: "127.0.0.1", ClientPort: uint16(port), BusPort: uint16(port + config.BusPortOffset)}
	}
	return createClusterAt(t, nodes)
}

// createClusterAt is like createCluster for nodes at any addresses. It sets their IDs.
func createClusterAt(t *testing.T, nodes []topology.Node) []string {
	t.Helper()
	dirs := make([]string, len(nodes))
	for i := range nodes {
		nodes[i].ID, dirs[i] = nodeID(i), t.TempDir()
	}
	if err := bootstrap.CreateCluster(nodes, dirs, 0); err != nil {
		t.Fatal(err)
	}
	return dirs
}

func nodeID(i int) wire.NodeID { return wire.NodeID{0xa0 + byte(i)} }

// startCluster creates and starts a cluster, and waits until every node serves and is in contact
// with the others.
func startCluster(t *testing.T, n int, args ...string) []*process {
	t.Helper()
	ports := servertest.FreePorts(t, n)
	dirs := createCluster(t, ports)
	nodes := make([]*process, n)
	for i := range nodes {
		nodes[i] = start(t, dirs[i], append([]string{"--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600"}, args...)...)
	}
	awaitCluster(t, nodes)
	return nodes
}

// startSteadyCluster is startCluster for a test in which no node fails. Its node timeout is so long
// that a busy machine does not take the cluster down. It is set late, because it slows the first
// contact.
func startSteadyCluster(t *testing.T, n int, args ...string) []*process {
	t.Helper()
	nodes := startCluster(t, n, args...)
	for _, p := range nodes {
		c := servertest.Dial(t, p.address())
		c.Expect("OK", "CONFIG", "SET", "cluster-node-timeout", "15000")
		c.Close()
	}
	awaitCluster(t, nodes)
	return nodes
}

// awaitCluster waits until every node serves and is in contact with the others.
func awaitCluster(t *testing.T, nodes []*process) {
	t.Helper()
	for _, p := range nodes {
		c := servertest.Dial(t, p.address())
		awaitPeers(c)
		awaitServed(t, c)
		c.Close()
	}
}

// awaitPeers waits until the node has received a pong from every other node.
func awaitPeers(c *servertest.Client) {
	c.T.Helper()
	awaitPeersSince(c, 0)
}

// awaitPeersSince waits until the node suspects no peer and has a pong from each that is newer than
// since, in Unix milliseconds.
func awaitPeersSince(c *servertest.Client, since int64) {
	c.T.Helper()
	servertest.Await(c.T, "the node is in contact with all peers", func() bool {
		connected := true
		for _, line := range strings.Split(strings.TrimSpace(c.Call("CLUSTER", "NODES")), "\n") {
			fields := strings.Fields(line)
			pong, _ := strconv.ParseInt(fields[5], 10, 64)
			connected = connected && (strings.Contains(fields[2], "myself") || pong > since && fields[7] == "connected" && !strings.Contains(fields[2], "fail"))
		}
		return connected
	})
}

// When a node stops, the others detect it and reject commands while its slots are not served. They
// serve again once it restarts.
func TestNodeFailsAndReturns(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		nodes := startCluster(t, 3, "--loop", loop)
		c := servertest.Dial(t, nodes[0].address())
		key := keyOf(t, 0, 3)
		c.Expect("OK", "SET", key, "x")
		for _, end := range []func(p *process){(*process).kill, func(p *process) { p.stop(syscall.SIGTERM) }} {
			last := nodes[2]
			end(last)
			servertest.Await(t, "the failure is detected", func() bool { return flags(c, 2) == "master,fail" })
			c.Expect("CLUSTERDOWN The cluster is down", "GET", key)
			if info := c.Call("CLUSTER", "INFO"); !strings.Contains(info, "cluster_state:fail") {
				t.Errorf("CLUSTER INFO: %s", info)
			}
			nodes[2] = start(t, last.dir, "--loop", loop, "--port", fmt.Sprint(last.port), "--cluster-node-timeout", "600")
			servertest.Await(t, "the restart is detected", func() bool { return flags(c, 2) == "master" })
			awaitServed(t, c)
			c.Expect("x", "GET", key)
		}
	})
}

// Every node of a cluster with three voters and one non-voter can change the configuration, while
// the nodes are killed and restarted in turn.
func TestEveryNodeCanChangeTheConfiguration(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 4)
	for i := range nodes {
		slot := fmt.Sprint(i*slots.Count/4 + 1) // owned by node i
		owner, next := servertest.Dial(t, nodes[i].address()), servertest.Dial(t, nodes[(i+1)%4].address())
		servertest.Await(t, "the slot is free", func() bool { return owner.Call("CLUSTER", "DELSLOTS", slot) == "OK" })
		next.Expect("ERR Slot "+slot+" is already unassigned", "CLUSTER", "DELSLOTS", slot)
		next.Expect("OK", "CLUSTER", "ADDSLOTS", slot)
		owner.Expect("ERR Slot "+slot+" is already busy", "CLUSTER", "ADDSLOTS", slot)
		owner.Close()
		next.Close()
		last := nodes[i]
		last.kill()
		nodes[i] = start(t, last.dir, "--port", fmt.Sprint(last.port), "--cluster-node-timeout", "600")
		c := servertest.Dial(t, nodes[i].address())
		servertest.Await(t, "the restarted node serves", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok") })
		c.Close()
	}
}

// keyOf returns a key that the given node owns when the slots are divided equally.
func keyOf(t *testing.T, node, nodes int) string {
	t.Helper()
	for i := range 1000 {
		key := fmt.Sprint("key:", i)
		if int(slots.Of([]byte(key)))*nodes/slots.Count == node {
			return key
		}
	}
	t.Fatal("no key")
	return ""
}

// flags returns the flags that CLUSTER NODES has for a node.
func flags(c *servertest.Client, node int) string {
	c.T.Helper()
	for _, line := range strings.Split(c.Call("CLUSTER", "NODES"), "\n") {
		if fields := strings.Fields(line); len(fields) > 2 && fields[0] == nodeID(node).String() {
			return fields[2]
		}
	}
	c.T.Fatalf("node %d is not in CLUSTER NODES", node)
	return ""
}

// A node announces a clean shutdown. The node timeout is an hour, so failure detection cannot be
// the cause of the fail flag.
func TestShutdownIsAnnounced(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		ports := servertest.FreePorts(t, 2)
		dirs := createCluster(t, ports)
		var nodes []*process
		for i, dir := range dirs {
			nodes = append(nodes, start(t, dir, "--loop", loop, "--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "3600000"))
		}
		nodes[1].awaitLog("msg=serving")
		c := servertest.Dial(t, nodes[0].address())
		if got := flags(c, 1); got != "master" {
			t.Fatalf("flags before the shutdown: %s", got)
		}
		if code := nodes[1].stop(syscall.SIGTERM); code != 0 {
			t.Errorf("exit status %d", code)
		}
		servertest.Await(t, "the peer learns of the shutdown", func() bool { return flags(c, 1) == "master,fail" })
	})
}
