//go:build unix

package realnodetest

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// longLease outlasts the stalls of a busy machine. When a lease expires, the primary refuses commands,
// closes connections or shrinks the in-sync set.
var longLease = []string{"--lease", "4000", "--grace", "6000"}

func TestReplicaOf(t *testing.T) {
	t.Parallel()
	port, dir := strconv.Itoa(servertest.FreePorts(t, 1)[0]), t.TempDir()
	start := func(dir string, args ...string) *nodetest.Process {
		return nodetest.Start(t, dir, append(args, longLease...)...)
	}
	// Without a log, the primary loses its keys at each start.
	startPrimary := func() *nodetest.Process {
		return start(dir, "redis-server", "--port", port, "--appendonly", "no")
	}
	var replicas []*nodetest.Process
	for range 2 { // they start first, and have an old dump
		dir := t.TempDir()
		writeFile(t, filepath.Join(dir, "dump.rdb"), []byte(dumpOfRedis))
		replicas = append(replicas, start(dir, "--standalone", "--replicaof", "localhost", port))
	}
	awaitPrimary := func(p *nodetest.Process) {
		t.Helper()
		servertest.Await(t, "the node is the primary of two replicas in sync", func() bool {
			c := servertest.Dial(t, p.Address())
			defer c.Close()
			c.Command("INFO", "cluster", "replication")
			info, _ := c.Reply() // a change of role closes the connection
			has := func(field string) bool { return strings.Contains(string(info.Str), field+"\r\n") }
			return has("cluster_voters:3") && has("role:master") && has("ember_in_sync_replicas:2")
		})
	}
	primary := startPrimary()
	awaitPrimary(primary)
	callAll(t, servertest.Dial(t, primary.Address()), "REPLICAOF NO ONE", "SET n 1")
	expectFiles(t, replicas[0].Dir, "dump.rdb.redis-*", 1)

	primary.Stop(syscall.SIGTERM)
	replicas[0].AwaitLog("a node has been stopped")
	for _, p := range replicas {
		if role := p.ReplicationField("role"); role != "slave" {
			t.Fatalf("a replica has become the %s", role)
		}
	}
	handBacks := func() int {
		return strings.Count(fmt.Sprint(replicas[0].Log, replicas[1].Log), "it was started with replicaof")
	}
	earlier := handBacks() // a slow primary may have handed over before
	primary = startPrimary()
	servertest.Await(t, "a replica hands back", func() bool { return handBacks() > earlier })
	awaitPrimary(primary)
	servertest.Dial(t, primary.Address()).Expect("n", "KEYS", "*")

	primary.Kill()
	c := servertest.Dial(t, replicas[0].Address())
	servertest.Await(t, "the replica is promoted", func() bool { return c.Call("REPLICAOF", "NO", "ONE") == "OK" })
	startPrimary()
	awaitPrimary(replicas[0])
	c.Expect("2", "INCR", "n")
}

// The node could not join, and would serve its old keys and accept writes.
func TestReplicaOfRefusesTheDirectoryOfAPrimary(t *testing.T) {
	t.Parallel()
	p, c := startStandalone(t)
	c.Expect("OK", "SET", "k", "v")
	p.Stop(syscall.SIGTERM)
	port := strconv.Itoa(servertest.FreePorts(t, 1)[0])
	out := nodetest.StartFails(t, p.Dir, "--standalone", "--replicaof", "127.0.0.1", port)
	if !strings.Contains(out, "start without replicaof") {
		t.Error(out)
	}
	_, c = startAndDial(t, p.Dir, "--standalone")
	c.Expect("v", "GET", "k")
}

func TestSentinelProcessIsRefused(t *testing.T) {
	t.Parallel()
	file := servertest.WriteConfig(t, "sentinel monitor mymaster 127.0.0.1 6379 2")
	for _, args := range [][]string{{file}, {"--sentinel"}} {
		if out := nodetest.StartFails(t, t.TempDir(), args...); !strings.Contains(out, "standalone.md#from-sentinel") {
			t.Errorf("%v: %s", args, out)
		}
	}
	if page := readFile(t, "../../../../docs/store/standalone.md"); !strings.Contains(string(page), "\n## From Sentinel\n") {
		t.Error("the manual lacks that section")
	}
}

func TestReadyLineOfRedis(t *testing.T) {
	t.Parallel()
	nodetest.Start(t, t.TempDir(), "redis-server").AwaitLog("* Ready to accept connections")
}
