package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
)

// "owner-N" names the node that owns the slot when the command is sent.
func TestOperatorCommandsGoToTheCurrentOwner(t *testing.T) {
	config := DefaultConfig(1, 3, 0)
	config.Operators = 1
	order := func(args ...string) sim.Input {
		return sim.Input{At: time.Second, Host: operator.Name(1), Args: args}
	}
	c, err := New(config, sim.Plan{Inputs: []sim.Input{
		order("node-3", "CLUSTER", "SETSLOT", "866", "IMPORTING", "#owner-866"),
		order("owner-866", "CLUSTER", "SETSLOT", "866", "MIGRATING", "#node-3"),
		order("owner-866", "CLUSTER", "SETSLOT", "866", "NODE", "#node-3"),
		order("owner-866", "CLUSTER", "SETSLOT", "866", "MIGRATING", "#node-2"),
	}})
	if err != nil {
		t.Fatal(err)
	}
	before := c.env.IndexOf("owner-866")
	c.World.Run(10 * time.Second)
	open, isOpen := c.facts.Nodes[0].State().OpenSlotOf(slots.Slot(866))
	to, _ := c.facts.Nodes[0].State().Shard(open.Target)
	if before != 0 || c.env.IndexOf("owner-866") != 2 || !isOpen || to.Primary != c.env.IDs[1] {
		t.Errorf("owned by node %d, then by %d; migrating to %v: %v", before+1, c.env.IndexOf("owner-866")+1, to.Primary, isOpen)
	}
	if _, err := New(config, sim.Plan{Inputs: []sim.Input{order("owner-16384", "CLUSTER", "INFO")}}); err == nil {
		t.Error("a command for an invalid slot was accepted")
	}
}

// An operator does not mistake the reply to a pipelined PING for the reply to its command.
func TestOperatorsMatchRepliesToCommands(t *testing.T) {
	config := DefaultConfig(1, 2, 0)
	config.Operators = 1
	order := func(args ...string) sim.Input {
		return sim.Input{At: time.Second, Host: operator.Name(1), Args: args}
	}
	c, err := New(config, sim.Plan{Inputs: []sim.Input{
		order("owner-13006", "SET", "{t0}a", "1"),
		order("owner-13006", "CLUSTER", "SETSLOT", "13006", "MIGRATING", "#node-1"),
		order("owner-13006", "MOVEKEYS", "13006", "@node-1", "10", "1000"),
	}})
	if err != nil {
		t.Fatal(err)
	}
	c.World.Run(10 * time.Second)
	var replies []string
	for _, line := range c.operators.Notes() {
		_, outcome, _ := strings.Cut(line.Text, " → ")
		reply, _, _ := strings.Cut(outcome, ", at ")
		replies = append(replies, reply)
	}
	if got, want := strings.Join(replies, "; "), `OK; OK; ["{t0}a"]; OK; []`; got != want {
		t.Errorf("the answers are %s, want %s", got, want)
	}
}

// While all members are down, a role does not go back to a node that has left the cluster. An
// operator who gave that node a slot would found a second cluster.
func TestRolesDoNotNameANodeThatHasLeft(t *testing.T) {
	config := DefaultConfig(1, 3, 0)
	config.Operators = 1
	config.Nodes[2].Share, config.Nodes[2].Follows = 0, 1
	order := func(at time.Duration, args ...string) sim.Input {
		return sim.Input{At: at, Host: operator.Name(1), Args: args}
	}
	c, err := New(config, sim.Plan{
		Inputs: []sim.Input{
			order(2*time.Second, "node-3", "CLUSTER", "FAILOVER"),
			order(4*time.Second, "node-1", "CLUSTER", "RESET", "SOFT"),
		},
		Faults: []sim.Fault{{At: 8 * time.Second, Kind: sim.FaultKill, Hosts: []string{"node-2", "node-3"}, For: 6 * time.Second}},
	})
	if err != nil {
		t.Fatal(err)
	}
	c.World.Run(9 * time.Second)
	for _, role := range []string{"other-13006", "owner-0", "primary-3"} {
		if index := c.env.IndexOf(role); index != 2 {
			t.Errorf("%s is node-%d, want node-3", role, index+1)
		}
	}
}

// An operator does not take a slot from a failed node that still runs, which the guarantees forbid.
// If that node stays cut off, the operator gives up in time for the run to end.
func TestOperatorLeavesTheSlotOfARunningNode(t *testing.T) {
	for _, unhealed := range []bool{false, true} {
		config := DefaultConfig(1, 3, 0)
		config.Operators = 1
		config.Chaos = 30 * time.Second
		config.FullCoverage = false
		config.Nodes[0].Unhealed = unhealed
		order := func(args ...string) sim.Input {
			return sim.Input{At: 20 * time.Second, Host: operator.Name(1), Args: args}
		}
		c, err := New(config, sim.Plan{
			Inputs: []sim.Input{
				order("node-2", "CLUSTER", "DELSLOTS", "4"),
				order("node-2", "CLUSTER", "ADDSLOTS", "4"),
				order("node-3", "CLUSTER", "DELSLOTS", "5"),
			},
			Faults: []sim.Fault{{At: time.Second, Kind: sim.FaultPartition, Hosts: []string{"node-1"}}},
		})
		if err != nil {
			t.Fatal(err)
		}
		c.chaos()
		c.heal()
		c.settle()
		if failure := c.World.Failure(); failure != nil {
			t.Errorf("unhealed %v: %v", unhealed, failure)
		}
		if shard, _ := c.facts.Nodes[1].State().Owner(4); shard.Primary != c.env.IDs[0] {
			t.Errorf("unhealed %v: the slot's owner is %v", unhealed, shard.Primary)
		}
	}
}
