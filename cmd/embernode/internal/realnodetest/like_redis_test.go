package realnodetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestUnderRedisNameANodeIsStandalone(t *testing.T) {
	t.Parallel()
	// The second is what an image runs for a Compose file whose command names the server.
	for _, words := range [][]string{{"/usr/bin/valkey-server"}, {"embernode", "redis-server"}} {
		command := exec.Command(os.Args[0])
		command.Args = append(words, "--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir())
		command.Env = append(os.Environ(), nodetest.AsCommand+"=1")
		p := nodetest.Launch(t, command)
		p.AwaitLog("msg=serving")
		port := regexp.MustCompile(`client_port=(\d+)`).FindStringSubmatch(p.Log.String())[1]
		servertest.Dial(t, "127.0.0.1:"+port).Expect("OK", "MSET", "a", "1", "b", "2")
	}
}

func TestLoneNodeSaysWhatToDoAndCanStartOver(t *testing.T) {
	t.Parallel()
	source, c := startAndDial(t, t.TempDir(), "--standalone")
	c.Expect("OK", "MSET", "a", "1", "b", "2")
	c.Expect("OK", "SAVE")
	dir := t.TempDir()
	dump, moved := filepath.Join(dir, "dump.rdb"), filepath.Join(source.Dir, "dump.rdb")
	rename := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	rename(moved, dump)

	p := nodetest.Start(t, dir)
	p.AwaitLog("restart this node with --standalone")
	c = servertest.Dial(t, p.Address())
	if reply := c.Call("GET", "a"); !strings.HasPrefix(reply, "CLUSTERDOWN Hash slot not served: restart this node with --standalone") {
		t.Errorf("GET: %s", reply)
	}
	c.Expect("OK", "SAVE") // as a node with Redis's save points does when it stops
	p.Stop(syscall.SIGTERM)

	rename(dump, moved) // the data log now has the only copy
	expectError(t, nodetest.StartFails(t, dir, "--standalone"), "created in cluster mode")
	rename(moved, dump)
	for range 2 {
		p, c = startAndDial(t, dir, "--standalone")
		c.Expect("1 2", "MGET", "a", "b")
		p.Stop(syscall.SIGTERM)
	}
}

func TestUsedDirectoryStaysInClusterMode(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "--cluster-init")
	c.Expect("OK", "SET", "a", "1")
	c.Expect("OK", "SAVE")
	p.Stop(syscall.SIGTERM)
	p, c = startAndDial(t, p.Dir, "--cluster-enabled", "no")
	c.Expect("1", "GET", "a")
	c.Expect("OK", "CLUSTER", "DELSLOTSRANGE", "0", "16383")
	p.Stop(syscall.SIGTERM)
	expectError(t, nodetest.StartFails(t, p.Dir, "--standalone"), "created in cluster mode")
}

// startOnUnixSocket starts redis-server with port 0, and connects to its Unix socket.
func startOnUnixSocket(t *testing.T, dir string) (*nodetest.Process, *servertest.Client) {
	t.Helper()
	socket := filepath.Join(dir, "s")
	command := exec.Command(os.Args[0])
	command.Args = []string{"redis-server", "--port", "0", "--unixsocket", socket, "--bind", "127.0.0.1", "--dir", dir}
	command.Env = append(os.Environ(), nodetest.AsCommand+"=1")
	p := nodetest.Launch(t, command)
	p.AwaitLog("msg=serving")
	return p, servertest.DialNetwork(t, "unix", socket)
}

func TestPortZeroOpensNoPort(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "--standalone")
	c.Expect("OK", "SET", "a", "1")
	p.Stop(syscall.SIGTERM)

	port, busPort := portOf(p), strconv.Itoa(p.BusPort)
	p, c = startOnUnixSocket(t, p.Dir)
	c.Expect("2", "INCR", "a")
	if !strings.Contains(p.Log.String(), "client_port=0 tls_port=0 cluster_port=0") || !strings.Contains(c.Call("INFO"), "tcp_port:0") {
		t.Errorf("the node has a port:\n%s", p.Log)
	}
	if reply := c.Call("CLUSTER", "MEET", "127.0.0.1", port, busPort); !strings.Contains(reply, "no cluster bus") {
		t.Errorf("CLUSTER MEET: %s", reply)
	}
}

// After the crash, only the raft records show that the node has slots and another member.
func TestPortZeroKeepsAMembersBus(t *testing.T) {
	t.Parallel()
	first := nodetest.StartWithAllSlots(t)
	second := servertest.Dial(t, nodetest.Start(t, t.TempDir()).Address())
	second.Expect("OK", "CLUSTER", "MEET", "127.0.0.1", portOf(first), strconv.Itoa(first.BusPort))
	first.Kill()

	_, c := startOnUnixSocket(t, first.Dir)
	c.Expect("port 0", "CONFIG", "GET", "port")
	c.Expect("OK", "SET", "a", "1")
	if c.Call("CONFIG", "GET", "cluster-port") == "cluster-port 0" {
		t.Error("the member has no bus")
	}
}

func TestOnlyALoneNodeGetsMoreDatabases(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "--standalone")
	c.Expect("OK", "SET", "a", "1")
	p.Kill()
	p, c = startAndDial(t, p.Dir, "--standalone", "--databases", "32")
	c.Expect("1", "MOVE", "a", "31")
	second := nodetest.Start(t, t.TempDir(), "--standalone", "--databases", "32", "--seed-peers", p.Address()+"@"+strconv.Itoa(p.BusPort))
	second.AwaitLog("msg=serving")
	replica := servertest.Dial(t, second.Address())
	replica.Expect("OK", "SELECT", "31")
	servertest.Await(t, "the replica has the key", func() bool { return replica.Call("GET", "a") == "1" })
	p.Kill()
	for _, count := range []string{"16", "64"} {
		expectError(t, nodetest.StartFails(t, p.Dir, "--standalone", "--databases", count), "cannot change", "databases 32")
	}
}

func TestLFUCountersSurviveARestart(t *testing.T) {
	t.Parallel()
	// The keys fill several batches of the loader.
	const forAllKeys = "local same = 0 for i = 1, 3000 do local key = i .. ('k'):rep(400) %s end return same"
	for _, storage := range []string{"--appendonly yes", "--appendonly no --save 3600 1"} {
		args := strings.Fields("--standalone --maxmemory-policy allkeys-lfu --lfu-decay-time 0 " + storage)
		p, c := startAndDial(t, t.TempDir(), args...)
		callAll(t, c, "SELECT 2", "SET a 1")
		c.Expect("0", "EVAL", fmt.Sprintf(forAllKeys, "redis.call('RESTORE', key, 0, redis.call('DUMP', 'a'), 'FREQ', i % 256)"), "0")
		c.Expect("OK", "SWAPDB", "0", "2")
		p.Stop(syscall.SIGTERM)
		_, c = startAndDial(t, p.Dir, args...)
		c.Expect("3000", "EVAL", fmt.Sprintf(forAllKeys, "if redis.call('OBJECT', 'FREQ', key) == i % 256 then same = same + 1 end"), "0")
	}
}

func callAll(t *testing.T, c *servertest.Client, commands ...string) {
	t.Helper()
	for _, command := range commands {
		c.Command(strings.Fields(command)...)
		if reply, err := c.Reply(); err != nil || reply.IsError() {
			t.Fatalf("%s: %s %v", command, reply.Str, err)
		}
	}
}
