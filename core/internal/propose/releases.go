package propose

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// This file tracks the slots that this node has proposed to unassign from its own shard.
//
// Invariant: the node does not serve such a slot until it knows the outcome. The proposal may have
// committed while the node is cut off, and ADDSLOTS does not ask a node that is flagged as failed,
// so another shard may own the slot already. If the outcome is unknown, the node proposes the
// change again, because it would otherwise refuse the slot forever after a lost proposal.

// release is a proposed change that unassigns slots of this node's shard.
type release struct {
	change topology.Command
	// shard and epoch are what the change was made for.
	shard topology.ShardID
	epoch uint64
	// slots are those that it unassigns and that the shard has owned ever since.
	slots slots.Set
	// retryAt is when to propose the change again, or Never while a proposal is pending.
	retryAt time.Duration
}

// releaseRetryPause is the time between an unknown outcome and the next proposal.
const releaseRetryPause = 100 * time.Millisecond

// include records what a command, or each command of a batch, does to the shard's slots.
func (r *release) include(change topology.Command) {
	switch c := change.(type) {
	case topology.DeleteSlots:
		if c.Shard == r.shard {
			r.slots = r.slots.Union(c.Slots)
			r.epoch = c.Epoch
		}
	case topology.AddSlots:
		if c.Shard == r.shard {
			r.slots = r.slots.Subtract(c.Slots)
		}
	case topology.Batch:
		for _, one := range c.Commands {
			r.include(one)
		}
	}
}

// submit proposes a change, and tracks it if it is a release.
func (p *Proposer) submit(change topology.Command, done func(topology.Result, error)) error {
	own, _ := p.cluster.State().ShardOf(p.cluster.ID())
	r := &release{change: change, shard: own.ID, retryAt: step.Never}
	r.include(change)
	err := p.cluster.Propose(change, func(result topology.Result, err error) {
		if add, adds := change.(topology.AddSlots); adds && result.Changed {
			p.onAssigned(add.Slots)
		}
		p.onReleaseOutcome(r, err)
		done(result, err)
	})
	if err == nil && !r.slots.Empty() {
		p.releases = append(p.releases, r)
		p.updateReleasing()
	}
	return err
}

// onReleaseOutcome ends a release, or schedules its next proposal if the outcome is unknown.
func (p *Proposer) onReleaseOutcome(r *release, err error) {
	switch {
	case !slices.Contains(p.releases, r):
	case err != nil:
		r.retryAt = p.at.Now + releaseRetryPause
		p.dirty.Cluster = true
	default:
		r.slots = slots.Set{}
		p.updateReleasing()
	}
}

// onAssigned ends the release of slots that ADDSLOTS has assigned, so that no retry undoes that.
// The node may have skipped the configuration in which they had no owner.
func (p *Proposer) onAssigned(assigned slots.Set) {
	for _, r := range p.releases {
		r.slots = r.slots.Subtract(assigned)
	}
	p.updateReleasing()
}

// OnConfig ends the releases that have committed, or that a new epoch has fenced.
func (p *Proposer) OnConfig() {
	state := p.cluster.State()
	for _, r := range p.releases {
		r.slots = r.slots.Intersect(state.SlotsOf(r.shard))
		if shard, _ := state.Shard(r.shard); shard.Epoch > r.epoch {
			r.slots = slots.Set{}
		}
	}
	p.updateReleasing()
}

// updateReleasing drops the releases that have no slots left, and recomputes releasing.
func (p *Proposer) updateReleasing() {
	if len(p.releases) == 0 {
		return
	}
	p.releases = slices.DeleteFunc(p.releases, func(r *release) bool { return r.slots.Empty() })
	p.releasing = slots.Set{}
	for _, r := range p.releases {
		p.releasing = p.releasing.Union(r.slots)
	}
	p.ReleasingChanged()
}

// Releasing returns the slots that the node must not serve, because its proposal to unassign them
// may have committed. The caller must not modify them.
func (p *Proposer) Releasing() *slots.Set { return &p.releasing }

// Advance proposes again the releases whose outcome is unknown.
func (p *Proposer) Advance() {
	for _, r := range p.releases {
		if p.at.Now < r.retryAt {
			continue
		}
		r.retryAt = step.Never
		err := p.cluster.Propose(r.change, func(_ topology.Result, err error) { p.onReleaseOutcome(r, err) })
		if err != nil {
			r.retryAt = p.at.Now + releaseRetryPause
		}
	}
}

// Deadline returns when Advance has something to do next, or Never.
func (p *Proposer) Deadline() time.Duration {
	deadline := step.Never
	for _, r := range p.releases {
		deadline = min(deadline, r.retryAt)
	}
	return deadline
}
