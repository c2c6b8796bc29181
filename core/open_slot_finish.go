package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// slotFinisher owns this node's attempts to close open slots: as the source by assigning the slot
// (open_slot_assign.go), as the target by aborting the import (open_slot_abort.go). A proposal that
// has timed out may still be committed, so the node allows for both outcomes and proposes again
// until it knows which one happened.
type slotFinisher struct {
	// attempts has at most one element per slot. Each slot is open, with this node at one end.
	attempts []finishAttempt
	// deferred are the assignments that wait for mayAssign.
	deferred []deferredAssign

	at      *step.Current
	cluster *membership.Node
	slots   *slotRoles
}

type finishAttempt struct {
	topology.OpenSlot
	// retryAt is when to propose again, or Never while a proposal is in flight.
	retryAt time.Duration
	// returned is set once the source has all keys of an aborted import.
	returned bool
	// waiting are the callbacks of an abort, which is not proposed until the keys are returned.
	waiting []membership.Outcome
}

// finishRetry is the delay before a proposal with an unknown outcome is repeated.
const finishRetry = time.Second

func (f *slotFinisher) indexOf(slot slots.Slot) int {
	return slices.IndexFunc(f.attempts, func(attempt finishAttempt) bool { return attempt.Slot == slot })
}

// begin records that a proposal to close a slot is in flight, and reports whether it is a retry.
func (f *slotFinisher) begin(open topology.OpenSlot) (attempt *finishAttempt, again bool) {
	i := f.indexOf(open.Slot)
	if again = i >= 0; !again {
		i = len(f.attempts)
		f.attempts = append(f.attempts, finishAttempt{OpenSlot: open})
	}
	f.attempts[i].retryAt = Never
	return &f.attempts[i], again
}

// drop forgets an attempt whose proposal was refused or never sent.
func (f *slotFinisher) drop(open topology.OpenSlot) {
	f.attempts = slices.DeleteFunc(f.attempts, func(attempt finishAttempt) bool { return attempt.OpenSlot == open })
}

// retryLater schedules another proposal, in case the slot is still open by then.
func (f *slotFinisher) retryLater(open topology.OpenSlot) {
	if i := f.indexOf(open.Slot); i >= 0 && f.attempts[i].OpenSlot == open {
		f.attempts[i].retryAt = f.at.Now + finishRetry
	}
}

// errDeposed answers an abort at a node that is no longer the primary. It may have proposed the
// abort already.
const errDeposed command.Error = "ERR Another node has taken over the shard that imports the slot: the outcome is unknown"

// onConfig drops the attempts whose slot is no longer open, and all attempts if the node is no
// longer the primary.
func (f *slotFinisher) onConfig() {
	var over []finishAttempt
	f.attempts = slices.DeleteFunc(f.attempts, func(attempt finishAttempt) bool {
		has := f.slots.isOpenHere(attempt.OpenSlot)
		if !has {
			over = append(over, attempt)
		}
		return !has
	})
	for _, attempt := range over {
		var err error // nil if another proposal closed the slot
		if open, _ := f.cluster.State().OpenSlotOf(attempt.Slot); open == attempt.OpenSlot {
			err = errDeposed
		}
		for _, done := range attempt.waiting {
			done(f.cluster.State().Version, err)
		}
	}
}

// advanceOpenSlots retries deferred assignments, and proposals with an unknown
// outcome.
func (n *Node) advanceOpenSlots() {
	if len(n.finisher.deferred) > 0 {
		n.assignDeferred()
	}
	if n.finisher.deadline() > n.at.Now {
		return
	}
	for _, attempt := range slices.Clone(n.finisher.attempts) {
		switch ignore := func(uint64, error) {}; {
		case attempt.retryAt > n.at.Now:
		case n.slots.migrating.Contains(attempt.Slot):
			n.finisher.proposeTransfer(attempt.OpenSlot, ignore)
		default:
			n.abortImport(attempt.OpenSlot, ignore)
		}
	}
}

// deadline returns the time of the next retry, or Never.
func (f *slotFinisher) deadline() time.Duration {
	deadline := Never
	for i := range f.attempts {
		deadline = min(deadline, f.attempts[i].retryAt)
	}
	return deadline
}

func (f *slotFinisher) check() error {
	for _, attempt := range f.attempts {
		if !f.slots.isOpenHere(attempt.OpenSlot) {
			return fmt.Errorf("core: slot %d is being closed but is not open here", attempt.Slot)
		}
	}
	return nil
}

// returnedSlots returns the unassigned slots whose keys this node has returned to the source. The
// node may learn in one update that the migration was aborted and that the source then lost the
// slot. Its own copies are stale, unless the source was forgotten and they are the only ones.
func (f *slotFinisher) returnedSlots(state *topology.State) (slots slots.Set) {
	for _, i := range f.attempts {
		_, assigned := state.Owner(i.Slot)
		if _, there := state.Shard(i.Source); i.returned && !assigned && there {
			slots.Add(i.Slot)
		}
	}
	return slots
}
