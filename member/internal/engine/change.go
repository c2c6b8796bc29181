package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

var (
	// ErrConflict means that a slot does not have the owner that the caller has seen, because
	// another change came first. The slots of other owners may have moved. Look at the view again.
	ErrConflict = errors.New("member: a slot has another owner by now")
	// ErrUnknown means that no majority of the voters has answered in time or, for Write, that the
	// replicas have not. The change may still take effect.
	ErrUnknown = errors.New("member: the outcome is unknown")
	// ErrNotRunning means that the member has not joined a cluster yet, or has stopped.
	ErrNotRunning = errors.New("member: not running")
)

// Claim is [Member.Claim] with a callback.
func (p *Process) Claim(ranges []Range, done func(error)) {
	p.change(done, func(finish func(error)) {
		if err := p.mayClaim(ranges); err != nil {
			finish(err)
			return
		}
		p.beginTransfer(p.view.Self, ranges, finish)
	})
}

// mayClaim returns an error if a claim would discard the state of a member that has not failed.
func (p *Process) mayClaim(ranges []Range) error {
	set, err := toSet(ranges)
	if err != nil || p.weight == 0 { // beginTransfer refuses a gateway
		return err
	}
	for _, m := range p.view.Members {
		shard, _ := p.view.shardOf(m.ID)
		hasState := p.mover != nil || movesState(p.view.state, shard.Primary)
		if hasState && m.ID != p.view.Self && !p.isDown(shard.Primary) && set.Overlaps(p.view.state.SlotsOf(shard.ID)) {
			return fmt.Errorf("member: a claim would discard the state of %s, which has not failed; call HandOver there", m.ID)
		}
	}
	return nil
}

// HandOver is [Member.HandOver] with a callback.
func (p *Process) HandOver(to ID, ranges []Range, done func(error)) {
	p.change(done, func(finish func(error)) {
		if set, err := toSet(ranges); err == nil && !set.Subtract(p.owned()).Empty() {
			finish(ErrConflict)
			return
		}
		p.beginTransfer(to, ranges, finish)
	})
}

// Remove is [Member.Remove] with a callback.
func (p *Process) Remove(id ID, done func(error)) {
	p.change(done, func(finish func(error)) {
		switch shard, known := p.view.shardOf(id); {
		case !known:
			finish(fmt.Errorf("member: there is no member %q", id))
		case id == p.view.Self:
			finish(errors.New("member: a member cannot remove itself; use Leave"))
		case p.placer != nil:
			p.placer.remove(p.view.nodeOf(id), finish)
		case len(p.view.SlotsOf(id)) > 0:
			finish(fmt.Errorf("member: %s still owns slots; claim them first", id))
		default:
			p.node.ForgetNode(shard.Primary, func(result topology.Result, err error) { finish(outcome(result.Err, err)) })
		}
	})
}

// SetMetadata is [Member.SetMetadata].
func (p *Process) SetMetadata(metadata string) error {
	if p.stopped {
		return ErrNotRunning
	}
	err := announceMetadata(&p.settings, metadata)
	if err == nil {
		p.step(p.node.Reconfigure)
	}
	return err
}

// change runs begin in a step, and passes its outcome to done after the step that produces it.
func (p *Process) change(done func(error), begin func(finish func(error))) {
	if p.stopped || p.view == nil {
		done(ErrNotRunning)
		return
	}
	p.step(func() {
		begin(func(err error) { p.outcomes = append(p.outcomes, func() { done(err) }) })
	})
}

func (l *local) owned() slots.Set {
	own, _ := l.node.State().ShardOf(l.node.ID())
	if own.Primary != l.node.ID() {
		return slots.Set{}
	}
	return l.node.State().SlotsOf(own.ID)
}

func toSet(ranges []Range) (set slots.Set, err error) {
	for _, r := range ranges {
		if r.First < 0 || r.First > r.Last || r.Last >= Slots {
			return set, fmt.Errorf("member: %d-%d is not a range of slots from 0 to %d", r.First, r.Last, Slots-1)
		}
		set.AddRange(slots.Range{First: slots.Slot(r.First), Last: slots.Slot(r.Last)})
	}
	return set, nil
}

// outcome converts the two errors of a proposal: the reason why raft refused it, and the reason why
// its result is not known.
func outcome(refusal, failure error) error {
	switch {
	case failure != nil:
		return fmt.Errorf("%w: %s", ErrUnknown, strings.TrimPrefix(failure.Error(), "ERR "))
	case refusal != nil:
		return errors.New("member: " + strings.TrimPrefix(refusal.Error(), "ERR "))
	}
	return nil
}

// A transfer moves slots to a member, without their state.
type transfer struct {
	to   topology.ShardID
	rest slots.Set
	// seen is the configuration in which the caller has seen the slots' owners.
	seen *topology.State
	// retryUntil is when the transfer stops repeating a proposal that another change has overtaken.
	retryUntil time.Duration
}

