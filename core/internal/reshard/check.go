package reshard

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/step"
)

// CheckStep verifies the invariants that are cheap enough to check after every step.
func (r *Resharder) CheckStep() error {
	if !r.cluster.BootDurable() || r.store.Status.LacksKeys() || r.scripts.Suspended() {
		return nil // the machine does not advance
	}
	for i := range r.attempts {
		if a := &r.attempts[i]; len(a.waiting) > 0 && (a.retryAt != step.Never || !r.machine.Returns(a.Slot)) {
			return fmt.Errorf("core: the abort of slot %d waits for keys that are not being returned", a.Slot)
		}
	}
	return errors.Join(r.checkAttempts(), r.machine.Check())
}

// AwaitsProposal reports whether a migration waits for the outcome of a proposal.
func (r *Resharder) AwaitsProposal() bool {
	return r.machine.AwaitsProposal() || slices.ContainsFunc(r.attempts, func(a finishAttempt) bool {
		return a.retryAt == step.Never && len(a.waiting) == 0
	})
}
