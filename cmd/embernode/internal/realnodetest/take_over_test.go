//go:build unix

package realnodetest

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// volume is the directory and the ports of a node of a Redis Cluster.
type volume struct {
	dir           string
	port, busPort int
}

func newVolumes(t *testing.T, count int) (volumes []volume) {
	for _, port := range servertest.FreePorts(t, count) {
		volumes = append(volumes, volume{t.TempDir(), port, port + config.BusPortOffset})
	}
	return volumes
}

func (v volume) address() string { return fmt.Sprint("127.0.0.1:", v.port) }

func (v volume) args(more ...string) []string {
	return append([]string{"redis-server", "--cluster-enabled", "yes", "--port", fmt.Sprint(v.port)}, more...)
}

func (v volume) start(t *testing.T, more ...string) *nodetest.Process {
	t.Helper()
	return nodetest.Start(t, v.dir, v.args(more...)...)
}

// writeNodesFile writes the nodes.conf of volumes[self]. Node i has the slots owned[i].
func writeNodesFile(t *testing.T, volumes []volume, self int, owned ...string) {
	var text strings.Builder
	for i, v := range volumes {
		flags := "master"
		if i == self {
			flags = "myself,master"
		}
		fmt.Fprintf(&text, "%s %s@%d %s - 0 0 1 connected %s\n", nodetest.NodeID(i), v.address(), v.busPort, flags, owned[i])
	}
	writeFile(t, filepath.Join(volumes[self].dir, "nodes.conf"), []byte(text.String()))
}

func awaitValue(t *testing.T, address, key, want string) {
	t.Helper()
	c := servertest.NewClusterClient(t, address)
	servertest.Await(t, key+" is "+want, func() bool {
		got, _ := c.Call("GET", key)
		return got == want
	})
}

func stopAll(t *testing.T, nodes []*nodetest.Process) {
	t.Helper()
	for _, p := range nodes {
		p.Signal(syscall.SIGTERM)
	}
	for _, p := range nodes {
		if status := p.Wait(); status != 0 {
			t.Fatalf("exit status %d:\n%s", status, p.Log)
		}
	}
}

// Two of three voters agree, which must not be enough. The dump's key k is in slot 7629.
func TestTakeOverWaitsForEveryPrimary(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	volumes, owned := newVolumes(t, 4), []string{"0-9999", "10000-11999", "12000-13999", "14000-16383"}
	for i := range volumes {
		writeNodesFile(t, volumes, i, owned...)
	}
	writeNodesFile(t, volumes, 2, "0-9998", "10000-11999", "9999 12000-13999", "14000-16383")
	dump := filepath.Join(volumes[0].dir, "dump.rdb")
	writeFile(t, dump, []byte(dumpOfRedis))
	redis, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", volumes[3].busPort))
	if err != nil {
		t.Fatal(err)
	}
	nodes := []*nodetest.Process{volumes[0].start(t), volumes[1].start(t), volumes[2].start(t)}
	nodes[0].AwaitLog("has a cluster file with other nodes, roles or slots")
	nodes[0].AwaitLog("it is still Redis")
	servertest.Dial(t, nodes[0].Address()).Expect("CLUSTERDOWN The cluster is down", "GET", "k")
	redis.Close()
	stopAll(t, nodes)
	if string(readFile(t, dump)) != dumpOfRedis {
		t.Fatal("a node that has never served has replaced the dump")
	}

	// Redis has run again, and has repaired the file.
	writeNodesFile(t, volumes, 2, owned...)
	writeFile(t, dump, []byte(strings.Replace(dumpOfRedis, "\x01v", "\x05newer", 1)))
	nodes = nil
	for _, v := range volumes {
		nodes = append(nodes, v.start(t))
	}
	awaitValue(t, nodes[2].Address(), "k", "newer")
}

