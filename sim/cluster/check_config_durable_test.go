package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
)

// withEarlySync runs three voters that bump their epochs, and a fourth node that leaves. It reports
// records as durable too early, either to the voters or to the fourth node.
func withEarlySync(t *testing.T, voters bool) *Result {
	t.Helper()
	config, _ := smallRun(7)
	var plan sim.Plan // no keys, because a node with keys refuses to reset
	config.Nodes = append(config.Nodes, defaultNode())
	config.Operators = 1
	for i := range 3 {
		plan.Inputs = append(plan.Inputs, sim.Input{
			At: 4*time.Second + time.Duration(i)*100*time.Millisecond, Host: operator.Name(1),
			Args: []string{layout.NodeName(1 + i), "CLUSTER", "BUMPEPOCH"},
		})
	}
	names, err := config.Voters()
	if err != nil || len(names) != 3 {
		t.Fatal(names, err)
	}
	for i := range config.Nodes {
		if name := layout.NodeName(1 + i); !slices.Contains(names, name) {
			reset := []string{name, "CLUSTER", "RESET", "SOFT"}
			plan.Inputs = append(plan.Inputs, sim.Input{At: 4500 * time.Millisecond, Host: operator.Name(1), Args: reset})
		}
	}
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	synced := make([]uint64, len(config.Nodes))
	c.facts.Booted.Subscribe(func(n *facts.Node) {
		n.NodeLogSynced.Subscribe(func(position uint64) { synced[n.Index] = position })
	})
	c.World.RunUntil(config.Chaos, func() bool {
		for _, n := range c.facts.Nodes {
			unsynced := n != nil && n.BootDurable() && n.Driver.LastRecord(core.NodeLog) > synced[n.Index]
			if unsynced && slices.Contains(names, n.Host.Name()) == voters {
				c.nodes.Step(n.Index, &core.Persisted{Position: n.Driver.LastRecord(core.NodeLog)})
			}
		}
		return false
	})
	return c.result("test")
}

func TestAPromiseThatIsNotDurableIsFound(t *testing.T) {
	if r := withEarlySync(t, true); r.Check != "durable promise" {
		t.Errorf("got %s: %s: %s", r.Verdict, r.Check, r.Detail)
	}
}

// A node without a vote promises nothing, but it releases the records that its last one replaces.
func TestAReleaseBeforeTheSyncIsFound(t *testing.T) {
	if r := withEarlySync(t, false); r.Check != "durable log" {
		t.Errorf("got %s: %s: %s", r.Verdict, r.Check, r.Detail)
	}
}
