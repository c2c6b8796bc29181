package realnodetest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestDrainAndRebalance(t *testing.T) {
	nodes := nodetest.StartSteadyCluster(t, 3)
	t.Setenv("REDISCLI_AUTH", "secret")
	clients := make([]*servertest.Client, len(nodes))
	for i, p := range nodes {
		clients[i] = servertest.Dial(t, p.Address())
		clients[i].Expect("OK", "CONFIG", "SET", "requirepass", "secret")
		clients[i].Expect("OK", "SET", keyOf(t, i, 3), fmt.Sprint(i))
	}
	port := fmt.Sprint(nodes[0].Port)
	plan := subcommandOutput(t, "drain", nodes[1].Address(), "--dry-run")
	if !strings.HasPrefix(plan, "5461 slots to move.\n") || strings.Contains(plan, "no slots left") {
		t.Errorf("a dry run: %s", plan)
	}
	clients[1].Expect("1", "GET", keyOf(t, 1, 3))

	output := subcommandOutput(t, "drain", nodetest.NodeID(1).String()[:2], "--port", port, "--weight", nodes[2].Address()+"=0")
	if !strings.Contains(output, "Moved 5461 slots") ||
		!strings.Contains(output, "del-node "+nodes[0].Address()+" "+nodetest.NodeID(1).String()) {
		t.Errorf("drain: %s", output)
	}
	clients[0].Expect("1", "GET", keyOf(t, 1, 3))
	clients[0].Expect("OK", "CLUSTER", "FORGET", nodetest.NodeID(1).String())

	if output = subcommandOutput(t, "rebalance", "-p", port); !strings.Contains(output, "Moved 2730 slots") {
		t.Errorf("rebalance: %s", output)
	}
	if output = subcommandOutput(t, "rebalance", "-p", port); output != "No slots need to move.\n" {
		t.Errorf("rebalance for the second time: %s", output)
	}
	subcommandFails(t, "no node is left to take the slots", "drain", "a0", "a2", "-p", port)
	subcommandFails(t, `there is no primary "a1"`, "drain", "a1", "-p", port)
	subcommandFails(t, "--weight: the weight of a0 must be 0 or a number", "rebalance", "--weight", "a0=-1", "-p", port)
	subcommandFails(t, "rejected the password: WRONGPASS", "rebalance", "-a", "wrong", "-p", port)
	subcommandFails(t, "cannot connect to ", "rebalance", "-p", fmt.Sprint(servertest.FreePorts(t, 1)[0]))
}

// One node has a few large keys, for which the others have no memory.
func TestRebalanceAndDrainEvictOnlyIfAllowed(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartSteadyCluster(t, 2)
	source, target := servertest.Dial(t, nodes[0].Address()), servertest.Dial(t, nodes[1].Address())
	for i := range 40 {
		source.Expect("200000", "SETRANGE", fmt.Sprint("{b}", i), "199999", "x")
		target.Expect("200000", "SETRANGE", fmt.Sprint("{a}", i), "199999", "x")
	}
	target.Expect("OK", "CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "12mb")
	port := fmt.Sprint(nodes[0].Port)

	output := subcommandOutput(t, "rebalance", "-p", port, "--weight", nodes[1].Address()+"=100")
	if !strings.Contains(output, "memory after") || !strings.Contains(output, nodes[1].Address()+" gets less than its share") {
		t.Errorf("rebalance: %s", output)
	}
	subcommandFails(t, "the other nodes lack memory for", "drain", nodes[0].Address())
	subcommandFails(t, "--evict", "drain", nodes[0].Address(), "--no-evict")
	source.Expect("40", "DBSIZE")
	target.Expect("40", "DBSIZE")

	output = subcommandOutput(t, "drain", nodes[0].Address(), "--evict")
	if !strings.Contains(output, "will exceed its maxmemory") || !strings.Contains(output, nodes[1].Address()+" has evicted") {
		t.Errorf("drain: %s", output)
	}
}

// Under self-repair, drain and rebalance move no slot themselves, so their result lasts.
func TestDrainAsksSelfRepair(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 2, "--cluster-shards", "2", "--cluster-replicas", "0")
	drained := f.shard(slots.Of([]byte("key")))[0]
	node, port := f.addresses[drained], fmt.Sprint(f.ports[drained])
	f.owner("key").Expect("OK", "SET", "key", "kept")
	subcommandFails(t, "add nodes first, or use --shards 1", "drain", node)
	subcommandFails(t, "would undo --weight", "rebalance", "-p", port, "--weight", node+"=2")

	subcommandOutput(t, "drain", "--shards", "auto", node)
	subcommandOutput(t, "rebalance", "-p", port)
	if got := f.call(1-drained, "GET", "key"); got != "kept" {
		t.Errorf("the other node answers %q", got)
	}

	subcommandOutput(t, "drain", "--cancel", node)
	subcommandOutput(t, "rebalance", "-p", port)
	if got := f.slotsOf(drained); got != "8192-16383" {
		t.Errorf("after --cancel the node has the slots %s", got)
	}
}

