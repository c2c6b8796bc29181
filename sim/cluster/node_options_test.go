package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// Missing keys are legal only because the evictions are in the history.
func TestEvictionsExplainMissingKeys(t *testing.T) {
	config, plan := smallRun(3)
	config.MaxMemory, config.Eviction = 400, "allkeys-random"
	r := mustRun(t, config, plan)
	expectVerdict(t, r, sim.OK, "")
	isEviction := func(c CheckCount) bool { return c.Check == "linearizability" && c.Excused.Total() > 0 }
	if !slices.ContainsFunc(r.Audit.Checks, isEviction) {
		t.Errorf("no eviction was needed to explain the history: %+v", r.Audit)
	}
}

// A write refused with OOM has no effect, and the client does not retry it.
func TestWithoutEvictionWritesAreRefused(t *testing.T) {
	config, plan := smallRun(3)
	config.MaxMemory = 1
	r := mustRun(t, config, plan)
	expectVerdict(t, r, sim.OK, "")
	if r.Operations.Failed == 0 || r.Operations.OK == 0 {
		t.Errorf("%+v", r.Operations)
	}
}

func TestVotersThatShareAZoneAreFound(t *testing.T) {
	config := DefaultConfig(2, 9, 0)
	config.Zones, config.Chaos = 3, 10*time.Second
	c, err := New(config, sim.Plan{})
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	c.heal()
	c.settle()
	expectVerdict(t, c.result("test"), sim.OK, "")
	e := *c.expect()
	if problem := c.zoneImbalance(&e); problem != "" {
		t.Errorf("a correct cluster %s", problem)
	}
	if e.state = c.initial; c.zoneImbalance(&e) != "" { // the initial configuration has no zones
		t.Errorf("nodes without zones: %s", c.zoneImbalance(&e))
	}
	config.Zones = 9
	moved := c.nodes[0].node.State()
	for _, node := range moved.Nodes() {
		shard, _ := moved.ShardOf(node.ID)
		zone := "empty"
		for _, voter := range moved.Voters() {
			if voter == node.ID {
				zone = "full"
			}
		}
		moved, _ = moved.Apply(addressIn(node, shard.Epoch, zone))
	}
	if e.state = moved; c.zoneImbalance(&e) == "" {
		t.Error("all voters in one zone were not reported")
	}
}

func addressIn(node topology.Node, epoch uint64, zone string) topology.SetAddress {
	return topology.SetAddress{
		Node: node.ID, Epoch: epoch, Host: node.Host, Hostname: node.Hostname, Zone: zone, ClientPort: node.ClientPort, BusPort: node.BusPort,
	}
}