const (
	// retryTime bounds a transfer in a cluster that never stops changing.
	retryTime = time.Minute
	// maxSources is the number of owners whose slots fit into one proposal: each takes two
	// commands, after the guard and the new epoch.
	maxSources = (topology.MaxBatch - 2) / 2
)

// newTransfer returns a transfer that retries.
func (p *Process) newTransfer(to topology.ShardID, set slots.Set, seen *topology.State) *transfer {
	return &transfer{to: to, rest: set, seen: seen, retryUntil: p.at.Now + retryTime}
}

func (p *Process) beginTransfer(to ID, ranges []Range, finish func(error)) {
	set, err := toSet(ranges)
	target, known := p.view.shardOf(to)
	switch {
	case err != nil:
		finish(err)
	case !known:
		finish(fmt.Errorf("member: there is no member %q", to))
	case isWeightless(p.view.state, target.Primary):
		finish(fmt.Errorf("member: %s takes no slots, because %w", to, errWeightless))
	case p.mover != nil && to != p.view.Self:
		p.mover.give(&handover{to: target.Primary, rest: set, finish: finish})
	default:
		if err := p.mover.recordClaim(set.Subtract(p.owned())); err != nil {
			finish(fmt.Errorf("member: %w", err))
			return
		}
		p.transfer(p.newTransfer(target.ID, set, p.view.state), finish)
	}
}

// transfer proposes the next part of a transfer, and continues when that has an outcome.
//
// A proposal applies only to the configuration that it was made for, and has no effect otherwise.
// Of several that race, one therefore always succeeds, and the others try again.
func (p *Process) transfer(t *transfer, finish func(error)) {
	state := p.node.State()
	t.rest = t.rest.Subtract(state.SlotsOf(t.to))
	if t.rest.Empty() {
		finish(nil)
		return
	}
	change, moved, ok := t.nextChange(state, p.host.Random("member"))
	if !ok {
		finish(ErrConflict)
		return
	}
	// A move whose source has failed stays in the configuration, and would make raft refuse the change.
	if i := slices.IndexFunc(state.Migrations(), func(m topology.Migration) bool { return m.Slots.Overlaps(moved) }); i >= 0 {
		running := state.Migrations()[i]
		change, moved = state.Guard(topology.EndMigration{Name: running.Name, Attempt: running.Attempt}), slots.Set{}
	}
	err := p.node.Propose(change, func(result topology.Result, err error) {
		refusal, refused := errors.AsType[*topology.Refusal](result.Err)
		switch {
		case err != nil || refused && refusal.Reason != topology.StaleVersion:
			finish(outcome(result.Err, err))
		case !refused:
			t.rest = t.rest.Subtract(moved)
			p.transfer(t, finish)
		case p.at.Now < t.retryUntil:
			p.transfer(t, finish)
		default:
			finish(fmt.Errorf("%w, or other changes kept coming first", ErrConflict))
		}
	})
	if err != nil {
		finish(outcome(err, nil))
	}
}

// nextChange returns the change that moves the slots of up to maxSources owners, and those slots.
// It returns false if one of them has another owner than the caller has seen.
//
// The change raises the target's epoch above all others. Then it begins and at once commits a
// migration from each owner, since there are no keys to copy.
func (t *transfer) nextChange(state *topology.State, names *random.Stream) (change topology.Batch, moved slots.Set, ok bool) {
	target, member := state.Shard(t.to)
	if !member {
		return change, moved, false
	}
	bump := topology.BumpEpoch{Shard: t.to, Epoch: target.Epoch}
	change = state.Guard(bump)
	state, _ = state.Apply(bump)
	target, _ = state.Shard(t.to)
	targetNode, _ := state.Node(target.Primary)
	for range maxSources {
		rest := t.rest.Subtract(moved)
		first, more := rest.Next(0)
		if !more {
			break
		}
		seen, _ := t.seen.Owner(first)
		set := rest.Intersect(t.seen.SlotsOf(seen.ID))
		if set.Empty() || !set.Subtract(state.SlotsOf(seen.ID)).Empty() {
			return change, moved, false
		}
		source, _ := state.Shard(seen.ID)
		sourceNode, _ := state.Node(source.Primary)
		begin := topology.BeginMigration{
			Attempt: 1, Slots: set,
			Source: source.ID, SourceEpoch: source.Epoch, SourceBoot: sourceNode.Boot, Target: t.to, TargetEpoch: target.Epoch,
		}
		names.Fill(begin.Name[:])
		commit := topology.CommitMigration{Name: begin.Name, Attempt: 1, TargetBoot: targetNode.Boot}
		change.Commands = append(change.Commands, begin, commit)
		moved = moved.Union(set)
	}
	return change, moved, true
}
