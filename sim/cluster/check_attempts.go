package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/linearizability"
)

// Invariant: replies match what the nodes did. A redirected or refused attempt was not executed, an
// aborted transaction changed nothing, and no operation took effect twice.

// checkAttempts compares every attempt with the node's log of it, and returns the name of the check
// that fails.
func (h *History) checkAttempts() (check string, err error) {
	for _, op := range h.Operations {
		effective := 0
		for i := range op.Attempts {
			attempt := &op.Attempts[i]
			did := attempt.command()
			if attempt.Harmless && (did.effective || did != (commandLog{}) && !attempt.Script && !op.blocking) {
				return "harmless refusal", fmt.Errorf("operation %d %q was redirected or refused on %s, but was also executed there", op.ID, op.Args, attempt.Connection())
			}
			if attempt.Idle && did.effective {
				return "idle transaction", fmt.Errorf("operation %d %q did not run on %s, but changed data there",
					op.ID, op.Args, attempt.Connection())
			}
			if op.crossSlot && (did.effective || did != (commandLog{}) && !linearizability.IsTransaction(op.Args)) {
				return "cross slot", fmt.Errorf("operation %d %q has keys in several slots, but was executed", op.ID, op.Args)
			}
			if did.effective && !attempt.Ahead {
				effective++
			}
		}
		// A retried read may delete an expired key each time.
		if effective > 1 && !op.readOnly {
			return "one effect", fmt.Errorf("operation %d %q took effect %d times", op.ID, op.Args, effective)
		}
	}
	return "", nil
}
