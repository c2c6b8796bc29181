package history

import (
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// checkComposed checks that a composed operation replies and writes what its commands do on a
// single instance with the same keys, however it is nested and wherever it runs.
func checkComposed(j *Journal, end *facts.End, events []*Event) {
	run := j.run
	operations := map[time.Duration]*facts.Operation{}
	for i := range end.Operations {
		if op := &end.Operations[i]; op.Composed != nil && op.Answered {
			operations[op.Attempts[len(op.Attempts)-1].Executed] = op
		}
	}
	if op := operations[0]; op != nil {
		run.Failf("composed operation", "operation %d %.60q got %v, but no node executed it", op.ID, op.Args, op.Reply)
	}
	if len(operations) == 0 {
		return
	}
	reference := compose.NewReference(run.Databases)
	for i, e := range events {
		op := operations[e.At]
		if op == nil || e.Kind != Command {
			continue
		}
		if version := op.Composed.Version; version != 0 && version != e.library {
			e.By.Failf("library code", "ran version %d of the library for operation %d at %v, but stored version %d",
				version, op.ID, e.At, e.library)
		}
		last := i
		for last+1 < len(events) && events[last+1].At == e.At {
			last++
		}
		names := op.Composed.Names()
		execution := compose.Execution{Wall: e.wall, Protocol: op.Composed.Protocol, Results: op.Composed.Results}
		execution.Before = e.By.Ledger.At(e.From).Select(names)
		execution.After = e.By.Ledger.At(events[last].To).Select(names)
		if err := reference.Judge(op.Composed.Operation, &execution); err != nil {
			e.By.Failf("composed operation", "executed operation %d %.60q at %v: %v", op.ID, op.Args, e.At, err)
			return
		}
	}
	checkLibraryCode(j, end.Loads, events, operations)
}

// loadedLibrary is a version of the library that a primary has loaded.
type loadedLibrary struct {
	version int
	shard   topology.ShardID
	at      time.Duration
}

// checkLibraryCode checks that a function at a primary runs the latest code that its shard has
// committed. A shard that has committed no version of its own, or has removed the library, may have
// got any by a migration.
func checkLibraryCode(j *Journal, all []*facts.LibraryLoad, events []*Event, calls map[time.Duration]*facts.Operation) {
	loads := map[time.Duration]*facts.LibraryLoad{}
	for _, load := range all {
		loads[load.Executed()] = load
	}
	loaded, committed := map[int]loadedLibrary{}, map[topology.ShardID]loadedLibrary{}
	for _, e := range events {
		shard, _ := e.state.ShardOf(e.By.ID())
		if e.Kind != Command || shard.Primary != e.By.ID() {
			continue
		}
		if load := loads[e.At]; load != nil {
			loaded[load.Version] = loadedLibrary{load.Version, shard.ID, e.At}
			if load.Removes && j.migrates {
				delete(committed, shard.ID)
			} else if load.Acknowledged {
				committed[shard.ID] = loaded[load.Version]
			}
		}
		op := calls[e.At]
		latest, known := committed[shard.ID]
		if op == nil || op.Composed.Version == 0 || !known {
			continue
		}
		excused := j.run.Oracle.Excuses(spec.LibraryCode, spec.Case{AnySlot: true, From: latest.at, To: e.At})
		switch ran := loaded[op.Composed.Version]; {
		case ran.shard == shard.ID && ran.at >= latest.at:
			committed[shard.ID] = ran
		case !excused:
			e.By.Failf("library code", "ran version %d of the library for operation %d at %v, but its shard committed change %d at %v",
				op.Composed.Version, op.ID, e.At, latest.version, latest.at)
		}
	}
}
