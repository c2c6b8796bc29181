package realnodetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// Two pairs without slots merge into one cluster when the node with --cluster-init starts.
func TestTwoPairsBecomeOneCluster(t *testing.T) {
	t.Parallel()
	ports := servertest.FreePorts(t, 5)
	peers := [][]int{{}, {2, 0}, {1, 0}, {4, 0}, {3, 0}}
	var nodes []*nodetest.Process
	begin := func(i int, args ...string) {
		nodes = append(nodes, nodetest.Start(t, t.TempDir(),
			append(args, "--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600")...))
	}
	known := func(p *nodetest.Process, count int, more ...string) bool {
		info := servertest.Dial(t, p.Address()).Call("CLUSTER", "INFO")
		return strings.Contains(info, fmt.Sprintf("cluster_known_nodes:%d\r", count)) &&
			!slices.ContainsFunc(more, func(line string) bool { return !strings.Contains(info, line) })
	}
	for i := 1; i < 5; i++ {
		begin(i, "--seed-peers", fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d", ports[peers[i][0]], ports[peers[i][1]]))
	}
	servertest.Await(t, "there are two pairs", func() bool {
		return !slices.ContainsFunc(nodes, func(p *nodetest.Process) bool { return !known(p, 2) })
	})
	begin(0, "--cluster-init")
	servertest.Await(t, "all nodes serve in one cluster", func() bool {
		return !slices.ContainsFunc(nodes, func(p *nodetest.Process) bool {
			return !known(p, 5, "cluster_state:ok\r", "cluster_slots_assigned:16384\r")
		})
	})
}

// The founder loses its disk and comes back with the same flags, as a pod does.
func TestFounderWithoutItsDiskIsFenced(t *testing.T) {
	t.Parallel()
	ports := servertest.FreePorts(t, 3)
	founder := []string{"--port", fmt.Sprint(ports[0]), "--cluster-init"}
	nodes := []*nodetest.Process{nodetest.Start(t, t.TempDir(), founder...)}
	for _, port := range ports[1:] {
		nodes = append(nodes, nodetest.Start(t, t.TempDir(), "--port", fmt.Sprint(port), "--seed-peers", nodes[0].Address()))
	}
	for _, p := range nodes {
		p.AwaitLog("msg=serving")
		c := servertest.Dial(t, p.Address())
		servertest.Await(t, "three nodes vote", func() bool { return c.InfoField("cluster", "cluster_voters") == "3" })
	}
	p, dir := nodes[0], t.TempDir()
	for range 2 {
		p.Kill()
		p = nodetest.Start(t, dir, founder...)
		c := servertest.Dial(t, p.Address())
		if got := c.Call("SET", "foo", "bar"); !strings.HasPrefix(got, "CLUSTERDOWN") {
			t.Fatalf("SET: %q", got)
		}
		p.AwaitLog("another cluster has a member at its address")
		if got := c.Call("GET", "foo"); !strings.Contains(got, "CLUSTER MEET") || strings.Contains(p.Log.String(), "msg=serving") {
			t.Fatalf("GET: %q after\n%s", got, p.Log)
		}
	}
	p.Kill()
	p = nodetest.Start(t, dir, append(founder, "--seed-peers", nodes[1].Address())...)
	p.AwaitLog("msg=serving")
	if info := servertest.Dial(t, p.Address()).Call("CLUSTER", "INFO"); !strings.Contains(info, "cluster_known_nodes:4\r") {
		t.Errorf("the node has not joined:\n%s", info)
	}
}

// All nodes have cluster-init and the same seed peers, on every start.
func TestOneCommandLineForEveryStart(t *testing.T) {
	t.Parallel()
	ports := servertest.FreePorts(t, 3)
	seeds := fmt.Sprintf("127.0.0.1:%d,localhost:%d,127.0.0.1:%d", ports[0], ports[1], ports[2])
	nodes := make([]*nodetest.Process, 3)
	begin := func(i int, dir string) {
		nodes[i] = nodetest.Start(t, dir, "--port", fmt.Sprint(ports[i]), "--cluster-init", "--seed-peers", seeds,
			"--cluster-node-timeout", "600")
	}
	expectOneCluster := func(size int) {
		t.Helper()
		for _, p := range nodes {
			p.AwaitLog("msg=serving")
			c := servertest.Dial(t, p.Address())
			servertest.Await(t, "the nodes are one cluster", func() bool {
				info := c.Call("CLUSTER", "INFO")
				return strings.Contains(info, fmt.Sprintf("cluster_known_nodes:%d\r", size)) && strings.Contains(info, "cluster_size:1\r")
			})
			servertest.Await(t, "three nodes vote", func() bool { return c.InfoField("cluster", "cluster_voters") == "3" })
		}
	}
	begin(0, t.TempDir())
	begin(1, t.TempDir())
	nodes[0].AwaitLog("cannot begin a cluster yet")
	if strings.Contains(nodes[0].Log.String(), "msg=serving") {
		t.Fatalf("a node serves before all seed peers are up:\n%s", nodes[0].Log)
	}
	begin(2, t.TempDir())
	expectOneCluster(3)
	nodes[1].Kill()
	begin(1, nodes[1].Dir)
	expectOneCluster(3)
	nodes[0].Kill()
	begin(0, t.TempDir())
	expectOneCluster(4) // the lost member stays until it is forgotten
}

// The cluster forms whether the node with --cluster-init starts first, second or last.
func TestStartsInAnyOrder(t *testing.T) {
	t.Parallel()
	orders := [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {2, 0, 1}, {1, 2, 0}, {2, 1, 0}}
	free := servertest.FreePorts(t, 3*len(orders))
	for number, order := range orders {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			t.Parallel()
			ports := free[3*number:][:3]
			seeds := fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d", ports[0], ports[1], ports[2])
			nodes := make([]*nodetest.Process, 3)
			for _, i := range order {
				args := []string{"--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600"}
				if i == 0 {
					args = append(args, "--cluster-init")
				} else {
					args = append(args, "--seed-peers", seeds)
				}
				if i == 0 && order[2] == 0 { // let the other two form a cluster first
					c := servertest.Dial(t, nodes[2].Address())
					servertest.Await(t, "the others have met", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_known_nodes:2\r") })
				}
				nodes[i] = nodetest.Start(t, t.TempDir(), args...)
			}
			awaitAddresses(t, nodes)
		})
	}
}
