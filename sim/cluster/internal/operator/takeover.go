package operator

import (
	"slices"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// StopReplacedPrimary is called after each step of a node. An operator may have chosen that node
// for TAKEOVER by its role, and the command may have waited until the primary serves without it.
// The operator then stops the primary, as the guarantees require.
func (g *Group) StopReplacedPrimary(n *facts.Node) {
	if repl := n.Replication(); repl == nil || !repl.TakesOver() {
		return
	}
	byRole := slices.ContainsFunc(g.operators, func(o *operator) bool {
		if o == nil || o.idle() || o.queue[0].node != n.Index || !slices.Contains(o.queue[0].args, "TAKEOVER") {
			return false
		}
		kind, _ := layout.CutNumber(o.queue[0].host)
		return kind == "successor" || kind == "primary"
	})
	shard, _ := n.State().ShardOf(n.ID())
	if byRole && g.env.ServesWithout(&shard, n.ID()) {
		primary := g.env.Facts.Running(shard.Primary)
		g.env.RecordStop(primary.Index)
		g.env.Hosts[primary.Index].Crash("stopped")
	}
}
