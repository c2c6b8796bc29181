package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
)

// partitionedRun returns a run whose last node, which owns a third of the slots, stays partitioned.
func partitionedRun(seed uint64) (Config, sim.Plan) {
	config, plan := smallRun(seed)
	config.FullCoverage = false
	config.Nodes[2].Unhealed = true
	plan.Faults = []sim.Fault{{At: 4 * time.Second, Kind: sim.FaultPartition, Hosts: []string{"node-3"}}}
	return config, plan
}

func TestHealedNodesServeWithoutTheOthers(t *testing.T) {
	for _, full := range []bool{false, true} {
		config, plan := partitionedRun(1)
		config.FullCoverage = full
		r := mustRun(t, config, plan)
		if r.Verdict != sim.OK {
			t.Fatalf("full coverage %v: %s: %s", full, r.Verdict, r.Detail)
		}
		read := slices.ContainsFunc(r.History.Operations, func(op *Operation) bool { return op.Call > config.Chaos && op.Outcome == Answered })
		if read == full {
			t.Errorf("full coverage %v, final reads were served: %v", full, read)
		}
	}
}

// keyOf returns a key in one of a node's slots.
func keyOf(n *facts.Node) string {
	for number, owned := 0, n.Owned(); ; number++ {
		if key := fmt.Sprint("k", number); owned.Contains(slots.Of([]byte(key))) {
			return key
		}
	}
}

// The check finds an expired key on any node. The test adds one without the node's knowledge.
func TestALingeringExpiredKeyIsFound(t *testing.T) {
	for index := range 3 {
		config, _ := smallRun(5)
		c, err := New(config, sim.Plan{}) // other expiring keys would make the node find this one
		if err != nil {
			t.Fatal(err)
		}
		c.chaos()
		c.heal()
		c.settle()
		if failure := c.World.Failure(); failure != nil {
			t.Fatal(failure)
		}
		n := c.facts.Nodes[index]
		e := *factstest.Set(keyOf(n), "v")
		e.ExpireAt = n.Host.Wall() + 1000
		n.Space().Apply(e)
		c.quiesce()
		if failure := c.World.Failure(); failure == nil || failure.Check != "rest" || !strings.Contains(failure.Detail, n.Host.Name()) {
			t.Errorf("the expired key on %s was not reported: %v", n.Host.Name(), failure)
		}
	}
}

// After operators unassign a slot the cluster is down, and clients skip their queued operations.
func TestClientsSkipAnUnassignedSlot(t *testing.T) {
	config, plan := smallRun(1)
	config.Operators, config.Settle = 1, 20*time.Second
	plan.Inputs = []sim.Input{{At: time.Second, Host: operator.Name(1), Args: []string{"owner-866", "CLUSTER", "DELSLOTS", "866"}}}
	for range 100 {
		plan.Inputs = append(plan.Inputs, sim.Input{At: 4 * time.Second, Host: clientName(1), Args: []string{"GET", "s1"}})
	}
	r := mustRun(t, config, plan)
	if r.Verdict != sim.OK || r.Operations.Failed == 0 {
		t.Errorf("%s: %s; %+v", r.Verdict, r.Detail, r.Operations)
	}
}

// A new node is expected to join only if the plan has a MEET for it.
func TestANewNodeWithoutAMeetIsLeftOut(t *testing.T) {
	for _, invited := range []bool{false, true} {
		config, plan := smallRun(1)
		config.Operators = 1
		config.Nodes = append(config.Nodes, NodeConfig{Number: 4, Empty: true})
		if invited {
			plan.Inputs = append(plan.Inputs, sim.Input{
				At: time.Second, Host: operator.Name(1), Args: []string{"node-4", "CLUSTER", "MEET", "@node-1", "7000"},
			})
		}
		r := mustRun(t, config, plan)
		if r.Verdict != sim.OK {
			t.Errorf("invited %v: %s: %s", invited, r.Verdict, r.Detail)
		}
		if r.Cluster.facts.Abandoned[3] == invited {
			t.Errorf("invited %v, excused: %v", invited, r.Cluster.facts.Abandoned[3])
		}
		if _, member := r.Cluster.facts.Nodes[0].State().Node(r.Cluster.env.IDs[3]); member != invited {
			t.Errorf("invited %v, member: %v", invited, member)
		}
	}
}

// A node that should have been healed but is unreachable causes a stall.
func TestAnUnreachableHealedNodeIsAStall(t *testing.T) {
	config, plan := partitionedRun(2)
	plan.Faults = append(plan.Faults, sim.Fault{At: 4 * time.Second, Kind: sim.FaultPartition, Hosts: []string{"node-2"}})
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	c.facts.Members[1].Unhealed = true
	c.heal()
	c.facts.Members[1].Unhealed = false
	c.settle()
	expectVerdict(t, c.result("test"), sim.Stalled, "node-1 sees node-2 as")
}

