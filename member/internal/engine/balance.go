package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// balancer is the state of Options.Balance. A member only ever takes slots for itself, so none go
// to a member that has failed unnoticed, and the members need no leader. With State, it takes
// only those of failed members, and the mover does the rest.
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
	// former are the member's slots when it last had its share. It prefers them when it has lost them,
	// because the service may still have their data. They are kept in a file, as ranges.
	former slots.Set
}

const formerFile = "member.slots"

func (b *balancer) load(dir storage.Directory) error {
	if !b.enabled {
		return nil
	}
	text, err := readFile(dir, formerFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if b.former, err = slots.ParseSet(strings.TrimSpace(text)); err != nil {
		return fmt.Errorf("%s is damaged: %w", formerFile, err)
	}
	return nil
}

const (
	// balanceInterval is the time between two rounds.
	balanceInterval = 500 * time.Millisecond
	// patientRounds is how long a member leaves the slots of a failed one for the others to take.
	// They may not balance.
	patientRounds = 10
)

func (p *Process) balanceDeadline() time.Duration {
	slotsWait := p.mover != nil && p.mover.service.StartEmpty == nil
	if !p.balancer.enabled || p.view == nil || slotsWait || p.weight == 0 {
		return sim.Never
	}
	return p.balancer.nextAt
}

// balance claims what the member lacks of its share, if a round is due. The error is that of the
// disk.
func (p *Process) balance() error {
	b, state := &p.balancer, p.node.State()
	if p.at.Now < p.balanceDeadline() {
		return nil
	}
	b.nextAt = p.at.Now + balanceInterval
	live := slices.DeleteFunc(p.node.MemberIDs(), p.isDown)
	settled := slices.Equal(live, b.live)
	b.live = live
	// A member that is cut off declares the others failed, one by one. Its claim could be committed
	// when it is back.
	if !settled || !p.seesMajority() || p.stalls.stalled {
		b.orphanRounds = 0
		return nil
	}
	if b.claiming || p.leaving > 0 {
		return nil
	}
	own, _ := state.ShardOf(p.node.ID())
	if wanted := b.lacking(state, own.ID, p.mover == nil); !wanted.Empty() {
		b.claiming = true
		// One attempt, with no time for retries: the next round plans by the new configuration.
		p.transfer(&transfer{to: own.ID, rest: wanted, seen: state}, func(error) { b.claiming = false })
	} else if owned := p.owned(); owned != b.former && !owned.Empty() && p.mover == nil {
		b.former = owned
		return replaceFile(p.host.Disk(), formerFile, owned.String()+"\n")
	}
	return nil
}

// liveVoters counts the voters that the failure detector does not suspect.
func (l *local) liveVoters() (count int) {
	for _, id := range l.node.State().Voters() {
		if l.node.Health(id) == topology.Alive {
			count++
		}
	}
	return count
}

func (l *local) seesMajority() bool { return 2*l.liveVoters() > len(l.node.State().Voters()) }

// lacking returns the slots that a shard should take. Those of failed members come first. A live
// member loses only what it has above its share, so few slots move. A member without State takes
// slots from the others that have none, and one with State takes only those of failed members.
func (b *balancer) lacking(state *topology.State, own topology.ShardID, isStateless bool) (wanted slots.Set) {
	var orphans, surplus slots.Set
	shares := b.shares(state)
	for _, shard := range state.Shards() {
		owned := state.SlotsOf(shard.ID)
		if isStateless && movesState(state, shard.Primary) {
			continue
		}
		if !slices.Contains(b.live, shard.Primary) || isStateless && isWeightless(state, shard.Primary) {
			orphans = orphans.Union(owned)
		} else if shard.ID != own && isStateless {
			kept := lowestPreferring(owned, owned.Subtract(b.former), shares[shard.ID])
			surplus = surplus.Union(owned.Subtract(kept))
		}
	}
	if b.orphanRounds++; orphans.Empty() {
		b.orphanRounds = 0
	} else if b.orphanRounds > patientRounds {
		return orphans
	}
	lack := shares[own] - state.SlotsOf(own).Len()
	wanted = lowestPreferring(orphans, b.former, lack+1) // one more, because shares are rounded down
	return wanted.Union(lowestPreferring(surplus, b.former, lack-wanted.Len()))
}

// movesState reports whether a member's slots have state, which a member without State must not take from it.
func movesState(state *topology.State, id topology.NodeID) bool {
	n, _ := state.Node(id)
	return entryOf(&n).role == movesSlots
}

// shares returns how many slots are due to the shard of each live member, rounded down.
func (b *balancer) shares(state *topology.State) map[topology.ShardID]int {
	live := slices.DeleteFunc(slices.Clone(state.Nodes()), func(n topology.Node) bool { return !slices.Contains(b.live, n.ID) })
	total := 0
	for _, n := range live {
		total += weightOf(n)
	}
	shares := map[topology.ShardID]int{}
	for _, n := range live {
		shares[n.Shard] = Slots * weightOf(n) / max(total, 1)
	}
	return shares
}

// lowestPreferring is like lowest, but takes the slots that are also in preferred before the others.
func lowestPreferring(set, preferred slots.Set, count int) slots.Set {
	first := lowest(set.Intersect(preferred), count)
	return first.Union(lowest(set.Subtract(first), count-first.Len()))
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
