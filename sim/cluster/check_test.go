package cluster

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// tampered runs a cluster, calls harm before the final reads, and returns the result.
func tampered(t *testing.T, harm func(*Cluster)) *Result {
	t.Helper()
	config, plan := smallRun(3)
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	harm(c)
	c.World.Heal()
	c.settle()
	return c.result("test")
}

func expectVerdict(t *testing.T, r *Result, verdict sim.Verdict, words string) {
	t.Helper()
	if r.Verdict != verdict || !strings.Contains(r.Detail, words) {
		t.Errorf("got %s: %s\nwant %s: ...%s...", r.Verdict, r.Detail, verdict, words)
	}
}

// dropEverything deletes all keys without reporting the mutations.
func dropEverything(c *Cluster) {
	for _, n := range c.facts.Nodes {
		n.Space().Apply(keyspace.Mutation{Kind: keyspace.FlushAll})
	}
}

func TestUnreportedMutationsAreFound(t *testing.T) {
	expectVerdict(t, tampered(t, dropEverything), sim.Violation, "replaying the mutations gives")
}

func TestAnAcknowledgedWriteWithoutAMutationIsFound(t *testing.T) {
	r := altered(t, func(h *facts.History) {
		for _, op := range h.Operations {
			if op.Answered && op.Args[0] == "SET" && len(op.Args) == 3 {
				op.Attempts[len(op.Attempts)-1].Effective = false
				return
			}
		}
	})
	expectVerdict(t, r, sim.Violation, "no node reported a mutation for these acknowledged writes")
}

func TestARedirectWithAnEffectIsFound(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		for _, op := range c.clients.History.Operations {
			if op.Outcome == Answered && op.Args[0] == "SET" {
				op.Attempts[len(op.Attempts)-1].Harmless = true
				return
			}
		}
	})
	expectVerdict(t, r, sim.Violation, "was redirected or refused on")
}

func TestTwoServersOfASlotAreFound(t *testing.T) {
	config, plan := smallRun(4)
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	// register the coming boots, so that the nodes serve at once
	for _, node := range c.env.Initial.Nodes() {
		shard, _ := c.env.Initial.Shard(node.Shard)
		c.env.Initial, _ = c.env.Initial.Apply(topology.SetBoot{Node: node.ID, Epoch: shard.Epoch, Boot: 1})
	}
	if err := c.nodes.Format(); err != nil {
		t.Fatal(err)
	}
	// Give the second node a configuration in which it owns all slots.
	specs := make([]topology.ShardSpec, len(c.env.IDs))
	for i, node := range c.env.Initial.Nodes() {
		specs[i] = topology.ShardSpec{ID: node.Shard, Epoch: 9, Nodes: []topology.Node{node}}
		if node.ID == c.env.IDs[1] {
			specs[i].Slots.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
		}
	}
	rival, err := topology.Build(c.env.Initial.Cluster, specs...)
	if err != nil {
		t.Fatal(err)
	}
	rival = rival.WithFormat(c.env.Initial.Format())
	for i := range 5 { // make it newer than the others'
		rival, _ = rival.Apply(topology.SetSetting{Name: "newer", Value: strconv.Itoa(i)})
	}
	c.env.Initial = rival
	if err := c.nodes.AppendToLog(1, core.FoundingLog(c.env.IDs[1], 0, rival)); err != nil {
		t.Fatal(err)
	}
	c.chaos()
	expectVerdict(t, c.result("test"), sim.Violation, "both serve the slots")
}

func TestDivergedConfigurationsAreFound(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		n := c.facts.Nodes[2]
		shard, _ := c.env.Initial.ShardOf(c.env.IDs[2])
		record := core.Record{Node: c.env.IDs[2], Boot: n.Boot(), State: c.env.Initial}
		// Build the current version with different content.
		for boot := uint64(77); record.State.Version < n.State().Version; boot++ {
			record.State, _ = record.State.Apply(topology.SetBoot{Node: c.env.IDs[2], Epoch: shard.Epoch, Boot: boot})
		}
		if err := c.World.Apply(sim.Fault{Kind: sim.FaultKill, Hosts: []string{layout.NodeName(3)}, For: time.Millisecond}); err != nil {
			t.Fatal(err)
		}
		c.World.Run(c.World.Now())
		if err := c.nodes.AppendToLog(2, [][]byte{record.Append(nil)}); err != nil {
			t.Fatal(err)
		}
	})
	expectVerdict(t, r, sim.Violation, "differs between")
}

