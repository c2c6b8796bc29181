package configuration

import (
	"cmp"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// WatchOperators checks that, until the first fault, a node answers every operator's command and
// knows its outcome. The check is so cheap that unchecked runs have it too.
func WatchOperators(run *facts.Run) {
	handedOver := false
	run.Committed.Subscribe(func(c *facts.Change) {
		for _, shard := range c.After.Shards() {
			was, existed := c.Before.Shard(shard.ID)
			handedOver = handedOver || (existed && was.Primary != shard.Primary)
		}
	})
	run.OperatorAnswered.Subscribe(func(r *facts.OperatorReply) {
		name, command := run.Hosts[r.Node].Name(), strings.Join(r.Args, " ")
		// A node that is leaving the cluster may never learn the outcome of its proposal.
		leaving := spec.Leaving.If(run.Leaving[r.Node])
		deposed := spec.Deposed.If(handedOver && strings.Contains(r.Error, "has taken over"))
		mayNotKnow := cmp.Or(spec.HastyProposals.If(run.HastyProposals), leaving, deposed)
		switch {
		case r.TimedOut > 0 && run.MustBePrompt():
			run.Failf("unanswered command", "%s did not answer %q within %v, although there has been no fault", name, command, r.TimedOut)
		case strings.Contains(r.Error, "outcome is unknown") && run.MustBePromptUnder(mayNotKnow):
			run.Failf("unknown outcome", "%s replied %q to %q, although there has been no fault", name, r.Error, command)
		}
	})
}

// watchGranted checks that a slot stays with its node after an acknowledged ADDSLOTS, unless the
// plan removes it. If two nodes got a slot while they were separate clusters, one of them keeps it.
func watchGranted(run *facts.Run) {
	if run.Repairs {
		return
	}
	granted := make([]slots.Set, len(run.IDs))
	run.OperatorAnswered.Subscribe(func(r *facts.OperatorReply) {
		acknowledged := r.TimedOut == 0 && r.Error == ""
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
