package engine

import (
	"errors"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

var errNoHeir = errors.New("member: no other member is alive to take the slots")

// Leave is [Member.Leave] with a callback. After it has succeeded, the Process does nothing more.
func (p *Process) Leave(done func(error)) {
	p.leaving++
	p.change(func(err error) {
		p.leaving--
		done(err)
	}, p.markLeaving)
}

// markLeaving marks the member as draining in the configuration, and then leaves. Other members
// that leave then give it no slots, and it is not chosen as a voter.
func (p *Process) markLeaving(finish func(error)) {
	state := p.node.State()
	if len(state.Nodes()) == 1 || state.Format() < topology.Format8 {
		p.leave(p.at.Now+retryTime, finish)
		return
	}
	// The member can leave without the mark, which raft refuses if there are too many.
	err := p.node.Propose(topology.SetDraining(p.node.ID(), true), func(_ topology.Result, err error) {
		if err != nil {
			finish(outcome(nil, err))
			return
		}
		p.leave(p.at.Now+retryTime, finish)
	})
	if err != nil {
		finish(outcome(err, nil))
	}
}

// unmarkLeaving removes the mark of a Leave that has failed, or that a crash has ended.
func (p *Process) unmarkLeaving() {
	if p.leaving == 0 && !p.unmarking && p.view != nil && slices.Contains(p.node.State().Draining(), p.node.ID()) {
		done := func(topology.Result, error) { p.unmarking = false }
		p.unmarking = p.node.Propose(topology.SetDraining(p.node.ID(), false), done) == nil
	}
}

// leave gives the member's slots away and removes it. If it is given slots meanwhile, it begins again,
// until retryUntil.
func (p *Process) leave(retryUntil time.Duration, finish func(error)) {
	if len(p.node.State().Nodes()) == 1 {
		finish(errors.New("member: the last member cannot leave"))
		return
	}
	if p.placer != nil && !p.placer.isSpare() {
		p.placer.drain(func(err error) {
			if err != nil {
				finish(err)
				return
			}
			p.leave(p.at.Now+retryTime, finish)
		})
		return
	}
	if !p.owned().Empty() {
		p.giveAllAway(func(err error) {
			if err != nil && !errors.Is(err, ErrConflict) {
				finish(err)
				return
			}
			p.leave(p.at.Now+retryTime, finish)
		})
		return
	}
	if err := p.node.MayReset(); err != nil {
		finish(outcome(err, nil))
		return
	}
	p.node.Reset(false, func(err error) {
		refusal, refused := errors.AsType[*topology.Refusal](err)
		switch {
		case refused && refusal.Reason == topology.NodeServes && p.at.Now < retryUntil:
			p.leave(retryUntil, finish)
		case refused:
			finish(outcome(err, nil))
		case err != nil:
			finish(outcome(nil, err))
		default:
			// or it would join its seeds again
			p.outcomes = append(p.outcomes, p.stop)
			finish(nil)
		}
	})
}

func (p *Process) giveAllAway(done func(error)) {
	if p.mover != nil {
		p.mover.give(&handover{finish: func(err error) {
			if err != nil {
				done(err)
				return
			}
			// The others stop sending requests here before the member is gone.
			p.node.AfterPropagation(func() { done(nil) })
		}})
		return
	}
	heir, found := p.heir()
	if !found {
		done(errNoHeir)
		return
	}
	p.transfer(p.newTransfer(heir.ID, p.owned(), p.node.State()), done)
}

// heir returns the shard of the other live member that has the fewest slots and is not leaving. If
// all are, it returns the one with the lowest ID, so that the slots do not go round. A member of
// weight 0 is no heir.
func (p *Process) heir() (heir topology.Shard, found bool) {
	state, self := p.node.State(), p.node.ID()
	leaving := state.Draining()
	isLive := func(id topology.NodeID) bool {
		return id != self && p.health(id) == topology.Alive && !isWeightless(state, id)
	}
	for _, shard := range state.Shards() {
		stays := isLive(shard.Primary) && !slices.Contains(leaving, shard.Primary)
		if stays && (!found || state.SlotsOf(shard.ID).Len() < state.SlotsOf(heir.ID).Len()) {
			heir, found = shard, true
		}
	}
	if i := slices.IndexFunc(leaving, isLive); !found && i >= 0 && leaving[i].Compare(self) < 0 {
		return state.ShardOf(leaving[i])
	}
	return heir, found
}
