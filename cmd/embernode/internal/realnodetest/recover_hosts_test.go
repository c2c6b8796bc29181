package realnodetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// The procedure for a lost majority, with no command that sees two directories. The last change
// before the loss is a migration, which no raft log shows to be committed.
func TestRecoverWithOneDirectoryOnEachHost(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartCluster(t, 5)
	source, target, key := servertest.Dial(t, nodes[0].Address()), servertest.Dial(t, nodes[1].Address()), keyOf(t, 0, 5)
	source.Expect("OK", "SET", key, "before")
	source.Expect("OK", "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "3275", "NODE", nodetest.NodeID(1).String())
	servertest.Await(t, "the target serves the key", func() bool { return target.Call("SET", key, "after") == "OK" })
	servertest.Await(t, "the source has dropped the key", func() bool { return source.Call("DBSIZE") == "0" })
	for _, lost := range nodes[2:] {
		lost.Kill()
	}

	exports := subcommandOutput(t, "recover", "--export", nodes[0].Dir) + subcommandOutput(t, "recover", "--export", nodes[1].Dir)
	file := filepath.Join(t.TempDir(), "survivors")
	if err := os.WriteFile(file, []byte(exports), 0o600); err != nil {
		t.Fatal(err)
	}
	nodes[0].Kill()
	nodes[1].Kill()
	plan := subcommandOutput(t, "recover", "--yes", "--survivors", file, nodes[0].Dir)
	if strings.Count(plan, "has version") != 2 || strings.Count(plan, "have no member") != 3 {
		t.Fatalf("want two survivors and three lost shards:\n%s", plan)
	}

	for i, old := range nodes[:2] {
		nodes[i] = nodetest.Start(t, old.Dir, "--port", fmt.Sprint(old.Port), "--cluster-node-timeout", "600")
	}
	target = servertest.Dial(t, nodes[1].Address())
	succeeds := func(args ...string) {
		t.Helper()
		servertest.Await(t, fmt.Sprint(args, " succeeds"), func() bool { return target.Call(args...) == "OK" })
	}
	for lost := 2; lost < 5; lost++ {
		servertest.Await(t, "the lost node is flagged", func() bool { return flags(target, lost) == "master,fail" })
	}
	succeeds("CLUSTER", "DELSLOTSRANGE", "6553", "16383")
	succeeds("CLUSTER", "ADDSLOTSRANGE", "6553", "16383")
	for lost := 2; lost < 5; lost++ {
		succeeds("CLUSTER", "FORGET", nodetest.NodeID(lost).String())
	}
	nodetest.AwaitServed(t, target)
	target.Expect("after", "GET", key)
}

// The last change before the loss takes the only survivor out of the in-sync set.
func TestRecoverWarnsOfAReplicaThatWasNotInSync(t *testing.T) {
	t.Parallel()
	ports := servertest.FreePorts(t, 3)
	members, dirs := make([]topology.Node, len(ports)), make([]string, len(ports))
	for i, port := range ports {
		members[i] = topology.Node{Host: "127.0.0.1", ClientPort: uint16(port), BusPort: uint16(port + config.BusPortOffset)}
		dirs[i] = t.TempDir()
	}
	if err := bootstrap.Create(members, dirs, bootstrap.Options{Replicas: 2, Databases: 16}); err != nil {
		t.Fatal(err)
	}
	startNode := func(i int) *nodetest.Process {
		return nodetest.Start(t, dirs[i], "--standalone", "--port", fmt.Sprint(ports[i]))
	}
	primary, other, replica := startNode(0), startNode(1), startNode(2)
	servertest.Await(t, "both replicas are in sync", func() bool { return primary.ReplicationField("ember_in_sync_replicas") == "2" })
	c := servertest.Dial(t, primary.Address())
	c.Expect("OK", "SET", "key", "old")
	replica.Stop(syscall.SIGTERM)
	c.Expect("OK", "SET", "key", "new")
	primary.Kill()
	other.Kill()

	if plan := subcommandOutput(t, "recover", "--yes", replica.Dir); !strings.Contains(plan, "It was NOT IN SYNC") {
		t.Errorf("no warning:\n%s\n%s", plan, replica.Log)
	}
}
