package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/linearizability"
)

// Invariant: replies match what the nodes did. A redirected or refused attempt was not executed, an
// aborted transaction changed nothing, and no operation took effect twice.

// checkAttempts verifies that what clients were told agrees with what nodes did: a redirected or
// refused attempt was not executed, a transaction that did not run had no effect, and no operation
// had an effect twice.
func (h *History) checkAttempts() (check string, err error) {
	for _, op := range h.Operations {
		effective := 0
		for i := range op.Attempts {
			attempt := &op.Attempts[i]
			did := attempt.command()
			if attempt.Harmless && (did.effective || did != (commandLog{}) && !attempt.Script && !op.waits) {
				return "harmless refusal", fmt.Errorf("operation %d %q was redirected or refused on %s, and executed there", op.ID, op.Args, attempt.Connection())
			}
			if attempt.Idle && did.effective {
				return "idle transaction", fmt.Errorf("operation %d %q did not run on %s, and had an effect there",
					op.ID, op.Args, attempt.Connection())
			}
			if op.crossSlot && (did.effective || did != (commandLog{}) && !linearizability.IsTransaction(op.Args)) {
				return "cross slot", fmt.Errorf("operation %d %q has keys in several slots, and was executed", op.ID, op.Args)
			}
			if did.effective && !attempt.Ahead {
				effective++
			}
		}
		// A read that is repeated may find an expired key, and delete it, each time.
		if effective > 1 && !op.readOnly {
			return "one effect", fmt.Errorf("operation %d %q had an effect %d times", op.ID, op.Args, effective)
		}
	}
	return "", nil
}
