package clients

import (
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/history"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// maxPossibleContents bounds the contents that unanswered transactions in a row can lead to.
const maxPossibleContents = 4096

// checkDatabases checks that in standalone mode a transaction on several databases does what Redis
// would do, and finds the databases as the last answered one left them, apart from unanswered ones
// since. Only an eviction, a FLUSHALL or an allowed loss may come between.
func checkDatabases(run *facts.Run, all []*facts.DatabaseTask, events []history.Event) {
	tasks := map[time.Duration]*facts.DatabaseTask{}
	for _, task := range all {
		if !task.Refused {
			tasks[task.Executed()] = task
		}
	}
	if len(tasks) == 0 {
		return
	}
	possible := map[model.DatabaseContents]bool{{}: true} // nil while any contents are possible
	previous := time.Duration(0)                          // of the last answered transaction
	for i := range events {
		e := &events[i]
		since := spec.Case{Key: history.OtherDatabases, From: previous, To: e.At}
		switch task := tasks[e.At]; {
		case flushesAll(e) || len(possible) > maxPossibleContents:
			possible = nil
		case task == nil || e.Kind != history.Command:
		case task.Replies == nil:
			//unordered: the result is a set
			for contents := range maps.Clone(possible) {
				_, after := contents.Run(task.Commands)
				possible[after] = true
			}
		case possible != nil && !run.Oracle.Excuses(spec.Databases, since) && !possible[task.Before]:
			e.By.Failf("databases", "had the databases %q at %v, but no earlier transaction left them so", task.Before, e.At)
		default:
			if replies, after := task.Before.Run(task.Commands); after != task.After || !slices.Equal(replies, task.Replies) {
				e.By.Failf("databases", "ran %v on %q at %v, replied %q and left %q, but Redis replies %q and leaves %q",
					task.Commands, task.Before, e.At, task.Replies, task.After, replies, after)
			}
			possible = map[model.DatabaseContents]bool{task.After: true}
			previous = e.At
		}
	}
}

func flushesAll(e *history.Event) bool {
	for _, mutation := range e.Mutations() {
		if mutation.Kind == keyspace.FlushAll {
			return true
		}
	}
	return false
}
