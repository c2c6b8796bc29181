//go:build unix

package realnodetest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// longLease outlasts the stalls of a busy machine. When a lease expires, the primary refuses commands,
// closes connections or shrinks the in-sync set.
var longLease = []string{"--lease", "4000", "--grace", "6000"}

func TestReplicaOf(t *testing.T) {
	longtest.Costly(t)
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

// startWithReplicas starts a primary that has k, and waits for its replicas and their votes.
func startWithReplicas(t *testing.T, count int, args ...string) (primary *nodetest.Process, replicas []*nodetest.Process) {
	port := strconv.Itoa(servertest.FreePorts(t, 1)[0])
	primary, c := startAndDial(t, t.TempDir(), "redis-server", "--port", port)
	c.Expect("OK", "SET", "k", "v")
	for range count {
		replicas = append(replicas, startReplicaOf(t, primary, args...))
	}
	servertest.Await(t, "the replicas are in sync", func() bool {
		hasVoters := strings.Contains(c.Call("INFO", "cluster"), fmt.Sprint("cluster_voters:", topology.VoterCount(count+1)))
		return hasVoters && primary.ReplicationField("ember_in_sync_replicas") == strconv.Itoa(count)
	})
	return primary, replicas
}

func awaitKey(t *testing.T, p *nodetest.Process) {
	t.Helper()
	servertest.Await(t, "the node serves k", func() bool {
		c := servertest.Dial(t, p.Address())
		defer c.Close()
		c.Command("GET", "k")
		value, _ := c.Reply() // a change of role closes the connection
		return string(value.Str) == "v"
	})
}

func startReplicaOf(t *testing.T, primary *nodetest.Process, args ...string) *nodetest.Process {
	return nodetest.Start(t, t.TempDir(), append([]string{"redis-server", "--replicaof", "127.0.0.1", portOf(primary)}, args...)...)
}

func TestReplicaOfNoOneDemotesNoRunningPrimary(t *testing.T) {
	t.Parallel()
	primary, replicas := startWithReplicas(t, 2)
	c := servertest.Dial(t, replicas[0].Address())
	c.Expect("OK", "CONFIG", "SET", "replicaof-demotes-primary", "yes") // it has no effect
	if reply := c.Call("REPLICAOF", "NO", "ONE"); !strings.Contains(reply, "send CLUSTER FAILOVER") {
		t.Errorf("REPLICAOF NO ONE: %s", reply)
	}
	servertest.Dial(t, primary.Address()).Expect("OK", "SET", "k", "later")
	primary.Stop(syscall.SIGKILL)
	c.Expect("OK", "REPLICAOF", "NO", "ONE")
}

func TestPrimaryStartsWithoutItsOnlyReplica(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	port := strconv.Itoa(servertest.FreePorts(t, 1)[0])
	primary, c := startAndDial(t, t.TempDir(), "redis-server", "--port", port, "--shutdown-keeps-sole-vote", "yes")
	c.Expect("OK", "SET", "k", "v")
	replica := startReplicaOf(t, primary)
	servertest.Await(t, "the replica is in sync", func() bool { return primary.ReplicationField("ember_in_sync_replicas") == "1" })
	primary.Stop(syscall.SIGTERM)
	replica.Stop(syscall.SIGTERM)
	awaitKey(t, nodetest.Start(t, primary.Dir, "redis-server", "--port", port))
}

// By default, a stopping primary passes the only vote to its replica.
func TestOnlyReplicaIsPromotedAfterACleanStop(t *testing.T) {
	t.Parallel()
	primary, replicas := startWithReplicas(t, 1)
	primary.Stop(syscall.SIGTERM)
	replica := replicas[0]
	c := servertest.Dial(t, replica.Address())
	servertest.Await(t, "the replica is promoted", func() bool { return c.Call("REPLICAOF", "NO", "ONE") == "OK" })
	awaitKey(t, replica)
}

func TestLogsNameTheCommandForReplicasWithoutVolumes(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	primary, replicas := startWithReplicas(t, 2)
	stopAll(t, replicas)
	primary.Stop(syscall.SIGTERM)
	args := []string{"redis-server", "--port", portOf(primary)}
	primary = nodetest.Start(t, primary.Dir, args...)
	replica := startReplicaOf(t, primary)
	primary.AwaitLog("embernode recover --yes " + primary.Dir)
	replica.AwaitLog("embernode recover --yes")
	primary.Stop(syscall.SIGTERM)
	subcommandOutput(t, "recover", "--yes", primary.Dir)
	nodetest.Start(t, primary.Dir, args...)
	awaitKey(t, replica)
}

func TestReplicaNamesTheClosedPort(t *testing.T) {
	t.Parallel()
	primary := newVolumes(t, 1)[0]
	replica := nodetest.Start(t, t.TempDir(), "redis-server", "--replicaof", "127.0.0.1", strconv.Itoa(primary.port))
	closed := fmt.Sprint("127.0.0.1:", primary.busPort)
	reply := servertest.Dial(t, replica.Address()).Call("GET", "k")
	if !strings.HasPrefix(reply, "LOADING ") || !strings.Contains(reply, closed) {
		t.Errorf("GET: %s", reply)
	}
	replica.AwaitLog("cluster_port=" + closed)
}

func TestReplicaNamesTheMissingRight(t *testing.T) {
	t.Parallel()
	port := strconv.Itoa(servertest.FreePorts(t, 1)[0])
	file := servertest.WriteConfig(t, "requirepass admin", "user copier on >secret +psync +replconf +ping")
	primary := nodetest.Start(t, t.TempDir(), file, "--standalone", "--port", port)
	replica := startReplicaOf(t, primary, "--masteruser", "copier", "--masterauth", "secret")
	primary.AwaitLog("+cluster|meet")
	replica.AwaitLog("+cluster|meet")
	callAll(t, servertest.Dial(t, primary.Address()), "AUTH admin", "ACL SETUSER copier +cluster|meet")
	replica.AwaitLog("msg=serving")
}

// Redis's replicas name the TLS port, and those that were set up for Ember the other one.
func TestReplicaOfEitherPortWithTLS(t *testing.T) {
	t.Parallel()
	a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	flags := append([]string{"redis-server", "--tls-replication", "yes"}, nodeTLS(a.Path)[2:]...)
	bothPorts := []string{"--port", strconv.Itoa(ports[0]), "--tls-port", strconv.Itoa(ports[1])}
	_, c := startAndDial(t, t.TempDir(), slices.Concat(flags, bothPorts)...)
	c.Expect("OK", "SET", "k", "v")
	for _, port := range ports {
		replica := nodetest.Start(t, t.TempDir(), append(slices.Clone(flags), "--replicaof", "127.0.0.1", strconv.Itoa(port))...)
		awaitKey(t, replica)
	}
}
