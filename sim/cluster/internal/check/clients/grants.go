package clients

import (
	"slices"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// checkGrants checks that a change of a shared user holds at every node that makes a later one.
// A client that has added a key pattern must find it, and all that were acknowledged before it sent
// its own.
func checkGrants(run *facts.Run, grants []*facts.Grant) {
	for _, later := range grants {
		for _, earlier := range grants {
			if !later.Read || earlier.By == nil {
				continue
			}
			precedes := earlier == later || earlier.AnsweredAt <= later.SentAt
			sameHistory := facts.SameGroup(earlier.In, later.In)
			if !precedes || !sameHistory || run.Oracle.Excuses(spec.SharedUsers, spec.Case{From: earlier.SentAt, To: later.AnsweredAt}) {
				continue
			}
			if !slices.Contains(later.Patterns, earlier.Pattern) {
				later.By.Failf("shared users", "had no pattern %s at %v, although %s had acknowledged it at %v",
					earlier.Pattern, later.AnsweredAt, earlier.By.Name, earlier.AnsweredAt)
			}
		}
	}
}
