package membership

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// releases tracks this node's proposals that unassign slots of its own shard, as DELSLOTS and
// CLUSTER RESET do.
//
// Invariant: the node does not serve such a slot until it has applied the outcome. The proposal may
// have committed while the node is cut off, and ADDSLOTS does not ask a node that is flagged as
// failed, so another shard may own the slot already.
//
// If the outcome is unknown, the node submits the proposal again, because it would otherwise refuse
// the slot forever after a lost one. All attempts have one ID, so raft applies only one of them
// within consensus.Window. Under a new ID, a late attempt could unassign the slot again after the
// release has ended.
//
// Releases are not stored. A restarted node serves only once its boot is registered, and from then
// on the releases of earlier boots are refused.
type releases struct {
	pending []*release
	// slots is the union of their slots.
	slots slots.Set
}

// release is a proposal that unassigns slots of this node's shard.
type release struct {
	id consensus.ProposalID
	// change is what the node submits if the outcome is unknown.
	change topology.Command
	// shard and epoch are what the change was made for.
	shard topology.ShardID
	epoch uint64
	// slots are those that it unassigns. They stay here if the shard loses them, because it may own
	// them again by the time the proposal commits.
	slots slots.Set
	// retryAt is when to submit the proposal again, or Never while an attempt is pending.
	retryAt time.Duration
}

// releaseRetryPause is the time between an unknown outcome and the next attempt.
const releaseRetryPause = 100 * time.Millisecond

// Releasing returns the slots that the node must not serve, because its proposal to unassign them
// may have committed. The caller must not modify them.
func (n *Node) Releasing() *slots.Set { return &n.releases.slots }

// tieReleasesToBoot returns the change with this boot's number in each command that unassigns the
// node's own slots.
func (n *Node) tieReleasesToBoot(change topology.Command) topology.Command {
	switch c := change.(type) {
	case topology.DeleteSlots:
		shard, _ := n.state.Shard(c.Shard)
		if shard.Primary == n.self && n.state.Format() >= topology.Format6 {
			c.Boot = n.Boot()
		}
		return c
	case topology.Batch:
		c.Commands = slices.Clone(c.Commands)
		for i, one := range c.Commands {
			c.Commands[i] = n.tieReleasesToBoot(one)
		}
		return c
	}
	return change
}

// trackRelease begins a release if a proposal that was just submitted is one. A replica has none:
// it would repeat a change for a failed primary after that primary has returned.
func (n *Node) trackRelease(p *proposal) {
	own, _ := n.state.ShardOf(n.self)
	if own.Primary != n.self {
		return
	}
	r := &release{id: p.id, change: p.change, shard: own.ID, retryAt: step.Never}
	r.include(p.change)
	if r.slots.Empty() {
		return
	}
	if unassignsOthers(p.change, own.ID) {
		// Their primary may have returned by the time a repetition commits. An empty change under
		// the same ID decides the outcome as well, because raft applies only one of the two.
		r.change = topology.DeleteSlots{Shard: own.ID, Epoch: own.Epoch}
	}
	done := p.done
	p.done = func(result topology.Result, err error) {
		n.onReleaseOutcome(r, err)
		done(result, err)
	}
	n.releases.pending = append(n.releases.pending, r)
	n.releases.slots = n.releases.slots.Union(r.slots)
	n.notifyReleasingChanged()
}

// unassignsOthers reports whether a change unassigns slots of another shard than own.
func unassignsOthers(change topology.Command, own topology.ShardID) bool {
	batch, _ := change.(topology.Batch)
	return slices.ContainsFunc(batch.Commands, func(one topology.Command) bool {
		deletion, deletes := one.(topology.DeleteSlots)
		return deletes && deletion.Shard != own
	})
}

// include records what a command, or each command of a batch, does to the shard's slots.
func (r *release) include(change topology.Command) {
	switch c := change.(type) {
	case topology.DeleteSlots:
		if c.Shard == r.shard {
			r.slots = r.slots.Union(c.Slots)
			r.epoch = c.Epoch
		}
	case topology.Batch:
		for i, one := range c.Commands {
			if deletion, ok := one.(topology.DeleteSlots); ok && i+1 < len(c.Commands) {
				deletion.Slots = deletion.Slots.Subtract(reassigned(&deletion, c.Commands[i+1]))
				one = deletion
			}
			r.include(one)
		}
	}
}

// reassigned returns the slots of a deletion that the next command of its batch is certain to give
// back. Any other AddSlots may be refused although the deletion takes effect.
func reassigned(deletion *topology.DeleteSlots, next topology.Command) slots.Set {
	add, adds := next.(topology.AddSlots)
	sameOwner := adds && add.Shard == deletion.Shard && add.Epoch == deletion.Epoch
	addsOthers := !add.Slots.Subtract(deletion.Slots).Empty()
	if !sameOwner || addsOthers {
		return slots.Set{}
	}
	return add.Slots
}

// onReleaseOutcome ends a release, or schedules its next attempt if the outcome is unknown.
func (n *Node) onReleaseOutcome(r *release, err error) {
	if err != nil {
		r.retryAt = n.at.Now + releaseRetryPause
		return
	}
	n.releases.endIf(func(other *release) bool { return other == r })
	n.notifyReleasingChanged()
}

func (n *Node) notifyReleasingChanged() {
	if n.options.ReleasingChanged != nil {
		n.options.ReleasingChanged()
	}
}

// advanceReleases submits again the releases whose outcome is unknown.
func (n *Node) advanceReleases() {
	for _, r := range n.releases.pending {
		if n.at.Now < r.retryAt {
			continue
		}
		p := &proposal{id: r.id, change: r.change, deadline: step.Never}
		p.repeated = true
		p.done = func(_ topology.Result, err error) { n.onReleaseOutcome(r, err) }
		if n.log.err != nil || n.raft.submit(p) != nil {
			r.retryAt = n.at.Now + releaseRetryPause
			continue
		}
		r.retryAt = step.Never
		n.proposals.pending = append(n.proposals.pending, p)
	}
}

// prune ends the releases that can no longer commit, because their shard has a new epoch or is
// gone.
func (rs *releases) prune(state *topology.State) {
	rs.endIf(func(r *release) bool {
		shard, exists := state.Shard(r.shard)
		return !exists || shard.Epoch > r.epoch
	})
}

// endIf drops the releases that have ended, and recomputes slots.
func (rs *releases) endIf(ended func(*release) bool) {
	rs.pending = slices.DeleteFunc(rs.pending, ended)
	rs.slots = slots.Set{}
	for _, r := range rs.pending {
		rs.slots = rs.slots.Union(r.slots)
	}
}

// deadline returns the time of the next attempt.
func (rs *releases) deadline() time.Duration {
	deadline := step.Never
	for _, r := range rs.pending {
		deadline = min(deadline, r.retryAt)
	}
	return deadline
}