func TestAStallIsFoundAndExplained(t *testing.T) {
	config, plan := smallRun(5)
	config.Settle = 20 * time.Second
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	c.World.Heal()
	if err := c.World.Apply(sim.Fault{Kind: sim.FaultPause, Hosts: []string{layout.NodeName(2)}}); err != nil {
		t.Fatal(err)
	}
	c.settle()
	expectVerdict(t, c.result("test"), sim.Stalled, "node-2")
}

func TestAPanicOfANodeIsFound(t *testing.T) {
	r := tampered(t, breakFirstNode)
	expectVerdict(t, r, sim.Crashed, "index out of range")
	if r.Check != "cluster.stepOutOfRange" {
		t.Errorf("the panic is attributed to %s", r.Check)
	}
}

func breakFirstNode(c *Cluster) { c.facts.Nodes[0].StepBegins.Subscribe(stepOutOfRange) }

func stepOutOfRange(step *facts.Step) { step.Effects[0].Kind = core.Stop }

func TestASpentBudgetIsUnknown(t *testing.T) {
	config, plan := smallRun(6)
	config.StepBudget = 5
	expectVerdict(t, mustRun(t, config, plan), sim.Unknown, "undecided")
}

func TestOneSeedOneHistory(t *testing.T) {
	hashes := map[string]uint64{}
	for _, seed := range []uint64{7, 8, 7, 8} {
		config, plan := smallRun(seed)
		r := mustRun(t, config, plan)
		if other, ok := hashes[r.Hash]; ok && other != seed {
			t.Errorf("seeds %d and %d have the hash %s", seed, other, r.Hash)
		}
		hashes[r.Hash] = seed
	}
	if len(hashes) != 2 {
		t.Errorf("two seeds gave %d histories", len(hashes))
	}
}

// perform runs one more operation to its end.
func (c *Cluster) perform(t *testing.T, args []string) {
	t.Helper()
	if err := c.World.Load(sim.Plan{Inputs: []sim.Input{{At: c.World.Now() + time.Second, Host: clientName(1), Args: args}}}); err != nil {
		t.Fatal(err)
	}
	count := len(c.clients.History.Operations)
	if !c.World.RunUntil(c.World.Now()+time.Minute, func() bool { return len(c.clients.History.Operations) > count && c.idle() }) {
		t.Fatalf("%q is never answered", args)
	}
}

func TestATransactionThatDidNotRunAndHadAnEffectIsFound(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		c.perform(t, strings.Fields("MULTI ; SET {t0}a 1 ; EXEC"))
		op := c.clients.History.Operations[len(c.clients.History.Operations)-1]
		op.Attempts[len(op.Attempts)-1].Idle = true
	})
	expectVerdict(t, r, sim.Violation, "did not run on")
}

func TestSendingBeforeTheBootIsDurableIsFound(t *testing.T) {
	r := tampered(t, func(c *Cluster) { c.facts.Nodes[1].NodeLogSynced.Emit(0) })
	expectVerdict(t, r, sim.Violation, "node-2 sent output (reply) before its boot record was durable")
}

// judgeAltered returns the result of a run that has settled, whose checks get an altered history.
func judgeAltered(c *Cluster, alter func(*facts.History)) *Result {
	history := c.clients.Facts()
	alter(&history)
	c.facts.Ended.Emit(c.endFacts(history))
	return c.result("test")
}

// altered is judgeAltered for a small run.
func altered(t *testing.T, alter func(*facts.History)) *Result {
	t.Helper()
	config, plan := smallRun(3)
	return judgeAltered(mustRun(t, config, plan).Cluster, alter)
}
