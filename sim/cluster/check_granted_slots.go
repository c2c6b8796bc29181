package cluster

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
)

// Invariant: a slot stays assigned after an acknowledged ADDSLOTS, unless the plan removes it.

// fulfilled notes what a command has led to: slots that were given to a node stay its own, until
// somebody takes them away.
func (c *Cluster) fulfilled(o *order) {
	words := make([][]byte, len(o.args))
	for i, arg := range o.args {
		words[i] = []byte(arg)
	}
	switch strings.ToUpper(o.args[0] + " " + o.args[min(1, len(o.args)-1)]) {
	case "CLUSTER ADDSLOTS", "CLUSTER ADDSLOTSRANGE":
		c.granted[o.node] = c.granted[o.node].Union(slotsNamed(words))
	}
}

// kept returns the slots that each node has, and that it was to be given. Of two that were given
// the same, while they were in clusters of their own, one keeps it.
func (c *Cluster) kept() (all slots.Set) {
	for i, d := range c.nodes {
		if d != nil && d.node != nil {
			shard, _ := d.node.State().ShardOf(c.ids[i])
			all = all.Union(c.planned("ADDSLOTS", i).Intersect(d.node.State().SlotsOf(shard.ID)))
		}
	}
	return all
}

// checkGranted checks that no slot was lost: what was given to a node, and acknowledged, is the
// node's own in the end, or that of another to whom it was given too, unless the plan has somebody
// take it away.
func (c *Cluster) checkGranted() error {
	e := c.expect()
	accounted := c.kept().Union(c.planned("DELSLOTS", -1))
	for i, granted := range c.granted {
		if !e.nodes[i] || granted.Empty() || c.apart[i] {
			continue
		}
		state := c.nodes[i].node.State()
		shard, _ := state.ShardOf(c.ids[i])
		owned := state.SlotsOf(shard.ID)
		if lost := granted.Subtract(owned).Subtract(accounted); !lost.Empty() {
			return fmt.Errorf("the slots %v were given to %s, which owns %v", lost, c.hosts[i].Name(), owned)
		}
	}
	return nil
}
