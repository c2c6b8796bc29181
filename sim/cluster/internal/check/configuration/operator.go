package configuration

import (
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// watchGranted checks that a slot stays with its node after an acknowledged ADDSLOTS, unless the
// plan removes it. If two nodes got a slot while they were separate clusters, one of them keeps it.
func watchGranted(run *facts.Run) {
	if run.Repairs {
		return
	}
	granted := make([]slots.Set, len(run.IDs))
	run.OperatorAnswered.Subscribe(func(r *facts.OperatorReply) {
		acknowledged := !r.TimedOut && r.Error == ""
		if acknowledged && strings.HasPrefix(strings.ToUpper(strings.Join(r.Args, " ")), "CLUSTER ADDSLOTS") {
			granted[r.Node] = granted[r.Node].Union(facts.SlotsNamed(r.Args))
		}
	})
	owned := func(n *facts.Node) slots.Set {
		shard, _ := n.State().ShardOf(run.IDs[n.Index])
		return n.State().SlotsOf(shard.ID)
	}
	run.Ended.Subscribe(func(end *facts.End) {
		accounted := end.Deleted
		for n := range run.Started {
			accounted = accounted.Union(end.Added[n.Index].Intersect(owned(n)))
		}
		for n := range run.Started {
			lost := granted[n.Index].Subtract(owned(n)).Subtract(accounted)
			if end.Healthy[n.Index] && !run.Leaving[n.Index] && !lost.Empty() {
				n.Failf("granted slots", "was assigned the slots %v, but now owns %v", lost, owned(n))
			}
		}
	})
}
