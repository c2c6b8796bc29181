package member

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

var (
	// ErrConflict means that a slot does not have the owner that the caller has seen, because
	// another change came first. The slots of other owners may have moved. Look at the view again.
	ErrConflict = errors.New("member: a slot has another owner by now")
	// ErrUnknown means that no majority of the voters has answered in time. The change may still be
	// committed.
	ErrUnknown = errors.New("member: the outcome is unknown")
	// ErrNotRunning means that the member has not joined a cluster yet, or has stopped.
	ErrNotRunning = errors.New("member: not running")
)

// Claim is [Member.Claim] with a callback.
func (p *Process) Claim(ranges []Range, done func(error)) {
	p.change(done, func(finish func(error)) { p.beginTransfer(p.view.Self, ranges, finish) })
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
		case len(p.view.SlotsOf(id)) > 0:
			finish(fmt.Errorf("member: %s still owns slots; claim them first", id))
		default:
			p.node.ForgetNode(shard.Primary, func(result topology.Result, err error) { finish(outcome(result.Err, err)) })
		}
	})
}

// Leave is [Member.Leave] with a callback. After it has succeeded, the Process does nothing more.
func (p *Process) Leave(done func(error)) { p.change(done, p.leave) }

func (p *Process) leave(finish func(error)) {
	if len(p.node.State().Nodes()) == 1 {
		finish(errors.New("member: the last member cannot leave"))
		return
	}
	if owned := p.owned(); !owned.Empty() {
		heir, found := p.heir()
		if !found {
			finish(errors.New("member: no other member is alive to take the slots"))
			return
		}
		p.transfer(&transfer{to: heir.ID, rest: owned, seen: p.node.State()}, func(err error) {
			if err != nil && !errors.Is(err, ErrConflict) {
				finish(err)
				return
			}
			p.leave(finish) // it may have been given more slots meanwhile
		})
		return
	}
	if err := p.node.MayReset(); err != nil {
		finish(outcome(err, nil))
		return
	}
	p.node.Reset(false, func(err error) {
		if _, refused := errors.AsType[*topology.Refusal](err); refused {
			finish(outcome(err, nil))
			return
		}
		if err == nil {
			// or it would join its seeds again
			p.outcomes = append(p.outcomes, func() { p.stopped = true })
		}
		finish(outcome(nil, err))
	})
}

// heir returns the shard of the other live member that has the fewest slots.
func (p *Process) heir() (heir topology.Shard, found bool) {
	state := p.node.State()
	for _, shard := range state.Shards() {
		if shard.Primary != p.node.ID() && p.node.Health(shard.Primary) == topology.Alive &&
			(!found || state.SlotsOf(shard.ID).Len() < state.SlotsOf(heir.ID).Len()) {
			heir, found = shard, true
		}
	}
	return heir, found
}

// SetMetadata is [Member.SetMetadata].
func (p *Process) SetMetadata(metadata string) error {
	if p.stopped {
		return ErrNotRunning
	}
	encoded, err := encodeMetadata(metadata)
	if err == nil {
		p.settings.AnnounceHostname = encoded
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

func (p *Process) owned() slots.Set {
	own, _ := p.node.State().ShardOf(p.node.ID())
	return p.node.State().SlotsOf(own.ID)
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

// A transfer moves slots to a member, with one proposal for each of their owners.
type transfer struct {
	to   topology.ShardID
	rest slots.Set
	// seen is the configuration in which the caller has seen the slots' owners.
	seen *topology.State
	// refusals counts the proposals that were refused.
	refusals int
}

// maxRefusals bounds the retries of a transfer whose proposals keep losing races.
const maxRefusals = 32

func (p *Process) beginTransfer(to ID, ranges []Range, finish func(error)) {
	set, err := toSet(ranges)
	target, known := p.view.shardOf(to)
	switch {
	case err != nil:
		finish(err)
	case !known:
		finish(fmt.Errorf("member: there is no member %q", to))
	default:
		p.transfer(&transfer{to: target.ID, rest: set, seen: p.view.state}, finish)
	}
}

// transfer proposes the next part of a transfer, and continues when that has an outcome.
func (p *Process) transfer(t *transfer, finish func(error)) {
	state := p.node.State()
	t.rest = t.rest.Subtract(state.SlotsOf(t.to))
	first, more := t.rest.Next(0)
	if !more {
		finish(nil)
		return
	}
	source, _ := t.seen.Owner(first)
	moved := t.rest.Intersect(t.seen.SlotsOf(source.ID))
	if _, member := state.Shard(t.to); !member || moved.Empty() || !moved.Subtract(state.SlotsOf(source.ID)).Empty() {
		finish(ErrConflict)
		return
	}
	var name topology.MigrationName
	p.host.Random("member").Fill(name[:])
	err := p.node.Propose(move(state, name, source.ID, t.to, moved), func(result topology.Result, err error) {
		refusal := result.Err
		if len(result.Each) > 2 {
			refusal = cmp.Or(result.Each[1].Err, result.Each[2].Err)
		}
		if refusal != nil {
			t.refusals++
		}
		if err != nil || t.refusals > maxRefusals {
			finish(outcome(refusal, err))
			return
		}
		if refusal == nil {
			t.rest = t.rest.Subtract(moved)
		}
		p.transfer(t, finish)
	})
	if err != nil {
		finish(outcome(err, nil))
	}
}

// move returns the change that gives slots to another shard: a migration that has no keys to copy,
// so it is begun and committed at once. It first raises the target's epoch above the source's. The
// migration names both epochs, so raft refuses it unless the new owner's is the higher.
func move(state *topology.State, name topology.MigrationName, from, to topology.ShardID, set slots.Set) topology.Command {
	source, _ := state.Shard(from)
	target, _ := state.Shard(to)
	bump := topology.BumpEpoch{Shard: to, Epoch: target.Epoch}
	state, _ = state.Apply(bump)
	target, _ = state.Shard(to)
	sourceNode, _ := state.Node(source.Primary)
	targetNode, _ := state.Node(target.Primary)
	return topology.Batch{Commands: []topology.Command{
		bump,
		topology.BeginMigration{
			Name: name, Attempt: 1, Source: from, SourceEpoch: source.Epoch, SourceBoot: sourceNode.Boot, Target: to, TargetEpoch: target.Epoch, Slots: set,
		},
		topology.CommitMigration{Name: name, Attempt: 1, TargetBoot: targetNode.Boot},
		// One of these removes the record, whether or not the commit was refused.
		topology.EndMigration{Name: name, Attempt: 1, Committed: true},
		topology.EndMigration{Name: name, Attempt: 1},
	}}
}
