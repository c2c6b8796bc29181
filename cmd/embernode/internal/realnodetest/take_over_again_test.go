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
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// writeRoles writes the nodes.conf of volumes[self]. A role has the flags, the index of the node's
// primary or "-", and the slots. The file lacks a node whose role is "".
func writeRoles(t *testing.T, volumes []volume, self int, roles ...string) {
	var text strings.Builder
	for i, role := range roles {
		words := strings.Fields(role)
		if len(words) == 0 {
			continue
		}
		if primary, err := strconv.Atoi(words[1]); err == nil {
			words[1] = nodetest.NodeID(primary).String()
		}
		if i == self {
			words[0] = "myself," + words[0]
		}
		fmt.Fprintf(&text, "%s %s@%d %s %s 0 0 1 connected %s\n", nodetest.NodeID(i), volumes[i].address(), volumes[i].busPort,
			words[0], words[1], strings.Join(words[2:], " "))
	}
	writeFile(t, filepath.Join(volumes[self].dir, "nodes.conf"), []byte(text.String()))
}

var threeShards = []string{"master - 0-9999", "master - 10000-11999", "master - 12000-16383", "slave 0"}

// startTakeOver starts a cluster whose first node has k and one replica. It returns when that is in
// sync, with a copy of the first volume from before the start.
func startTakeOver(t *testing.T, roles ...string) (volumes []volume, nodes []*nodetest.Process, before string) {
	volumes = newVolumes(t, len(roles))
	for i := range volumes {
		writeRoles(t, volumes, i, roles...)
	}
	writeFile(t, filepath.Join(volumes[0].dir, "dump.rdb"), []byte(dumpOfRedis))
	before = copyOf(t, volumes[0].dir)
	for _, v := range volumes {
		nodes = append(nodes, v.start(t))
	}
	awaitValue(t, nodes[0].Address(), "k", "v")
	servertest.Await(t, "the replica is in sync", func() bool { return nodes[0].ReplicationField("ember_in_sync_replicas") == "1" })
	return volumes, nodes, before
}

func TestVolumeFromBeforeTheSwitchLosesToItsReplica(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	volumes, nodes, before := startTakeOver(t, threeShards...)
	servertest.Dial(t, nodes[0].Address()).Expect("OK", "SET", "k", "newer")
	for _, p := range nodes {
		p.Signal(syscall.SIGKILL)
	}
	volumes[0].dir = before
	for i, v := range volumes {
		nodes[i].Wait()
		nodes[i] = v.start(t)
	}
	c := servertest.NewClusterClient(t, nodes[0].Address())
	servertest.Await(t, "k is served", func() bool {
		got, err := c.Call("GET", "k")
		if err == nil && got != "newer" {
			t.Fatalf("k is %q", got)
		}
		return err == nil
	})
}

// The node is the only voter of its first configuration, so no other keeps it from serving.
func TestVolumeOfASolePrimaryFromBeforeTheSwitchIsRefused(t *testing.T) {
	t.Parallel()
	volumes, nodes, before := startTakeOver(t, "master - 0-16383", "slave 0")
	ended := time.Now().Unix()
	for _, p := range nodes {
		p.Kill()
	}
	servertest.Await(t, "the next second, which numbers a take-over", func() bool { return time.Now().Unix() > ended })
	volumes[0].dir = before
	volumes[1].start(t)
	for range 2 {
		log := nodetest.StartFails(t, before, volumes[0].args()...)
		expectError(t, lastLine(log), "from before the switch")
		if strings.Contains(log, "msg=serving") {
			t.Errorf("the node has served:\n%s", log)
		}
	}
}

func TestCopyOfAVolumeDoesNotDisplaceItsRunningNode(t *testing.T) {
	t.Parallel()
	_, nodes, before := startTakeOver(t, threeShards...)
	expectError(t, lastLine(nodetest.StartFails(t, before, newVolumes(t, 1)[0].args()...)), "has already taken over")
	expectFiles(t, before, "data*", 0)
	awaitValue(t, nodes[0].Address(), "k", "v")
}

