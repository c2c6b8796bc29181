package cluster

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
)

// Invariant: a slot stays assigned after an acknowledged ADDSLOTS, unless the plan removes it.

// recordGranted records the slots of an acknowledged ADDSLOTS.
func (c *Cluster) recordGranted(o *operatorCommand) {
	words := make([][]byte, len(o.args))
	for i, arg := range o.args {
		words[i] = []byte(arg)
	}
	switch strings.ToUpper(o.args[0] + " " + o.args[min(1, len(o.args)-1)]) {
	case "CLUSTER ADDSLOTS", "CLUSTER ADDSLOTSRANGE":
		c.granted[o.node] = c.granted[o.node].Union(slotsNamed(words))
	}
}

// keptSlots returns the slots owned by a node to which the plan assigns them. If two nodes got the
// same slot while they were separate clusters, one of them keeps it.
func (c *Cluster) keptSlots() (all slots.Set) {
	for i, d := range c.nodes {
		if d != nil && d.node != nil {
			shard, _ := d.node.State().ShardOf(c.ids[i])
			all = all.Union(c.plannedSlots("ADDSLOTS", i).Intersect(d.node.State().SlotsOf(shard.ID)))
		}
	}
	return all
}

// checkGranted checks that every granted slot ends up with its node, or with another node that was
// also given it.
func (c *Cluster) checkGranted() error {
	if c.Config.repairs() {
		return nil // the cluster moves slots by itself
	}
	e := c.expect()
	accounted := c.keptSlots().Union(c.plannedSlots("DELSLOTS", -1))
	for i, granted := range c.granted {
		if !e.nodes[i] || granted.Empty() || c.leaving[i] {
			continue
		}
		state := c.nodes[i].node.State()
		shard, _ := state.ShardOf(c.ids[i])
		owned := state.SlotsOf(shard.ID)
		if lost := granted.Subtract(owned).Subtract(accounted); !lost.Empty() {
			return fmt.Errorf("slots %v were assigned to %s, but it now owns %v", lost, c.hosts[i].Name(), owned)
		}
	}
	return nil
}
