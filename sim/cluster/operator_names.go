package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// stopReplacedPrimary is called after each step of a node. An operator may have chosen that node
// for TAKEOVER by its role, and the command may have waited until the primary serves without it.
// The operator then stops the primary, as the guarantees require.
func (c *Cluster) stopReplacedPrimary(n *facts.Node) {
	if repl := n.Replication(); repl == nil || !repl.TakesOver() {
		return
	}
	byRole := slices.ContainsFunc(c.operators, func(o *operator) bool {
		if o == nil || o.idle() || o.queue[0].node != n.Index || !slices.Contains(o.queue[0].args, "TAKEOVER") {
			return false
		}
		kind, _ := layout.CutNumber(o.queue[0].host)
		return kind == "successor" || kind == "primary"
	})
	shard, _ := n.State().ShardOf(n.ID())
	if byRole && c.env.ServesWithout(&shard, n.ID()) {
		primary := c.facts.Running(shard.Primary)
		c.env.RecordStop(primary.Index)
		c.env.Hosts[primary.Index].Crash("stopped")
	}
}

// resolve replaces an argument such as "@node-1" or "#node-1" with the address or ID.
func (c *Cluster) resolve(arg string) string {
	if len(arg) < 2 || (arg[0] != '@' && arg[0] != '#') {
		return arg
	}
	i := c.env.IndexOf(arg[1:])
	switch {
	case i < 0:
		return arg
	case arg[0] == '@':
		return c.env.Hosts[i].Address().String()
	}
	return c.env.IDs[i].String()
}
