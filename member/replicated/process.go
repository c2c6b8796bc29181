package replicated

import (
	"time"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// A Process is a member as a [sim.Process]. Your own process embeds it: it passes on the events of
// the member's port and every EventDeadline, and includes NextDeadline in its own. The member uses
// no timers, and names its files "member-*" and "member.*". If its disk fails, it calls
// [sim.Host.Crash].
//
// The methods that change the cluster are those of [Member], with a callback instead of a result.
// The callback is called once, from this call or a later one, unless the host goes down first.
type Process[T any] struct {
	engine *engine.Process
	states *table[T]
}

// Boot starts a member on a host. Call it from your program's Boot. After a disk error it returns
// that error, and the program should crash and try again.
// The methods of T run within the calls of the Process, and must not block.
func Boot[T any, P State[T]](h *sim.Host, options Options[T]) (*Process[T], error) {
	states := &table[T]{}
	p, err := engine.Boot(h, convert[T, P](&options, states))
	if err != nil {
		return nil, err
	}
	return &Process[T]{p, states}, nil
}

// Handle implements [sim.Process]. It ignores the events that are not meant for the member.
func (p *Process[T]) Handle(e sim.Event) { p.engine.Handle(e) }

// NextDeadline implements [sim.Process].
func (p *Process[T]) NextDeadline() time.Duration { return p.engine.NextDeadline() }

// Busy implements [sim.BusyProcess]. A [sim.FaultBusy] stands for a slow
// call of [State.Apply], during which the member tells its shard that it is alive.
func (p *Process[T]) Busy(took time.Duration) (again time.Duration) { return p.engine.Busy(took) }

// Write is [Member.Write], but does not wait for the slot. It returns an error that says what it
// would wait for, and you may call it again after the next event. If it returns nil, it calls done
// once, unless the host goes down first.
func (p *Process[T]) Write(key string, entry []byte, done func(result []byte, err error)) error {
	return p.engine.Write(key, entry, done)
}

// WriteSlot is [Process.Write] for a slot.
func (p *Process[T]) WriteSlot(slot int, entry []byte, done func(result []byte, err error)) error {
	return p.engine.WriteSlot(slot, entry, done)
}

// Read is [Member.Read], but does not wait for the slot, like [Process.Write]. If it returns nil,
// it has called read, and calls done once. What read has seen counts only if done gets nil.
func (p *Process[T]) Read(key string, read func(state *T), done func(error)) error {
	return p.ReadSlot(member.SlotOf(key), read, done)
}

// ReadSlot is [Process.Read] for a slot.
func (p *Process[T]) ReadSlot(slot int, read func(state *T), done func(error)) error {
	return p.engine.ReadSlot(slot, func() { read(p.states[slot].get()) }, done)
}

// CheckInSync returns nil if [Member.WaitInSync] would return now, and otherwise says what that
// waits for.
func (p *Process[T]) CheckInSync() error { return p.engine.CheckInSync() }

// View returns what the member knows, or nil until it has joined a cluster and that cluster has
// committed its start. It returns the same pointer until something changes.
func (p *Process[T]) View() *member.View { return p.engine.View() }

// LastView is [Member.LastView]. It returns nil as long as View does.
func (p *Process[T]) LastView() *member.View { return p.engine.LastView() }

// Remove is [Member.Remove] with a callback.
func (p *Process[T]) Remove(id member.ID, done func(error)) { p.engine.Remove(id, done) }

// Leave is [Member.Leave] with a callback. After it has succeeded, the Process does nothing more.
func (p *Process[T]) Leave(done func(error)) { p.engine.Leave(done) }

// SetReplicas is [Member.SetReplicas] with a callback. It fails while a member is joining.
func (p *Process[T]) SetReplicas(replicas int, done func(error)) {
	p.engine.SetReplicas(replicas, done)
}

// SetMetadata is [Member.SetMetadata].
func (p *Process[T]) SetMetadata(metadata string) error { return p.engine.SetMetadata(metadata) }

// Stats is [Member.Stats].
func (p *Process[T]) Stats() Stats { return convertStats(p.engine.Stats()) }
