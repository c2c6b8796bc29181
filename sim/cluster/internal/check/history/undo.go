package history

import (
	"maps"
	"time"

	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: a script that its node has reported as undone leaves every key as it was.

// undos has the scripts that were undone, and those that may have been because they got no reply.
type undos struct {
	all []*undo
	// at indexes them by the instant of their execution.
	at map[time.Duration]*undo
}

type undo struct {
	op      *facts.Operation
	attempt *facts.Attempt
	// before and after have the digests of the script's keys, without what has expired.
	before, after map[string]uint64
}

// expect adds an attempt.
func (u *undos) expect(op *facts.Operation, attempt *facts.Attempt) {
	script := &undo{op: op, attempt: attempt, before: map[string]uint64{}, after: map[string]uint64{}}
	u.all = append(u.all, script)
	u.at[attempt.Executed] = script
}

// observe records the keys of an event. It is called with the data before the event, and after it.
func (u *undos) observe(e *Event, touched []touchedKey, data model.Contents) {
	script := u.at[e.At]
	if script == nil || (e.Kind != Command && e.Kind != continued) {
		return
	}
	for _, key := range touched {
		digest := data[key.name].Live(script.attempt.Wall).Digest()
		if _, seen := script.before[key.name]; !seen {
			script.before[key.name] = digest
		}
		script.after[key.name] = digest
	}
}

// judgeUndos checks the undone scripts. It drops an unanswered one from the history if its
// mutations cancel out.
func (l *lineage) judgeUndos() {
	for _, script := range l.undos.all {
		switch unchanged := maps.Equal(script.before, script.after); {
		case script.attempt.Undone && !unchanged:
			l.run.Failf("undone script", "operation %d %.60q was reported as undone on %s, but changed data there",
				script.op.ID, script.op.Args, script.attempt.Connection.Name)
		case !script.attempt.Undone && unchanged:
			l.operations[script.op.ID].Outcome = linearizability.Failed
		}
	}
}
