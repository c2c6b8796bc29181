package engine

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// forgetter is the state of Options.ForgetAfter.
type forgetter struct {
	after time.Duration
	// failedAt has the time since which each failed member has been so, while this one saw a majority.
	failedAt map[topology.NodeID]time.Duration
	nextAt   time.Duration
	// forgetting is set while a removal is pending.
	forgetting bool
}

func (p *Process) forgetDeadline() time.Duration {
	if p.forgetter.after == 0 || p.view == nil {
		return sim.Never
	}
	return p.forgetter.nextAt
}

// forgetFailed removes a member that has been failed for long enough and has no state that counts.
func (p *Process) forgetFailed() {
	f, state, now := &p.forgetter, p.node.State(), p.at.Now
	if now < p.forgetDeadline() {
		return
	}
	f.nextAt = now + balanceInterval
	earlier := f.failedAt
	f.failedAt = map[topology.NodeID]time.Duration{}
	if !p.seesMajority() { // it may be this member that is cut off
		return
	}
	for _, n := range state.Nodes() {
		if p.node.Health(n.ID) != topology.Failed {
			continue
		}
		since, known := earlier[n.ID]
		if !known {
			since = now
		}
		f.failedAt[n.ID] = since
		shard, _ := state.Shard(n.Shard)
		mayHaveState := !state.SlotsOf(n.Shard).Empty() && slices.Contains(shard.InSync, n.ID)
		if now-since >= f.after && !mayHaveState && !f.forgetting {
			f.forgetting = true
			// After a failure, the next round tries again.
			p.node.ForgetNode(n.ID, func(topology.Result, error) { f.forgetting = false })
		}
	}
}