func TestRebalanceEndsIfSelfRepairLacksMemory(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	f := startFleet(t, 2, "--cluster-shards", "2", "--cluster-replicas", "0", "--maxmemory-policy", "allkeys-lru")
	small := f.shard(slots.Of([]byte("b")))[0]
	port, c := fmt.Sprint(f.ports[small]), servertest.Dial(t, f.addresses[small])
	c.Expect("OK", "CLUSTER", "PLACEMENT", "SHARDS", "manual")
	subcommandOutput(t, "rebalance", "-p", port, "--weight", f.addresses[small]+"=0.5")
	for i := range 2000 {
		for node := range 2 {
			f.call(node, "SETRANGE", fmt.Sprint(i), "4000", "x") // or a redirect
		}
	}
	used, err := strconv.Atoi(c.InfoField("memory", "used_memory"))
	if err != nil {
		t.Fatal(err)
	}
	c.Expect("OK", "CONFIG", "SET", "maxmemory", fmt.Sprint(used*5/4))
	c.Expect("OK", "CLUSTER", "PLACEMENT", "SHARDS", "2")
	if output := subcommandOutput(t, "rebalance", "-p", port); !strings.Contains(output, "gets less than its share") {
		t.Errorf("rebalance: %s", output)
	}
	if evicted := c.InfoField("stats", "evicted_keys"); evicted != "0" {
		t.Errorf("%s keys were evicted", evicted)
	}
}

// rebalance --by needs the statistics, and stops self-repair from undoing its work until a plain
// rebalance.
func TestRebalanceByMemoryOutlastsSelfRepair(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 2, "--cluster-shards", "2", "--cluster-replicas", "0")
	full, port := f.shard(0)[0], fmt.Sprint(f.ports[0])
	for i := range 200 {
		if key := fmt.Sprint("key", i); slots.Of([]byte(key)) < slots.Count/4 {
			f.call(full, "SET", key, "value")
		}
	}
	byMemory := []string{"rebalance", "-p", port, "--by", "memory"}
	subcommandFails(t, "config set cluster-slot-stats-enabled yes", byMemory...)
	for node := range 2 {
		f.call(node, "CONFIG", "SET", "cluster-slot-stats-enabled", "mem")
	}
	if plan := subcommandOutput(t, append(byMemory, "--dry-run")...); !strings.Contains(plan, "100% above its share now, and ") ||
		f.slotsOf(full) != "0-8191" {
		t.Fatalf("a dry run: %s", plan)
	}
	output := subcommandOutput(t, byMemory...)
	if !strings.Contains(output, "Moved ") || !strings.Contains(f.call(full, "INFO", "cluster"), "cluster_placement_slots:manual") {
		t.Errorf("rebalance --by memory: %s", output)
	}
	if output = subcommandOutput(t, byMemory...); !strings.Contains(output, "No slots need to move.") {
		t.Errorf("for the second time: %s", output)
	}
	if output = subcommandOutput(t, "rebalance", "-p", port); !strings.Contains(output, "evens out the slots again") {
		t.Errorf("a plain rebalance: %s", output)
	}
}
