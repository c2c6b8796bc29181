package export

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
)

// The end of a migration deletes whole slots in one step, and an export would have to write all
// their keys in that step. It therefore writes departing slots first, and the source does not
// freeze them before. If the reader has stalled, the export writes them into memory, so that the
// migration still ends. The source does not wait for a replica, so an export there never waits for
// its reader. A slot for which CLUSTER FLUSHSLOT waits departs too.

const (
	// stalledAfter is how long a reader must have taken nothing to count as stalled.
	stalledAfter = time.Second
	// workPause is the time between two pieces that are written into memory.
	workPause = 2 * time.Millisecond
	// replicaPause replaces it on a replica, which must keep up with the migration.
	replicaPause = 250 * time.Microsecond
)

// Needs reports whether an export has yet to write keys of some slots.
func (l *List) Needs(set slots.Set) bool {
	return slices.ContainsFunc(l.list, func(e *export) bool { return e.snapshot.Needs(set) })
}

// awaitSlot reports whether an export has yet to write a slot that is to be flushed, and makes the
// slot depart. A database does not, because it and the one before it may be all the data.
func (l *List) awaitSlot(slot slots.Slot) (needed bool) {
	for _, e := range l.list {
		if e.snapshot.Passed(slot) {
			continue
		}
		needed = true
		if !l.space.Standalone() && !slices.Contains(e.flushed, slot) {
			e.flushed = append(e.flushed, slot)
			e.state = nil
			e.workAt = l.at.Now
		}
	}
	return needed
}

// hastenDeparting makes an export write the departing slots, with or without its reader.
func (l *List) hastenDeparting(e *export) {
	if len(e.flushed) > 0 && l.clients.CountHeld(clients.HeldByValue) == 0 {
		e.flushed = nil
		e.state = nil
	}
	if state := l.cluster.State(); state != e.state {
		own, _ := state.ShardOf(l.cluster.ID())
		e.state = state
		e.onReplica = own.Primary != l.cluster.ID()
		e.departing = slots.Set{}
		for _, slot := range e.flushed {
			e.departing.Add(slot)
		}
		for _, move := range state.Migrations() {
			if move.Source == own.ID {
				e.departing = e.departing.Union(move.Slots)
			}
		}
		e.snapshot.WriteFirst(e.departing)
		e.workAt = l.at.Now
	}
	stalledAt := e.readAt + stalledAfter
	switch {
	case e.workAt > l.at.Now:
	case e.departing.Empty():
		e.workAt = step.Never
	case !e.snapshot.Needs(e.departing):
		e.workAt = l.at.Now + stalledAfter // an empty slot may still get keys
	case e.onReplica:
		e.snapshot.Work(l.at.Scale.Of(exportPiece))
		e.workAt = l.at.Now + replicaPause
	case l.Behind:
		e.workAt = l.at.Now + stalledAfter
	case stalledAt > l.at.Now:
		e.workAt = stalledAt
	default:
		e.snapshot.Work(l.at.Scale.Of(exportPiece))
		e.workAt = l.at.Now + workPause
	}
}

// NextDeadline returns when Continue must be called next, or Never.
func (l *List) NextDeadline() time.Duration {
	if l.Urgent() {
		return l.at.Now
	}
	deadline := step.Never
	for _, e := range l.list {
		deadline = min(deadline, e.workAt)
		if e.notBefore > l.at.Now {
			deadline = min(deadline, e.notBefore)
		}
	}
	if l.Behind {
		deadline = min(deadline, l.timeout())
	}
	return deadline
}
