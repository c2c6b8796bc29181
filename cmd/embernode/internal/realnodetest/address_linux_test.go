package realnodetest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// inNamespace is set when the test runs in its own network namespace.
const inNamespace = "EMBERNODE_IN_NAMESPACE"

// Nodes run on non-loopback IPv4 and IPv6 addresses, and one loses its address for a while. The
// test creates a network namespace inside a user namespace, which needs no privileges.
func TestRealAddresses(t *testing.T) {
	longtest.External(t, "ip")
	t.Parallel()
	if os.Getenv(inNamespace) != "" {
		clusterInNamespace(t)
		return
	}
	inside := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^TestRealAddresses$", "-test.v")
	inside.Env = append(os.Environ(), inNamespace+"=1")
	inside.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}},
	}
	output, err := inside.CombinedOutput()
	if _, ran := err.(*exec.ExitError); err != nil && !ran {
		longtest.Skip(t, "this host allows no network namespace: %v", err)
	}
	t.Logf("%s", output)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(output), "--- SKIP") {
		longtest.Skip(t, "the test was skipped in the namespace")
	}
}

// network runs ip(8). It reports false if the host lacks it or the kernel refuses.
func network(t *testing.T, args string) bool {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), "ip", strings.Fields(args)...).CombinedOutput()
	if err != nil {
		t.Logf("ip %s: %v: %s", args, err, output)
	}
	return err == nil
}

func clusterInNamespace(t *testing.T) {
	ready := network(t, "link set lo up")
	const count = 3
	for i := range count {
		ready = ready && network(t, fmt.Sprintf("addr add 10.9.0.%d/24 dev lo", i+1)) &&
			network(t, fmt.Sprintf("addr add fd09::%d/64 dev lo nodad", i+1))
	}
	if !ready {
		longtest.Skip(t, "the namespace has no network")
	}
	const port = 7000
	nodes := make([]topology.Node, count)
	for i := range nodes {
		nodes[i] = topology.Node{Host: fmt.Sprintf("fd09::%d", i+1), ClientPort: port, BusPort: port + config.BusPortOffset}
	}
	var processes []*nodetest.Process
	for i, dir := range nodetest.CreateClusterAt(t, nodes) {
		processes = append(processes, nodetest.Start(t, dir, "--bind", nodes[i].Host, fmt.Sprintf("10.9.0.%d", i+1), "-fd09::99",
			"--port", fmt.Sprint(port), "--cluster-node-timeout", "600", "--cluster-secret", oldSecret, "--protected-mode", "no"))
	}
	for i, p := range processes {
		for _, host := range []string{nodes[i].Host, fmt.Sprintf("10.9.0.%d", i+1)} {
			c := servertest.Dial(t, net.JoinHostPort(host, fmt.Sprint(port)))
			nodetest.AwaitPeers(c)
			nodetest.AwaitServed(t, c)
			if i == 0 {
				c.Expect(fmt.Sprintf("MOVED 12182 fd09::3:%d", port), "GET", "foo")
			}
		}
		if log := p.Log.String(); strings.Contains(log, "IS UNPROTECTED") || strings.Contains(log, "another address") {
			t.Errorf("node %d warns:\n%s", i, log)
		}
	}
	// IPv4, because the test removes an IPv6 address
	c := servertest.Dial(t, fmt.Sprintf("10.9.0.1:%d", port))
	network(t, "addr del fd09::3/64 dev lo")
	servertest.Await(t, "the node without an address is marked as failed", func() bool { return flags(c, 2) == "master,fail" })
	network(t, "addr add fd09::3/64 dev lo nodad")
	servertest.Await(t, "the node recovers with its address", func() bool { return flags(c, 2) == "master" })
	if got := busCount(t, c, "refused_forged") + busCount(t, c, "refused_unknown_secret"); got != 0 {
		t.Errorf("%d messages were refused", got)
	}
}
