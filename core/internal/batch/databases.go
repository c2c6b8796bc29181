package batch

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/store/command"
)

// In standalone mode a command's slot is that of its client's database. Parsing assumes that the
// commands earlier in the window change neither, and FollowDatabases corrects that if they do.

// prepareInDatabase is prepareKeys for standalone mode. element is the position of a field or
// member that is worth prefetching, or 0.
func (b *Batch) prepareInDatabase(p *clients.Request, keys command.KeyRange, element int) {
	if keys.Count == 0 {
		return
	}
	p.Slot = b.space.DatabaseSlot(b.Inputs[p.Input].Client.Session.Database)
	p.Keys = clients.OneSlot
	if keys.Count == 1 && element > 0 && b.space.ExpectsElements() {
		b.space.ExpectElement(p.Slot, p.Args[keys.First], p.Args[element])
		return
	}
	for i := range keys.Count {
		b.space.Expect(p.Slot, p.Args[keys.At(i)])
	}
}

// FollowDatabases is called in standalone mode before Window[next] is executed. If its slot is
// outdated, FollowDatabases corrects the rest of the window. The remaining commands of one client
// therefore always have the same slot, and the fast path need not check each.
func (b *Batch) FollowDatabases(next int) {
	for i := next; i < len(b.Window); i++ {
		p := &b.Window[i]
		slot := b.space.DatabaseSlot(b.Inputs[p.Input].Client.Session.Database)
		if i == next {
			if p.Keys != clients.OneSlot || p.Slot == slot {
				return
			}
			b.space.EndWindow() // it has prefetched the keys of other slots
		}
		p.Slot = slot
	}
}

// Requeue returns the request for a command that a client had queued on the previous primary. It
// reports false if this node has no such command.
func (b *Batch) Requeue(c *clients.Client, args [][]byte) (p clients.Request, known bool) {
	if len(args) == 0 {
		return p, false
	}
	p = clients.Request{Args: args, Spec: b.Resolve(args), Slot: b.space.DatabaseSlot(c.Session.Database)}
	if p.Spec == nil || !p.Spec.ArityFits(len(args)) || p.Spec.Immediate || p.Spec.Flags.Has(command.NoMulti) {
		return p, false
	}
	keys, known := p.Spec.KeyPositions(args)
	if keys.Count > 0 {
		p.Keys = clients.OneSlot
	}
	return p, known
}
