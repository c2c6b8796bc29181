package main

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestSeedPeers(t *testing.T) {
	for text, want := range map[string]string{
		"a.example:7000":                 "a.example:7000",
		"10.0.0.1:7000, [::1]:7001":      "10.0.0.1:7000,[::1]:7001",
		"host:7000@8000 host:7000@17000": "host:7000@8000,host:7000",
	} {
		if got := parse(t, "--seed-peers", text).SeedPeers.String(); got != want {
			t.Errorf("%q is read as %q, want %q", text, got, want)
		}
	}
	for _, text := range []string{"host", "host:", ":7000", "host:0", "host:60000", "host:7000@0", "host:7000@x", "::1:7000"} {
		oneLine(t, fail(t, t.TempDir(), "--seed-peers", text), "seed-peers")
	}
	if got := parse(t, "--seed-peers", "127.0.0.1:7000").Announce(1, 2).Host; got != "127.0.0.1" {
		t.Errorf("the address announced to a seed peer on this host is %q", got)
	}
	if got := parse(t, servertest.WriteConfig(t, "cluster-init yes", `seed-peers ""`)).SeedPeers; len(got) > 0 {
		t.Errorf("peers %v", got)
	}
}

// TestClusterInit begins a cluster by a flag alone, once: what is done later stays.
func TestClusterInit(t *testing.T) {
	dir := t.TempDir()
	p := start(t, dir, "--cluster-init", "--requirepass", "secret")
	c := servertest.Dial(t, p.address())
	c.Expect("OK", "AUTH", "secret")
	servertest.Await(t, "all slots are served", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok") })
	c.Expect("OK", "SET", "key", "value")
	servertest.Await(t, "nobody else is left", func() bool { return strings.Count(c.Call("CLIENT", "LIST"), "\n") == 1 })
	c.Expect("OK", "CLUSTER", "DELSLOTS", "12182")
	p.kill()
	p = start(t, dir, "--cluster-init")
	c = servertest.Dial(t, p.address())
	for range 20 {
		c.Expect("CLUSTERDOWN Hash slot not served", "GET", "foo")
	}
	if code := p.stop(syscall.SIGTERM); code != 0 {
		t.Errorf("exit status %d", code)
	}
}

// TestClusterBySeedPeers has a cluster begin with one flag and others come with another one, by address and by name, sealed. The same
// start of each again changes nothing.
func TestClusterBySeedPeers(t *testing.T) {
	ports := servertest.FreePorts(t, 3)
	seeds := fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d", ports[0], ports[1])
	if addresses, err := net.LookupHost("localhost"); err == nil && slices.Contains(addresses, "127.0.0.1") {
		seeds = fmt.Sprintf("no.such.name.invalid:1,localhost:%d", ports[0])
	}
	args := [][]string{{"--cluster-init"}, {"--seed-peers", fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d", ports[0], ports[1])}, {"--seed-peers", seeds}}
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	for range 2 {
		var nodes []*process
		for i := range ports {
			nodes = append(nodes, start(t, dirs[i], append(args[i], "--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600",
				"--cluster-secret", oldSecret)...))
		}
		for _, p := range nodes {
			c := servertest.Dial(t, p.address())
			servertest.Await(t, "all nodes are of one cluster, and serve", func() bool {
				info := c.Call("CLUSTER", "INFO")
				return strings.Contains(info, "cluster_known_nodes:3\r") && strings.Contains(info, "cluster_state:ok\r") &&
					strings.Contains(info, "cluster_slots_assigned:16384\r")
			})
			awaitEveryone(c)
		}
		for _, p := range nodes {
			p.kill()
		}
	}
}

// TestTwoPairsBecomeOneCluster has nodes find each other in pairs, each a cluster without slots, before the one starts that brings the slots.
func TestTwoPairsBecomeOneCluster(t *testing.T) {
	t.Parallel()
	ports := servertest.FreePorts(t, 5)
	peers := [][]int{{}, {2, 0}, {1, 0}, {4, 0}, {3, 0}}
	var nodes []*process
	begin := func(i int, args ...string) {
		nodes = append(nodes, start(t, t.TempDir(), append(args, "--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600")...))
	}
	known := func(p *process, count int, more ...string) bool {
		info := servertest.Dial(t, p.address()).Call("CLUSTER", "INFO")
		return strings.Contains(info, fmt.Sprintf("cluster_known_nodes:%d\r", count)) &&
			!slices.ContainsFunc(more, func(line string) bool { return !strings.Contains(info, line) })
	}
	for i := 1; i < 5; i++ {
		begin(i, "--seed-peers", fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d", ports[peers[i][0]], ports[peers[i][1]]))
	}
	servertest.Await(t, "there are two pairs", func() bool { return !slices.ContainsFunc(nodes, func(p *process) bool { return !known(p, 2) }) })
	begin(0, "--cluster-init")
	servertest.Await(t, "all nodes are of one cluster, and serve", func() bool {
		return !slices.ContainsFunc(nodes, func(p *process) bool { return !known(p, 5, "cluster_state:ok\r", "cluster_slots_assigned:16384\r") })
	})
}

// awaitLog waits until the process has logged a text.
func (p *process) awaitLog(text string) {
	p.t.Helper()
	servertest.Await(p.t, "the log has "+text, func() bool { return strings.Contains(p.log.String(), text) })
}

// The founder loses its disk and comes back with the same flags, as a pod does.
func TestFounderWithoutItsDiskIsFenced(t *testing.T) {
	t.Parallel()
	ports := servertest.FreePorts(t, 3)
	founder := []string{"--port", fmt.Sprint(ports[0]), "--cluster-init"}
	nodes := []*process{start(t, t.TempDir(), founder...)}
	for _, port := range ports[1:] {
		nodes = append(nodes, start(t, t.TempDir(), "--port", fmt.Sprint(port), "--seed-peers", nodes[0].address()))
	}
	for _, p := range nodes {
		p.awaitLog("msg=serving")
		c := servertest.Dial(t, p.address())
		servertest.Await(t, "three nodes vote", func() bool { return c.InfoField("cluster", "cluster_voters") == "3" })
	}
	p, dir := nodes[0], t.TempDir()
	for range 2 {
		p.kill()
		p = start(t, dir, founder...)
		c := servertest.Dial(t, p.address())
		if got := c.Call("SET", "foo", "bar"); !strings.HasPrefix(got, "CLUSTERDOWN") {
			t.Fatalf("SET: %q", got)
		}
		p.awaitLog("another cluster has a member at its address")
		if got := c.Call("GET", "foo"); !strings.Contains(got, "CLUSTER MEET") || strings.Contains(p.log.String(), "msg=serving") {
			t.Fatalf("GET: %q after\n%s", got, p.log)
		}
	}
	p.kill()
	p = start(t, dir, append(founder, "--seed-peers", nodes[1].address())...)
	p.awaitLog("msg=serving")
	if info := servertest.Dial(t, p.address()).Call("CLUSTER", "INFO"); !strings.Contains(info, "cluster_known_nodes:4\r") {
		t.Errorf("the node has not joined:\n%s", info)
	}
}

// All nodes have cluster-init and the same seed peers, on every start.
func TestOneCommandLineForEveryStart(t *testing.T) {
	t.Parallel()
	ports := servertest.FreePorts(t, 3)
	seeds := fmt.Sprintf("127.0.0.1:%d,localhost:%d,127.0.0.1:%d", ports[0], ports[1], ports[2])
	nodes := make([]*process, 3)
	begin := func(i int, dir string) {
		nodes[i] = start(t, dir, "--port", fmt.Sprint(ports[i]), "--cluster-init", "--seed-peers", seeds, "--cluster-node-timeout", "600")
	}
	expectOneCluster := func(size int) {
		t.Helper()
		for _, p := range nodes {
			p.awaitLog("msg=serving")
			c := servertest.Dial(t, p.address())
			servertest.Await(t, "the nodes are one cluster", func() bool {
				info := c.Call("CLUSTER", "INFO")
				return strings.Contains(info, fmt.Sprintf("cluster_known_nodes:%d\r", size)) && strings.Contains(info, "cluster_size:1\r")
			})
			servertest.Await(t, "three nodes vote", func() bool { return c.InfoField("cluster", "cluster_voters") == "3" })
		}
	}
	begin(0, t.TempDir())
	begin(1, t.TempDir())
	nodes[0].awaitLog("cannot begin a cluster yet")
	if strings.Contains(nodes[0].log.String(), "msg=serving") {
		t.Fatalf("a node serves before all seed peers are up:\n%s", nodes[0].log)
	}
	begin(2, t.TempDir())
	expectOneCluster(3)
	nodes[1].kill()
	begin(1, nodes[1].dir)
	expectOneCluster(3)
	nodes[0].kill()
	begin(0, t.TempDir())
	expectOneCluster(4) // the lost member stays until it is forgotten
}

// A node reports that it serves only when the first SET succeeds.
func TestServingIsReportedWithTheSlots(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir(), "--port", fmt.Sprint(servertest.FreePorts(t, 1)[0]), "--cluster-init")
	c := servertest.Dial(t, p.address())
	p.awaitLog("msg=serving")
	if info := c.Call("CLUSTER", "INFO"); !strings.Contains(info, "cluster_state:ok") {
		t.Errorf("after the report:\n%s", info)
	}
	c.Expect("OK", "SET", "foo", "bar")
}
