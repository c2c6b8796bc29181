package cluster

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
)

// What a node has evicted explains why a key is gone, and nothing else does.
func TestEvictionsExplainWhatIsGone(t *testing.T) {
	config, plan := small(3)
	config.MaxMemory, config.Eviction = 400, "allkeys-random"
	r := mustRun(t, config, plan)
	expectVerdict(t, r, sim.OK, "")
	if len(r.History.ownOperations) == 0 {
		t.Fatal("nothing was evicted")
	}
	r.History.ownOperations = nil
	if report := r.Cluster.judge(r.Cluster.evidence()); report.Verdict != linearizability.Illegal {
		t.Errorf("without the evictions the checker says %v", report.Verdict)
	}
}

// A write that is refused for want of memory has no effect, and clients do not wait for room.
func TestWithoutEvictionWritesAreRefused(t *testing.T) {
	config, plan := small(3)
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
	if lacks := c.crowded(&e); lacks != "" {
		t.Errorf("a sound cluster %s", lacks)
	}
	if e.state = c.state; c.crowded(&e) != "" { // nobody had a zone then
		t.Errorf("nodes without zones: %s", c.crowded(&e))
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
	if e.state = moved; c.crowded(&e) == "" {
		t.Error("all voters are in one zone, and nobody minds")
	}
}

func addressIn(node topology.Node, epoch uint64, zone string) topology.SetAddress {
	return topology.SetAddress{
		Node: node.ID, Epoch: epoch, Host: node.Host, Hostname: node.Hostname, Zone: zone, ClientPort: node.ClientPort, BusPort: node.BusPort,
	}
}
