package realnodetest

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// When a node stops, the others detect it and reject commands while its slots are not served. They
// serve again once it restarts.
func TestNodeFailsAndReturns(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		nodes := nodetest.StartCluster(t, 3, "--loop", loop)
		c := servertest.Dial(t, nodes[0].Address())
		key := keyOf(t, 0, 3)
		c.Expect("OK", "SET", key, "x")
		for _, end := range []func(p *nodetest.Process){(*nodetest.Process).Kill, func(p *nodetest.Process) { p.Stop(syscall.SIGTERM) }} {
			last := nodes[2]
			end(last)
			servertest.Await(t, "the failure is detected", func() bool { return flags(c, 2) == "master,fail" })
			c.Expect("CLUSTERDOWN The cluster is down", "GET", key)
			if info := c.Call("CLUSTER", "INFO"); !strings.Contains(info, "cluster_state:fail") {
				t.Errorf("CLUSTER INFO: %s", info)
			}
			nodes[2] = nodetest.Start(t, last.Dir, "--loop", loop, "--port", fmt.Sprint(last.Port), "--cluster-node-timeout", "600")
			servertest.Await(t, "the restart is detected", func() bool { return flags(c, 2) == "master" })
			nodetest.AwaitServed(t, c)
			c.Expect("x", "GET", key)
		}
	})
}

// Every node of a cluster with three voters and one non-voter can change the configuration, while
// the nodes are killed and restarted in turn.
func TestEveryNodeCanChangeTheConfiguration(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartCluster(t, 4)
	for i := range nodes {
		slot := fmt.Sprint(i*slots.Count/4 + 1) // owned by node i
		owner, next := servertest.Dial(t, nodes[i].Address()), servertest.Dial(t, nodes[(i+1)%4].Address())
		servertest.Await(t, "the slot is free", func() bool { return owner.Call("CLUSTER", "DELSLOTS", slot) == "OK" })
		next.Expect("ERR Slot "+slot+" is already unassigned", "CLUSTER", "DELSLOTS", slot)
		next.Expect("OK", "CLUSTER", "ADDSLOTS", slot)
		owner.Expect("ERR Slot "+slot+" is already busy", "CLUSTER", "ADDSLOTS", slot)
		owner.Close()
		next.Close()
		last := nodes[i]
		last.Kill()
		nodes[i] = nodetest.Start(t, last.Dir, "--port", fmt.Sprint(last.Port), "--cluster-node-timeout", "600")
		c := servertest.Dial(t, nodes[i].Address())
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
		if fields := strings.Fields(line); len(fields) > 2 && fields[0] == nodetest.NodeID(node).String() {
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
		dirs := nodetest.CreateCluster(t, ports)
		var nodes []*nodetest.Process
		for i, dir := range dirs {
			nodes = append(nodes, nodetest.Start(t, dir, "--loop", loop, "--port", fmt.Sprint(ports[i]),
				"--cluster-node-timeout", "3600000"))
		}
		nodes[1].AwaitLog("msg=serving")
		c := servertest.Dial(t, nodes[0].Address())
		if got := flags(c, 1); got != "master" {
			t.Fatalf("flags before the shutdown: %s", got)
		}
		if code := nodes[1].Stop(syscall.SIGTERM); code != 0 {
			t.Errorf("exit status %d", code)
		}
		servertest.Await(t, "the peer learns of the shutdown", func() bool { return flags(c, 1) == "master,fail" })
	})
}
