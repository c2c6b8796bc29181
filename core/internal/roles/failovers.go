package roles

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file keeps one shard's failover from disturbing the clients of the others. Under
// cluster-require-full-coverage a failed primary takes the whole cluster down, but its slots are
// not lost while an in-sync replica is about to take over. The wait is bounded, because that
// replica may be unable or configured not to.

// failover is a shard whose primary has failed and that could replace it.
type failover struct {
	primary wire.NodeID
	// end is when the shard counts as down after all.
	end time.Duration
}

// UpdateFailovers recomputes view.FailingOver. A failover that begins now may take the timeout.
func (r *Roles) UpdateFailovers(now, timeout time.Duration) {
	state, before := r.cluster.State(), r.failovers
	live := func(id wire.NodeID) bool { return r.cluster.Health(id) != topology.Failed }
	r.failovers = nil
	r.view.FailingOver = nil
	r.FailoverDeadline = step.Never
	shards := state.Shards()
	for i := range shards {
		shard := &shards[i]
		if live(shard.Primary) || !slices.ContainsFunc(shard.InSync, live) || !state.HasQuorum(live) {
			continue
		}
		f := failover{shard.Primary, now + timeout}
		if at := slices.IndexFunc(before, func(old failover) bool { return old.primary == f.primary }); at >= 0 {
			f = before[at]
		}
		r.failovers = append(r.failovers, f)
		if now < f.end {
			r.view.FailingOver = append(r.view.FailingOver, f.primary)
			r.FailoverDeadline = min(r.FailoverDeadline, f.end)
		}
	}
}