// withDiskFault returns a cluster in which a node without slots suffers a fault and then restarts.
func withDiskFault(t *testing.T, fault sim.Fault) *Cluster {
	t.Helper()
	config, plan := smallRun(3)
	config.Nodes[2].Share = 0
	config.Settle = 20 * time.Second
	fault.At, fault.Hosts = time.Second, []string{"node-3"}
	plan.Faults = []sim.Fault{fault, {At: 2 * time.Second, Kind: sim.FaultKill, Hosts: []string{"node-3"}, For: time.Second}}
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func finish(c *Cluster) *Result {
	c.chaos()
	c.heal()
	c.settle()
	return c.result("test")
}

func TestANodeWithADamagedLogIsGone(t *testing.T) {
	c := withDiskFault(t, sim.Fault{Kind: sim.FaultDiskBitRot, Amount: 200})
	r := finish(c)
	if r.Verdict != sim.OK || !c.env.Goals.Gone(2) || c.env.Hosts[2].Up() {
		t.Errorf("%s: %s; lost %v, up %v", r.Verdict, r.Detail, c.env.Goals.Gone(2), c.env.Hosts[2].Up())
	}
}

func TestAWipedNodeHasANewIdentity(t *testing.T) {
	c := withDiskFault(t, sim.Fault{Kind: sim.FaultWipe, For: time.Millisecond})
	if r := finish(c); r.Verdict != sim.OK || !c.env.Goals.Gone(2) || !c.env.Hosts[2].Up() {
		t.Errorf("%s: %s; lost %v, up %v", r.Verdict, r.Detail, c.env.Goals.Gone(2), c.env.Hosts[2].Up())
	}
}

// Damage that no fault in the plan explains is not excused.
func TestUnexplainedDamageIsFound(t *testing.T) {
	c := withDiskFault(t, sim.Fault{Kind: sim.FaultDiskSlow, Amount: 2})
	for range 200 {
		c.env.Hosts[2].SimulatedDisk().Rot()
	}
	expectVerdict(t, finish(c), sim.Stalled, "node-3 is down")
}

// There is no quorum if faults have made most voters' logs fail. A log failure without a fault is
// not excused.
func TestVotersWithFailedLogsAreNoQuorum(t *testing.T) {
	for _, explained := range []bool{true, false} {
		config, plan := smallRun(3)
		plan.Inputs = nil
		if explained {
			plan.Faults = []sim.Fault{{Kind: sim.FaultDiskFull, Hosts: []string{"node-1", "node-2"}, At: 4900 * time.Millisecond}}
		}
		c, err := New(config, plan)
		if err != nil {
			t.Fatal(err)
		}
		c.chaos()
		e := c.env.Goals.Goal()
		if !c.env.Goals.HasQuorum(e) {
			t.Fatal("three healthy nodes have no quorum")
		}
		for _, n := range c.facts.Nodes[:2] {
			n.Driver = failedLogs{n.Driver}
		}
		if c.env.Goals.HasQuorum(e) == explained {
			t.Errorf("explained by a fault %v, quorum %v", explained, c.env.Goals.HasQuorum(e))
		}
	}
}

// The smallest possible quorum of healed voters can commit changes.
func TestABareQuorumCommits(t *testing.T) {
	config, plan := smallRun(5)
	config.Nodes = append(config.Nodes, defaultNode(), defaultNode())
	config.FullCoverage = false
	voters, err := config.Voters()
	if err != nil || len(voters) != 5 {
		t.Fatal(voters, err)
	}
	for i := range config.Nodes[3:] {
		config.Nodes[3+i].Unhealed = true
		plan.Faults = append(plan.Faults, sim.Fault{At: 4 * time.Second, Kind: sim.FaultPartition, Hosts: []string{layout.NodeName(4 + i)}})
	}
	r := mustRun(t, config, plan)
	if c := r.Cluster; r.Verdict != sim.OK || !c.env.Goals.HasQuorum(c.env.Goals.Goal()) || !c.facts.Nodes[0].Idle() {
		t.Errorf("%s: %s", r.Verdict, r.Detail)
	}
}

func TestAReusedBootNumberIsFound(t *testing.T) {
	c := withDiskFault(t, sim.Fault{Kind: sim.FaultDiskSlow, Amount: 2})
	c.facts.UsedBoots[2] = 2 // as if the node had already used its next boot numbers
	expectVerdict(t, finish(c), sim.Violation, "node-3 sent a message as boot 1 after it already used boot 2")
}

// failedLogs is the driver of a node whose logs have failed.
type failedLogs struct{ facts.Driver }

func (failedLogs) LogFailed(core.LogID) bool { return true }