// The other nodes would serve, and fence their files, without the keys of this shard.
func TestTakeOverWaitsForUnreadableKeys(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	volumes := newVolumes(t, 2)
	for i := range volumes {
		writeNodesFile(t, volumes, i, "0-9999", "10000-16383")
	}
	first := volumes[0].start(t)
	writeFile(t, filepath.Join(volumes[1].dir, "dump.rdb"), []byte(dumpOfRedis[:30]))
	nodetest.StartFails(t, volumes[1].dir, volumes[1].args()...)
	first.AwaitLog("does not run")
	expectFiles(t, volumes[0].dir, "from-redis", 0)
}

// The first node was down while its replica took over, and no other primary can tell it so.
func TestSolePrimaryWaitsForItsReplica(t *testing.T) {
	t.Parallel()
	volumes := newVolumes(t, 2)
	const primary, replica = "master - 0-16383", "slave 0"
	writeRoles(t, volumes, 0, primary, replica)
	writeRoles(t, volumes, 1, "slave,fail 1", primary)
	writeFile(t, filepath.Join(volumes[0].dir, "dump.rdb"), []byte(dumpOfRedis))
	first, second := volumes[0].start(t, "--bind", "127.0.0.1"), volumes[1].start(t)
	awaitValue(t, second.Address(), "k", "(nil)")
	first.AwaitLog("has a cluster file with other nodes, roles or slots")
	servertest.Dial(t, first.Address()).Expect("CLUSTERDOWN The cluster is down", "GET", "k")

	second.Kill()
	volumes[1].dir = t.TempDir()
	writeRoles(t, volumes, 1, primary, replica)
	awaitValue(t, volumes[1].start(t).Address(), "k", "v")
}

// Redis saves at a stop with these flags, unless they also turn off its save points.
func TestTakeOverKeepsTheDefaultSavePoints(t *testing.T) {
	t.Parallel()
	for want, flags := range map[string][]string{"newer": {"--appendonly", "no"}, "v": {"--appendonly", "no", "--save", ""}} {
		volumes := newVolumes(t, 1)
		writeNodesFile(t, volumes, 0, "0-16383")
		writeFile(t, filepath.Join(volumes[0].dir, "dump.rdb"), []byte(dumpOfRedis))
		node := volumes[0].start(t, flags...)
		awaitValue(t, node.Address(), "k", "v")
		servertest.Dial(t, node.Address()).Expect("OK", "SET", "k", "newer")
		stopAll(t, []*nodetest.Process{node})
		awaitValue(t, volumes[0].start(t, flags...).Address(), "k", want)
	}
}

// Each node keeps its own ID and its own dump, whichever has the directory itself.
func TestTakeOverInASharedDirectory(t *testing.T) {
	t.Parallel()
	volumes, dir := newVolumes(t, 2), t.TempDir()
	for i, v := range volumes {
		writeNodesFile(t, volumes, i, "10000-16383", "0-9999")
		writeFile(t, filepath.Join(dir, fmt.Sprint(i, ".conf")), readFile(t, filepath.Join(v.dir, "nodes.conf")))
	}
	args := func(i int) []string {
		return volumes[i].args("--appendonly", "no", "--save", "",
			"--cluster-config-file", fmt.Sprint(i, ".conf"), "--dbfilename", fmt.Sprint(i, ".rdb"))
	}
	nodetest.Start(t, dir, args(0)...).Kill()
	dump, link := filepath.Join(dir, "1.rdb"), filepath.Join(dir, "1.conf.ember", "1.rdb")
	writeFile(t, dump, []byte(dumpOfRedis))
	nodetest.Start(t, dir, args(1)...).Kill()

	// Redis has run again.
	if err := cmp.Or(os.Remove(dump), os.Chtimes(link, time.Time{}, time.Unix(1, 0))); err != nil {
		t.Fatal(err)
	}
	writeFile(t, dump, []byte(strings.Replace(dumpOfRedis, "\x01v", "\x05newer", 1)))
	if out := nodetest.StartFails(t, dir, args(1)...); !strings.Contains(out, "move the outdated one away") {
		t.Fatal(out)
	}
	os.Remove(link)
	second := nodetest.Start(t, dir, args(1)...)
	nodetest.Start(t, dir, args(0)...)
	awaitValue(t, second.Address(), "k", "newer")
}

