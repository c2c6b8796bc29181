package realnodetest

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// nodeTLS returns the flags for TLS between nodes, with the files that path locates.
func nodeTLS(path func(string) string, more ...string) []string {
	return append([]string{
		"--tls-cluster", "yes", "--tls-cert-file", path("server.crt"), "--tls-key-file", path("server.key"),
		"--tls-ca-cert-file", path("ca.crt"),
	}, more...)
}

// A running cluster changes to TLS node by node without a refused message, and then shuts out a
// node without TLS.
func TestTLSBetweenNodesIsIntroduced(t *testing.T) {
	t.Parallel()
	a := servertest.NewAuthority(t)
	nodes := nodetest.StartCluster(t, 3, "--cluster-secret", oldSecret)
	restart := func(i int, args ...string) {
		nodes[i].Stop(syscall.SIGTERM)
		args = append(args, "--port", fmt.Sprint(nodes[i].Port), "--cluster-node-timeout", "600", "--cluster-secret", oldSecret)
		nodes[i] = nodetest.Start(t, nodes[i].Dir, args...)
	}
	var clients []*servertest.Client
	for i := range nodes {
		restart(i, nodeTLS(a.Path, "--tls-cluster-mode", "accept")...)
		clients = append(clients, servertest.Dial(t, nodes[i].Address()))
		awaitFreshPongs(clients)
	}
	for _, mode := range []string{"prefer", "require"} {
		for _, c := range clients {
			c.Expect("OK", "CONFIG", "SET", "tls-cluster-mode", mode)
			awaitFreshPongs(clients)
		}
	}
	for i, c := range clients {
		if failures := busCount(t, c, "tls_failures"); failures > 0 {
			t.Errorf("node %d counts %d failures", i, failures)
		}
	}
	clients[0].Expect("ERR CONFIG SET failed (possibly related to argument 'tls-cluster') - "+
		"enabling or disabling TLS between nodes requires a restart", "CONFIG", "SET", "tls-cluster", "no")
	restart(2)
	servertest.Await(t, "the node without TLS is refused", func() bool {
		return busCount(t, clients[0], "tls_failures") > 0 && flags(clients[0], 2) == "master,fail"
	})
}

// A replica joins only once its reloaded certificate is of the right authority. It then gets the
// data over TLS, and takes over with it.
func TestTLSBetweenNodesVerifiesAndReloads(t *testing.T) {
	t.Parallel()
	right, wrong := servertest.NewAuthority(t), servertest.NewAuthority(t)
	primary := nodetest.StartWithAllSlots(t, nodeTLS(right.Path, "--tls-auth-clients", "no")...)
	p := servertest.Dial(t, primary.Address())
	value := strings.Repeat("v", 4<<20)
	p.Expect("OK", "SET", "key", value)

	replica := nodetest.Start(t, t.TempDir(), nodeTLS(wrong.Path, "--tls-ca-cert-file", right.Path("ca.crt"),
		"--tls-auto-reload-interval", "1", "--seed-peers", fmt.Sprintf("127.0.0.1:%d@%d", primary.Port, primary.BusPort))...)
	r := servertest.Dial(t, replica.Address())
	servertest.Await(t, "the certificate is refused", func() bool { return busCount(t, p, "tls_failures") > 0 })
	id := p.Call("CLUSTER", "MYID")
	if strings.Contains(r.Call("CLUSTER", "NODES"), id) {
		t.Fatal("the node has joined with a certificate of another authority")
	}

	for _, name := range []string{"server.crt", "server.key"} {
		if err := os.Rename(right.Path(strings.Replace(name, "server", "client", 1)), wrong.Path(name)); err != nil {
			t.Fatal(err)
		}
	}
	servertest.Await(t, "the node becomes a replica", func() bool { return r.Call("CLUSTER", "REPLICATE", id) == "OK" })
	servertest.Await(t, "the replica is in sync", func() bool { return p.InfoField("replication", "ember_in_sync_replicas") == "1" })
	servertest.Await(t, "the replica takes over", func() bool {
		r.Call("CLUSTER", "FAILOVER")
		return r.Call("GET", "key") == value
	})
}

func TestMigrateUsesTLS(t *testing.T) {
	t.Parallel()
	a, port := servertest.NewAuthority(t), servertest.FreePorts(t, 1)[0]
	nodetest.Start(t, t.TempDir(), a.Flags(port)...)
	target := a.Dial(port, true)
	target.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	nodetest.AwaitServed(t, target)
	source := servertest.Dial(t, nodetest.StartWithAllSlots(t, nodeTLS(a.Path)...).Address())
	source.Expect("OK", "SET", "key", "value")
	source.Expect("OK", "MIGRATE", "127.0.0.1", fmt.Sprint(port), "key", "0", "10000")
	target.Expect("value", "GET", "key")
}