// The slot has a later epoch in the dump than a new take-over gives it, although the cluster ID is
// the same.
func TestSecondTakeOverKeepsTheKeysOfTheFirstOnesDump(t *testing.T) {
	t.Parallel()
	volumes := newVolumes(t, 2)
	startAll := func() (nodes []*nodetest.Process, clients []*servertest.Client) {
		for i, v := range volumes {
			writeNodesFile(t, volumes, i, "0-9999", "10000-16383")
			nodes = append(nodes, v.start(t))
		}
		for _, p := range nodes {
			p.AwaitLog("msg=serving")
			clients = append(clients, servertest.Dial(t, p.Address()))
		}
		return nodes, clients
	}
	nodes, clients := startAll()
	nodetest.SetSlot(t, clients, 7629, 0, 1)
	nodetest.SetSlot(t, clients, 7629, 1, 0)
	servertest.Await(t, "the slot is back", func() bool { return clients[0].Call("SET", "k", "v") == "OK" })
	stopAll(t, nodes)
	for i, v := range volumes {
		volumes[i].dir = t.TempDir()
		writeFile(t, filepath.Join(volumes[i].dir, "dump.rdb"), readFile(t, filepath.Join(v.dir, "dump.rdb")))
	}
	_, clients = startAll()
	clients[0].Expect("v", "GET", "k")
}

// The files differ on the dead node 4, and on node 3, which became a replica just before the stop.
func TestOnlyOwnersOfSlotsMustAgree(t *testing.T) {
	t.Parallel()
	volumes, owners := newVolumes(t, 5), []string{"master - 0-9999", "master - 10000-11999", "master - 12000-16383"}
	writeFile(t, filepath.Join(volumes[0].dir, "dump.rdb"), []byte(dumpOfRedis))
	var nodes []*nodetest.Process
	for i, others := range [][]string{{"master -", "slave,fail 0"}, {"slave 0", "slave,fail -"}, {"master -", ""}, {"slave 0", ""}} {
		writeRoles(t, volumes, i, slices.Concat(owners, others)...)
		nodes = append(nodes, volumes[i].start(t))
	}
	awaitValue(t, nodes[2].Address(), "k", "v")
	servertest.Await(t, "the live replica is in sync", func() bool { return nodes[0].ReplicationField("ember_in_sync_replicas") == "1" })
	servertest.Dial(t, nodes[0].Address()).Expect("OK", "CLUSTER", "FORGET", nodetest.NodeID(4).String())
}

func TestClusterPortFollowsTheTLSPort(t *testing.T) {
	t.Parallel()
	a, volumes, secure := servertest.NewAuthority(t), newVolumes(t, 3), newVolumes(t, 3)
	withTLS := func(i int) []string { return nodeTLS(a.Path, "--tls-port", fmt.Sprint(secure[i].port)) }
	volumes[0].busPort, volumes[1].busPort = secure[0].busPort, secure[1].busPort
	writeFile(t, filepath.Join(volumes[0].dir, "dump.rdb"), []byte(dumpOfRedis))
	for range 2 {
		var nodes []*nodetest.Process
		for i, v := range volumes[:2] {
			writeNodesFile(t, volumes[:2], i, "0-9999", "10000-16383")
			nodes = append(nodes, v.start(t, withTLS(i)...))
		}
		awaitValue(t, nodes[0].Address(), "k", "v")
		if nodes[0].BusPort != secure[0].busPort {
			t.Errorf("the cluster port is %d, and the TLS port %d", nodes[0].BusPort, secure[0].port)
		}
		stopAll(t, nodes)
	}

	volumes[2].start(t).Stop(syscall.SIGTERM)
	if got := volumes[2].start(t, withTLS(2)...).BusPort; got != volumes[2].busPort {
		t.Errorf("a node that has run moves from the cluster port %d to %d", volumes[2].busPort, got)
	}
}

func TestLogSaysHowMuchDiskTheSwitchNeeds(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "dump.rdb"), []byte(dumpOfRedis))
	nodetest.Start(t, dir, "redis-server").AwaitLog("needed_bytes=")
}