func TestWaitingNodeFollowsItsFileToAnotherID(t *testing.T) {
	t.Parallel()
	volumes := newVolumes(t, 2)
	volumes[1].dir = volumes[0].dir
	for i, v := range volumes {
		writeNodesFile(t, volumes, i, "0-9999", "10000-16383")
		p := v.start(t)
		if id := idOf(t, p); id != nodetest.NodeID(i).String() {
			t.Errorf("node %d has the ID %s", i, id)
		}
		p.Kill()
	}
}

func TestTakeOverRefuses(t *testing.T) {
	t.Parallel()
	volumes := newVolumes(t, 1)
	v := volumes[0]
	refuses := func(want string) {
		t.Helper()
		if out := nodetest.StartFails(t, v.dir, v.args()...); !strings.Contains(out, want) {
			t.Fatalf("want %q:\n%s", want, out)
		}
	}
	remove := func(patterns ...string) {
		for _, pattern := range patterns {
			paths, _ := filepath.Glob(filepath.Join(v.dir, pattern))
			for _, path := range paths {
				os.Remove(path)
			}
		}
	}
	writeFile(t, filepath.Join(v.dir, "dump.rdb"), []byte(dumpOfRedis))
	writeNodesFile(t, volumes, 0, "0-16383 [5->-"+nodetest.NodeID(1).String()+"]")
	refuses("--cluster fix")

	writeNodesFile(t, volumes, 0, "0-16383")
	p := v.start(t)
	awaitValue(t, p.Address(), "k", "v")
	servertest.Dial(t, p.Address()).Expect("OK", "CLUSTER", "DELSLOTS", "0")
	p.Stop(syscall.SIGTERM)
	p.AwaitLog("Redis would lose keys")

	writeNodesFile(t, volumes, 0, "0-9999")
	refuses("has changed since this node took over")
	remove("data-0*", "data.end", "ember-0*", "ember.end")
	refuses("its logs are gone")
	remove("ember.dumps")
	awaitValue(t, v.start(t, "--cluster-require-full-coverage", "no").Address(), "k", "v")
}

func TestNodeUnderItsOwnNameAdvisesTheTakeOver(t *testing.T) {
	t.Parallel()
	volumes := newVolumes(t, 2)
	writeNodesFile(t, volumes, 0, "0-9999", "10000-16383")
	c := servertest.Dial(t, nodetest.Start(t, volumes[0].dir).Address())
	if reply := c.Call("GET", "k"); !strings.Contains(reply, "under the name redis-server") || strings.Contains(reply, "ADDSLOTS") {
		t.Error(reply)
	}
}

// A real cluster that has seen a failover and a resharding changes to Ember, and back.
func TestPeersClusterIsTakenOver(t *testing.T) {
	forEachPeer(t, func(t *testing.T, p peer) {
		longtest.External(t, "redis-cli")
		volumes, flags := newVolumes(t, 4), []string{"--appendonly", "yes", "--repl-diskless-sync-delay", "0"}
		startRedis := func() (servers []*nodetest.Process) {
			for _, v := range volumes {
				args := slices.Concat(v.args(flags...)[1:], []string{"--bind", "127.0.0.1", "--dir", v.dir, "--logfile", "/dev/stderr"})
				server := nodetest.Launch(t, exec.Command(p.program, args...))
				server.AwaitLog("Ready to accept connections")
				servers = append(servers, server)
			}
			return servers
		}
		const keys = 200
		setAll := func(value string) {
			c := servertest.NewClusterClient(t, volumes[1].address())
			for i := range keys {
				servertest.Await(t, "the write succeeds", func() bool {
					_, err := c.Call("SET", fmt.Sprint(i), value)
					return err == nil
				})
			}
		}
		expectAll := func(value string) {
			for i := range keys {
				awaitValue(t, volumes[1].address(), fmt.Sprint(i), value)
			}
		}
		servers := startRedis()
		setUpRedisCluster(t, volumes, func() { setAll("before the failover") })
		setAll("Redis")
		stopAll(t, servers)
		file := readFile(t, filepath.Join(volumes[0].dir, "nodes.conf"))

		var nodes []*nodetest.Process
		for _, v := range volumes {
			nodes = append(nodes, v.start(t, flags...))
		}
		expectAll("Redis")
		setAll("Ember")
		servertest.Await(t, "the former primary is an in-sync replica with all writes", func() bool {
			hasAll := nodes[0].ReplicationField("slave_repl_offset") == nodes[3].ReplicationField("master_repl_offset")
			return hasAll && nodes[3].ReplicationField("ember_in_sync_replicas") == "1"
		})
		stopAll(t, nodes)
		if !slices.Equal(file, readFile(t, filepath.Join(volumes[0].dir, "nodes.conf"))) {
			t.Error("nodes.conf has changed")
		}
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("the replica:\n%s\nits primary:\n%s", nodes[0].Log, nodes[3].Log)
			}
		})
		startRedis()
		expectAll("Ember")
	})
}

