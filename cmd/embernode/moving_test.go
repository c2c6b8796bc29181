package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// awaitPlaces waits until every one of the nodes knows all of them where they are, and the cluster serves.
func awaitPlaces(t *testing.T, nodes []*process) {
	t.Helper()
	for i, p := range nodes {
		c := servertest.Dial(t, p.address())
		servertest.Await(t, fmt.Sprintf("node %d knows where all are", i), func() bool {
			known := c.Call("CLUSTER", "NODES")
			return strings.Count(known, "\n") == len(nodes) && !slices.ContainsFunc(nodes, func(other *process) bool {
				return !strings.Contains(known, fmt.Sprintf(" %s@%d ", other.address(), other.busPort))
			})
		})
		servertest.Await(t, fmt.Sprintf("node %d serves", i), func() bool {
			return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok")
		})
		c.Close()
	}
}

// restartAt starts a stopped node again, on a port that the system chooses.
func restartAt(t *testing.T, p *process, args ...string) *process {
	t.Helper()
	return start(t, p.dir, append([]string{"--cluster-node-timeout", "600"}, args...)...)
}

// TestMovedNodes has nodes come back on other ports: one, then all, one after the other.
func TestMovedNodes(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	for i := range nodes {
		nodes[i].stop(syscall.SIGTERM)
		nodes[i] = restartAt(t, nodes[i])
		awaitPlaces(t, nodes)
		c := servertest.Dial(t, nodes[(i+1)%3].address())
		if got := c.Call("CLUSTER", "SLOTS"); !strings.Contains(got, fmt.Sprint(nodes[i].port)) {
			t.Errorf("CLUSTER SLOTS does not know port %d: %s", nodes[i].port, got)
		}
	}
	// "foo" is the last node's.
	servertest.Dial(t, nodes[0].address()).Expect("MOVED 12182 "+nodes[2].address(), "GET", "foo")
}

// TestAllNodesMoveAtOnce leads them together by one address that they remember, by CLUSTER MEET, and by their seed peers.
func TestAllNodesMoveAtOnce(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	stop := func() {
		for _, p := range nodes {
			p.kill()
		}
	}
	remembered := fmt.Sprint(nodes[1].port)
	stop()
	nodes = []*process{restartAt(t, nodes[0], "--port", remembered), restartAt(t, nodes[1]), restartAt(t, nodes[2])}
	awaitPlaces(t, nodes)

	stop()
	nodes = []*process{restartAt(t, nodes[0]), restartAt(t, nodes[1]), restartAt(t, nodes[2])}
	c := servertest.Dial(t, nodes[0].address())
	for _, p := range nodes[1:] {
		c.Expect("OK", "CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(p.port), fmt.Sprint(p.busPort))
	}
	c.Close()
	awaitPlaces(t, nodes)

	stop()
	nodes[0] = restartAt(t, nodes[0])
	seed := fmt.Sprintf("%s@%d", nodes[0].address(), nodes[0].busPort)
	nodes[1], nodes[2] = restartAt(t, nodes[1], "--seed-peers", seed), restartAt(t, nodes[2], "--seed-peers", strings.Replace(seed, "127.0.0.1", "localhost", 1))
	awaitPlaces(t, nodes)
}

// TestWrongBusPortIsCorrected has a node announce a port at which nobody finds it, and then the right one.
func TestWrongBusPortIsCorrected(t *testing.T) {
	nodes := startCluster(t, 3)
	c := servertest.Dial(t, nodes[1].address())
	c.Expect("OK", "CONFIG", "SET", "cluster-announce-bus-port", "1")
	other := servertest.Dial(t, nodes[0].address())
	servertest.Await(t, "the wrong port is known", func() bool { return strings.Contains(other.Call("CLUSTER", "NODES"), "@1 ") })
	c.Expect("OK", "CONFIG", "SET", "cluster-announce-bus-port", "0")
	awaitPlaces(t, nodes)
}

// TestStartsInAnyOrder has the node that begins the cluster start first, in between and last: the others wait for it together.
func TestStartsInAnyOrder(t *testing.T) {
	orders := [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {2, 0, 1}, {1, 2, 0}, {2, 1, 0}}
	free := servertest.FreePorts(t, 3*len(orders))
	for number, order := range orders {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			t.Parallel()
			ports := free[3*number:][:3]
			seeds := fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d", ports[0], ports[1], ports[2])
			nodes := make([]*process, 3)
			for _, i := range order {
				args := []string{"--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600"}
				if i == 0 {
					args = append(args, "--cluster-init")
				} else {
					args = append(args, "--seed-peers", seeds)
				}
				if i == 0 && order[2] == 0 { // the others are a cluster before it comes
					c := servertest.Dial(t, nodes[2].address())
					servertest.Await(t, "the others have met", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_known_nodes:2\r") })
				}
				nodes[i] = start(t, t.TempDir(), args...)
			}
			awaitPlaces(t, nodes)
		})
	}
}

// TestACopiedDirectoryIsRefused starts a node from a copy of the directory of one that is running: the copy says where both are, and ends.
func TestACopiedDirectoryIsRefused(t *testing.T) {
	nodes := startCluster(t, 3)
	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(nodes[1].dir)); err != nil {
		t.Fatal(err)
	}
	said := fail(t, copied)
	for _, part := range []string{"another node has this node's identity", fmt.Sprint("first=127.0.0.1:", nodes[1].busPort), "this=127.0.0.1:", "copy of its directory"} {
		if !strings.Contains(said, part) {
			t.Errorf("%q is not in:\n%s", part, said)
		}
	}
	if strings.Contains(said, "msg=serving") {
		t.Errorf("the copy has served:\n%s", said)
	}
	awaitPlaces(t, nodes)
	servertest.Dial(t, nodes[1].address()).Expect("PONG", "PING")

	// Once the first one is gone, the copy is the node.
	nodes[1].kill()
	nodes[1] = start(t, copied, "--cluster-node-timeout", "600")
	awaitPlaces(t, nodes)
}
