package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
)

// With five healthy voters, a change proposed at the leader takes one round trip and one sync.
// Concurrent changes take no longer, because they share each voter's sync.
func TestAChangeTakesOneRoundTripAndOneSync(t *testing.T) {
	const (
		flight, disk = 20 * time.Millisecond, 10 * time.Millisecond
		// spread is more than the disks' jitter, and less than another sync or message delay.
		spread = 5 * time.Millisecond
	)
	for _, changes := range []int{1, 20} {
		config := DefaultConfig(1, 5, 0)
		config.Operators, config.Described = changes, true
		config.Network.Latency, config.Network.Jitter = flight, 0
		for i := range config.Nodes {
			config.Nodes[i].DiskLatency = disk
		}
		c, err := New(config, sim.Plan{})
		if err != nil {
			t.Fatal(err)
		}
		c.World.Run(8 * time.Second) // the cluster is idle by then
		leader := c.leader(t)
		if err := c.World.Load(delSlotsPlan(c, leader, changes)); err != nil {
			t.Fatal(err)
		}
		version, last := leader.State().Version, leader.Consensus().Progress().Last
		written := func() bool { return leader.Consensus().Progress().Last > last }
		if !c.World.RunUntil(10*time.Second, written) {
			t.Fatal("no change was proposed", c.World.Report("").Detail)
		}
		begin := c.World.Now()
		c.World.RunUntil(10*time.Second, func() bool { return leader.State().Version >= version+uint64(changes) })
		if took := c.World.Now() - begin; took < 2*flight+disk || took > 2*flight+disk+spread {
			t.Errorf("%d changes took %v, not %v", changes, took, 2*flight+disk)
		}
	}
}

// leader returns the raft leader of five voters.
func (c *Cluster) leader(t *testing.T) *facts.Node {
	t.Helper()
	for _, n := range c.facts.Nodes {
		if n.Consensus().Leader() == n.ID() && len(n.State().Voters()) == 5 {
			return n
		}
	}
	t.Fatal("there is no leader with five voters")
	return nil
}

// delSlotsPlan returns a plan in which each operator removes one slot from a node, all at once.
func delSlotsPlan(c *Cluster, from *facts.Node, count int) (plan sim.Plan) {
	slot, owned := slots.Slot(0), from.Owned()
	for i := range count {
		slot, _ = owned.Next(slot)
		plan.Inputs = append(plan.Inputs, sim.Input{
			At: c.World.Now() + time.Second, Host: operator.Name(i + 1),
			Args: []string{from.Host.Name(), "CLUSTER", "DELSLOTS", fmt.Sprint(slot)},
		})
		slot++
	}
	return plan
}