// setUpRedisCluster forms three shards, calls fill, lets the fourth node replace the first, and
// moves some slots.
func setUpRedisCluster(t *testing.T, volumes []volume, fill func()) {
	var clients []*servertest.Client
	for _, v := range volumes {
		clients = append(clients, servertest.Dial(t, v.address()))
	}
	id := func(i int) string { return clients[i].Call("CLUSTER", "MYID") }
	awaitAgreement := func(text string) {
		servertest.Await(t, "all nodes agree on "+text, func() bool {
			_, ok := clusterTool(t, "check", volumes[1].address())
			return ok && !slices.ContainsFunc(clients, func(c *servertest.Client) bool {
				return !strings.Contains(c.Call("CLUSTER", "NODES"), text)
			})
		})
	}
	mustClusterTool(t, "", "create", volumes[0].address(), volumes[1].address(), volumes[2].address(), "--cluster-yes")
	mustClusterTool(t, "", "add-node", volumes[3].address(), volumes[0].address(), "--cluster-slave", "--cluster-master-id", id(0))
	fill()
	awaitAgreement("slave " + id(0))
	servertest.Await(t, "the replica is in sync", func() bool { return clients[3].InfoField("replication", "master_link_status") == "up" })
	clients[3].Expect("OK", "CLUSTER", "FAILOVER")
	awaitAgreement("slave " + id(3))
	mustClusterTool(t, "", "reshard", volumes[1].address(), "--cluster-from", id(1), "--cluster-to", id(2), "--cluster-slots", "150",
		"--cluster-yes")
	awaitAgreement("5461-5610")
}

// Redis would hide the keys of the slot. A voter that restarts without a majority has not applied the
// last entry of its raft log.
func TestStopWarnsOfASlotThatTheLastRaftEntryAssigns(t *testing.T) {
	t.Parallel()
	volumes := newVolumes(t, 3)
	var nodes []*nodetest.Process
	for i, v := range volumes {
		writeNodesFile(t, volumes, i, "1-9999", "10000-11999", "12000-16383")
		nodes = append(nodes, v.start(t, "--cluster-require-full-coverage", "no"))
	}
	for _, p := range nodes {
		p.AwaitLog("msg=serving")
	}
	servertest.Dial(t, nodes[0].Address()).Expect("OK", "CLUSTER", "ADDSLOTS", "0")
	for _, p := range nodes {
		p.Kill()
	}
	alone := volumes[0].start(t)
	alone.Stop(syscall.SIGTERM)
	alone.AwaitLog("this node has other slots")
}

// Any client can read what nodes.conf has, so that must not be enough to derive the cluster ID.
func TestTakeOverNeedsTheSamePassword(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	volumes := newVolumes(t, 2)
	for i := range volumes {
		writeNodesFile(t, volumes, i, "0-9999", "10000-16383")
	}
	first, second := volumes[0].start(t, "--requirepass", "secret"), volumes[1].start(t)
	first.AwaitLog("or another password")
	second.Kill()
	volumes[1].start(t, "--requirepass", "secret")
	c := servertest.Dial(t, first.Address())
	c.Expect("OK", "AUTH", "secret")
	servertest.Await(t, "the cluster serves", func() bool { return c.Call("SET", "k", "v") == "OK" })
}
