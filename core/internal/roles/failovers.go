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
	r.failovers, r.view.FailingOver, r.FailoverDeadline = nil, nil, step.Never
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
		if r.failovers = append(r.failovers, f); now < f.end {
			r.view.FailingOver, r.FailoverDeadline = append(r.view.FailingOver, f.primary), min(r.FailoverDeadline, f.end)
		}
	}
}
