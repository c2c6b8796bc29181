package reshard

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

// This file tracks the node's attempts to close open slots: as the source by assigning the slot
// (assign.go), as the target by aborting the import (abort.go). A proposal that has timed out may
// still be committed, so the node allows for both outcomes and proposes again until it knows which
// one happened.

// finishAttempt is the closing of one open slot. The node accepts no keys of the slot meanwhile.
type finishAttempt struct {
	topology.OpenSlot
	// retryAt is when to propose again, or Never while a proposal or the keys are in flight.
	retryAt time.Duration
	// proposal is the number of the latest proposal, or 0 before the first.
	proposal uint64
	// returned is set once the source has all keys of an aborted import.
	returned bool
	// waiting are the callbacks of an abort, which is not proposed until the keys are returned.
	waiting []membership.Outcome
}

// finishRetry is the delay before a proposal with an unknown outcome is repeated.
const finishRetry = time.Second

func (r *Resharder) indexOf(slot slots.Slot) int {
	return slices.IndexFunc(r.attempts, func(attempt finishAttempt) bool { return attempt.Slot == slot })
}

// begin returns the attempt to close a slot, which it creates unless again is true, and cancels its
// retry. The pointer is valid until the attempts change.
func (r *Resharder) begin(open topology.OpenSlot) (attempt *finishAttempt, again bool) {
	i := r.indexOf(open.Slot)
	again = i >= 0
	if !again {
		i = len(r.attempts)
		r.attempts = append(r.attempts, finishAttempt{OpenSlot: open})
	}
	r.attempts[i].retryAt = step.Never
	return &r.attempts[i], again
}

// numberProposal returns the number of an attempt's next proposal.
func (r *Resharder) numberProposal(attempt *finishAttempt) uint64 {
	r.lastProposal++
	attempt.proposal = r.lastProposal
	return r.lastProposal
}

// isLatest reports whether a proposal is the latest for its slot. The refusal of an earlier one
// proves nothing, because the later one may name a newer epoch and still commit.
func (r *Resharder) isLatest(open topology.OpenSlot, proposal uint64) bool {
	i := r.indexOf(open.Slot)
	return i >= 0 && r.attempts[i].proposal == proposal
}

// drop forgets an attempt whose proposal was refused or never sent.
func (r *Resharder) drop(open topology.OpenSlot) {
	r.attempts = slices.DeleteFunc(r.attempts, func(attempt finishAttempt) bool { return attempt.OpenSlot == open })
}

// retryLater schedules another proposal, in case the slot is still open by then.
func (r *Resharder) retryLater(open topology.OpenSlot) {
	if i := r.indexOf(open.Slot); i >= 0 && r.attempts[i].OpenSlot == open {
		r.attempts[i].retryAt = r.at.Now + finishRetry
	}
}

// errDeposed answers an abort at a node that is no longer the primary. It may have proposed the
// abort already.
const errDeposed command.Error = "ERR Another node has taken over the shard that imports the slot: the outcome is unknown"

// OnRolesChanged drops the attempts whose slot is no longer open, and all attempts if the node is
// no longer the primary.
func (r *Resharder) OnRolesChanged() {
	var over []finishAttempt
	r.attempts = slices.DeleteFunc(r.attempts, func(attempt finishAttempt) bool {
		has := r.roles.IsOpenHere(attempt.OpenSlot)
		if !has {
			over = append(over, attempt)
		}
		return !has
	})
	for _, attempt := range over {
		var err error // nil if another proposal closed the slot
		if open, _ := r.cluster.State().OpenSlotOf(attempt.Slot); open == attempt.OpenSlot {
			err = errDeposed
		}
		for _, done := range attempt.waiting {
			done(r.cluster.State().Version, err)
		}
	}
}

// AdvanceOpenSlots retries deferred assignments, and proposals with an unknown
// outcome.
func (r *Resharder) AdvanceOpenSlots() {
	if len(r.deferred) > 0 {
		r.assignDeferred()
	}
	if r.retryDeadline() > r.at.Now {
		return
	}
	for _, attempt := range slices.Clone(r.attempts) {
		switch ignore := func(uint64, error) {}; {
		case attempt.retryAt > r.at.Now:
		case r.roles.Migrating.Contains(attempt.Slot):
			r.proposeTransfer(attempt.OpenSlot, ignore)
		default:
			r.abortImport(attempt.OpenSlot, ignore)
		}
	}
}

// retryDeadline returns the time of the next retry, or Never.
func (r *Resharder) retryDeadline() time.Duration {
	if r.deferredDue {
		return r.at.Now
	}
	deadline := step.Never
	for i := range r.attempts {
		deadline = min(deadline, r.attempts[i].retryAt)
	}
	return deadline
}

func (r *Resharder) checkAttempts() error {
	for _, attempt := range r.attempts {
		if !r.roles.IsOpenHere(attempt.OpenSlot) {
			return fmt.Errorf("core: slot %d is being closed but is not open here", attempt.Slot)
		}
	}
	return nil
}
