package member

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// balancer is the state of Options.Balance. A member only ever takes slots for itself, so none go
// to a member that has failed unnoticed, and the members need no leader.
type balancer struct {
	enabled bool
	// nextAt is when the next round is due.
	nextAt time.Duration
	// live are the members that had not failed in the last round.
	live []topology.NodeID
	// orphanRounds counts the rounds in a row in which failed members owned slots.
	orphanRounds int
	// claiming is set while the balancer's claim is pending.
	claiming bool
}

const (
	// balanceInterval is the time between two rounds.
	balanceInterval = 500 * time.Millisecond
	// patientRounds is how long a member leaves the slots of a failed one for the others to take.
	// They may not balance.
	patientRounds = 10
)

func (p *Process) balanceDeadline() time.Duration {
	if !p.balancer.enabled || p.view == nil {
		return sim.Never
	}
	return p.balancer.nextAt
}

// balance claims what the member lacks of its share, if a round is due.
func (p *Process) balance() {
	b, state := &p.balancer, p.node.State()
	if p.at.Now < p.balanceDeadline() {
		return
	}
	b.nextAt = p.at.Now + balanceInterval
	isFailed := func(id topology.NodeID) bool { return p.node.Health(id) == topology.Failed }
	live := slices.DeleteFunc(p.node.MemberIDs(), isFailed)
	settled := slices.Equal(live, b.live)
	b.live = live
	// A member that is cut off declares the others failed, one by one. Its claim could be committed
	// when it is back.
	isSilent := func(id topology.NodeID) bool { return p.node.Health(id) != topology.Alive }
	hasMajority := 2*len(slices.DeleteFunc(slices.Clone(state.Voters()), isSilent)) > len(state.Voters())
	if !settled || !hasMajority {
		b.orphanRounds = 0
		return
	}
	if b.claiming || p.leaving > 0 {
		return
	}
	own, _ := state.ShardOf(p.node.ID())
	if wanted := b.lacking(state, own.ID); !wanted.Empty() {
		b.claiming = true
		// One attempt, with no time for retries: the next round plans by the new configuration.
		p.transfer(&transfer{to: own.ID, rest: wanted, seen: state}, func(error) { b.claiming = false })
	}
}

// lacking returns the slots that a shard should take. Those of failed members come first. A live
// member loses only what it has above its share, so few slots move.
func (b *balancer) lacking(state *topology.State, own topology.ShardID) (wanted slots.Set) {
	var orphans, surplus slots.Set
	share := Slots / len(b.live)
	for _, shard := range state.Shards() {
		owned := state.SlotsOf(shard.ID)
		if !slices.Contains(b.live, shard.Primary) {
			orphans = orphans.Union(owned)
		} else if shard.ID != own {
			surplus = surplus.Union(owned.Subtract(lowest(owned, share)))
		}
	}
	if b.orphanRounds++; orphans.Empty() {
		b.orphanRounds = 0
	} else if b.orphanRounds > patientRounds {
		return orphans
	}
	lack := share - state.SlotsOf(own).Len()
	wanted = lowest(orphans, lack+1) // one more, because share is rounded down
	return wanted.Union(lowest(surplus, lack-wanted.Len()))
}

// lowest returns the first slots of a set, at most count of them.
func lowest(set slots.Set, count int) (first slots.Set) {
	for _, r := range set.Ranges() {
		if count <= 0 {
			break
		}
		first.AddRange(slots.Range{First: r.First, Last: r.First + slots.Slot(min(count, r.Len())-1)})
		count -= r.Len()
	}
	return first
}
