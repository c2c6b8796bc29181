package realnodetest

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestRaceSeedPeers(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a.example:7000":                 "a.example:7000",
		"10.0.0.1:7000, [::1]:7001":      "10.0.0.1:7000,[::1]:7001",
		"host:7000@8000 host:7000@17000": "host:7000@8000,host:7000",
	} {
		if got := parse(t, "--seed-peers", text).SeedPeers.String(); got != want {
			t.Errorf("%q is parsed as %q, want %q", text, got, want)
		}
	}
	for _, text := range []string{"host", "host:", ":7000", "host:0", "host:60000", "host:7000@0", "host:7000@x", "::1:7000"} {
		expectError(t, nodetest.StartFails(t, t.TempDir(), "--seed-peers", text), "seed-peers")
	}
	if got := parse(t, "--seed-peers", "127.0.0.1:7000").Announce(1, 2).Host; got != "127.0.0.1" {
		t.Errorf("the address announced to a seed peer on this host is %q", got)
	}
	if got := parse(t, servertest.WriteConfig(t, "cluster-init yes", `seed-peers ""`)).SeedPeers; len(got) > 0 {
		t.Errorf("peers %v", got)
	}
}

// --cluster-init assigns the slots only once, so it does not undo later changes.
func TestClusterInit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := nodetest.Start(t, dir, "--cluster-init", "--requirepass", "secret")
	c := servertest.Dial(t, p.Address())
	c.Expect("OK", "AUTH", "secret")
	servertest.Await(t, "all slots are served", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok") })
	c.Expect("OK", "SET", "key", "value")
	servertest.Await(t, "only this client is connected", func() bool { return strings.Count(c.Call("CLIENT", "LIST"), "\n") == 1 })
	c.Expect("OK", "CLUSTER", "DELSLOTS", "12182")
	p.Kill()
	p = nodetest.Start(t, dir, "--cluster-init")
	c = servertest.Dial(t, p.Address())
	for range 20 {
		c.Expect("CLUSTERDOWN Hash slot not served", "GET", "foo")
	}
	if code := p.Stop(syscall.SIGTERM); code != 0 {
		t.Errorf("exit status %d", code)
	}
}

// Nodes with a cluster secret join through seed peers given by address or by name. Restarting them
// with the same flags changes nothing.
func TestRaceClusterBySeedPeers(t *testing.T) {
	t.Parallel()
	ports := servertest.FreePorts(t, 3)
	if addresses, err := net.LookupHost("localhost"); err != nil || !slices.Contains(addresses, "127.0.0.1") {
		longtest.Skip(t, "localhost is not 127.0.0.1: %v, %v", addresses, err)
	}
	// The resolver rejects a name with an empty label without asking a name server.
	seeds := fmt.Sprintf("no..such.name:1,localhost:%d", ports[0])
	args := [][]string{{"--cluster-init"}, {"--seed-peers", fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d", ports[0], ports[1])}, {"--seed-peers", seeds}}
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	for range 2 {
		var nodes []*nodetest.Process
		for i := range ports {
			nodes = append(nodes, nodetest.Start(t, dirs[i],
				append(args[i], "--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600",
					"--cluster-secret", oldSecret)...))
		}
		for _, p := range nodes {
			c := servertest.Dial(t, p.Address())
			servertest.Await(t, "all nodes serve in one cluster", func() bool {
				info := c.Call("CLUSTER", "INFO")
				return strings.Contains(info, "cluster_known_nodes:3\r") && strings.Contains(info, "cluster_state:ok\r") &&
					strings.Contains(info, "cluster_slots_assigned:16384\r")
			})
			nodetest.AwaitPeers(c)
		}
		for _, p := range nodes {
			p.Kill()
		}
	}
}

// A node reports that it serves only when the first SET succeeds.
func TestServingIsReportedWithTheSlots(t *testing.T) {
	t.Parallel()
	p := nodetest.Start(t, t.TempDir(), "--port", fmt.Sprint(servertest.FreePorts(t, 1)[0]), "--cluster-init")
	c := servertest.Dial(t, p.Address())
	p.AwaitLog("msg=serving")
	if info := c.Call("CLUSTER", "INFO"); !strings.Contains(info, "cluster_state:ok") {
		t.Errorf("after the report:\n%s", info)
	}
	c.Expect("OK", "SET", "foo", "bar")
}
