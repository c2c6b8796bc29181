package availability

import (
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: until the first fault, no shard gets another primary, unless an operator,
// self-repair or cluster-spread-primaries may have asked for that. Load, scripts and migrations are no reason.

func watchPrimaries(run *facts.Run) {
	if run.Repairs {
		return
	}
	asked := firstInput(run, mayChangePrimary)
	calmUntil := func() time.Duration {
		for n := range run.Started {
			if !isPrompt(n) || n.Settings.SpreadPrimaries {
				return 0
			}
		}
		return min(asked, firstFault(run, noFault))
	}
	run.Committed.Subscribe(func(change *facts.Change) {
		if change.ChangesPrimary() && run.Now() < calmUntil() {
			run.Failf("needless failover",
				"a shard got another primary, although there has been no fault and no operator has asked for it: %v",
				change.Command)
		}
	})
	// A run counts as a case if it was calm for long enough to have a failover.
	run.Ended.Call(func() {
		if n := run.Nodes[0]; n != nil && min(calmUntil(), run.Now()) >= 2*n.Options.Replication.Grace {
			run.Oracle.Record(spec.NeedlessFailover, "")
		}
	})
}

// mayChangePrimary reports whether an input is a step of a drill, or any command of an operator
// but a migration.
func mayChangePrimary(in *sim.Input) bool {
	return isCommand(in) && !hasWord(in, "MIGRATESLOTS", "SETSLOT", "MOVEKEYS")
}
