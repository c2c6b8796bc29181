package member

import (
	"time"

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
type Process struct{ engine *engine.Process }

// Boot starts a member on a host. Call it from your program's Boot. After a disk error it returns
// that error, and the program should crash and try again.
func Boot(h *sim.Host, options Options) (*Process, error) {
	p, err := engine.Boot(h, options.convert())
	if err != nil {
		return nil, err
	}
	return &Process{p}, nil
}

// Handle implements [sim.Process]. It ignores the events that are not meant for the member.
func (p *Process) Handle(e sim.Event) { p.engine.Handle(e) }

// NextDeadline implements [sim.Process].
func (p *Process) NextDeadline() time.Duration { return p.engine.NextDeadline() }

// View returns what the member knows, or nil until it has joined a cluster and that cluster has
// committed its start. It returns the same pointer until something changes.
func (p *Process) View() *View { return p.engine.View() }

// LastView is [Member.LastView]. It returns nil as long as View does.
func (p *Process) LastView() *View { return p.engine.LastView() }

// Holds is [Member.Holds].
func (p *Process) Holds(key string) (epoch uint64, ok bool) { return p.engine.Holds(key) }

// Acquire is [Member.Acquire], but does not wait. It returns an error that says what it would wait
// for, and you may call it again after the next event.
func (p *Process) Acquire(key string) (release func(), err error) { return p.engine.Acquire(key) }

// AcquireSlot is [Process.Acquire] for a slot.
func (p *Process) AcquireSlot(slot int) (release func(), err error) {
	return p.engine.AcquireSlot(slot)
}

// Claim is [Member.Claim] with a callback.
func (p *Process) Claim(ranges []Range, done func(error)) { p.engine.Claim(ranges, done) }

// HandOver is [Member.HandOver] with a callback.
func (p *Process) HandOver(to ID, ranges []Range, done func(error)) {
	p.engine.HandOver(to, ranges, done)
}

// Remove is [Member.Remove] with a callback.
func (p *Process) Remove(id ID, done func(error)) { p.engine.Remove(id, done) }

// Leave is [Member.Leave] with a callback. After it has succeeded, the Process does nothing more.
func (p *Process) Leave(done func(error)) { p.engine.Leave(done) }

// SetMetadata is [Member.SetMetadata].
func (p *Process) SetMetadata(metadata string) error { return p.engine.SetMetadata(metadata) }

// Stats is [Member.Stats].
func (p *Process) Stats() Stats { return convertStats(p.engine.Stats()) }
