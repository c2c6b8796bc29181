package cluster

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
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
			At: 4*time.Second + time.Duration(i)*100*time.Millisecond, Host: operatorName(1), Args: []string{nodeName(1 + i), "CLUSTER", "BUMPEPOCH"},
		})
	}
	names, err := config.Voters()
	if err != nil || len(names) != 3 {
		t.Fatal(names, err)
	}
	for i := range config.Nodes {
		if name := nodeName(1 + i); !slices.Contains(names, name) {
			plan.Inputs = append(plan.Inputs, sim.Input{At: 4500 * time.Millisecond, Host: operatorName(1), Args: []string{name, "CLUSTER", "RESET", "SOFT"}})
		}
	}
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	c.World.RunUntil(config.Chaos, func() bool {
		for _, d := range c.nodes {
			if d != nil && d.node.BootDurable() && d.log.Last() > d.boot.durable && slices.Contains(names, d.host.Name()) == voters {
				d.step(&core.Persisted{Position: d.log.Last()})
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

// A node may start its own cluster only after that is on disk.
func TestAConfigurationThatIsNotDurableIsFound(t *testing.T) {
	if r := withEarlySync(t, false); r.Check != "durable configuration" {
		t.Errorf("got %s: %s: %s", r.Verdict, r.Check, r.Detail)
	}
}

func TestAChangeForAnotherEpochIsFound(t *testing.T) {
	config, plan := smallRun(3)
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	before := mustBuild(t, c)
	shard := before.Shards()[0]
	bump := topology.BumpEpoch{Shard: shard.ID, Epoch: shard.Epoch}
	after, _ := before.Apply(topology.SetSetting{Name: "changed", Value: strconv.Itoa(1)})
	if check, err := checkChange(bump, before, after, nil); err != nil {
		t.Errorf("%s: %v", check, err)
	}
	bump.Epoch++
	if check, err := checkChange(bump, before, after, nil); check != "expected epoch" || err == nil {
		t.Errorf("%s: %v", check, err)
	}
}

func TestAMemberThatIsForgottenIsFound(t *testing.T) {
	config, plan := smallRun(3)
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	before, last := mustBuild(t, c), wire.NodeID{byte(len(c.ids))}
	forget := topology.Forget{Node: last}
	after, result := before.Apply(forget)
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	if check, err := checkChange(forget, before, after, []consensus.Member{{ID: 1, Node: wire.NodeID{1}}}); err != nil {
		t.Errorf("%s: %v", check, err)
	}
	if check, err := checkChange(forget, before, after, []consensus.Member{{ID: 2, Node: last}}); check != "forgotten voter" || err == nil {
		t.Errorf("%s: %v", check, err)
	}
}

// A forgotten node commits changes in its own group. Those must not make the old group's changes
// look new.
func TestEachGroupHasItsOwnCommitHistory(t *testing.T) {
	c, err := New(smallRun(3))
	if err != nil {
		t.Fatal(err)
	}
	one := mustBuild(t, c)
	other := *one
	other.Cluster[0]++
	if !c.commitsOf(one).isNew(one) || !c.commitsOf(&other).isNew(&other) || c.commitsOf(one).isNew(one) {
		t.Error("one group's commits made another group's changes look new")
	}
}
