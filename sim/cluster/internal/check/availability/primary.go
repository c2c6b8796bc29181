package availability

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: until the first fault, no shard gets another primary, unless an operator,
// self-repair or cluster-spread-primaries may have asked for that. Load, scripts and migrations are
// no reason.

func watchPrimaries(run *facts.Run) {
	if run.Repairs {
		return
	}
	asked := firstInput(run, mayChangePrimary)
	slowDiskAt := sim.Never
	run.Booted.Subscribe(func(n *facts.Node) {
		watchDisk(n, func() { slowDiskAt = min(slowDiskAt, run.Now()) })
	})
	calmUntil := func() time.Duration {
		for n := range run.Started {
			if !isPrompt(n) || n.Settings.SpreadPrimaries == settings.SpreadAlways {
				return 0
			}
		}
		return min(asked, slowDiskAt, firstFault(run))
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

// watchDisk calls late whenever a record has waited for more than a third of the lease under
// appendfsync always, which puts the disk at fault. A prompt disk can take that long if the log's
// files are tiny, because each file needs its own syncs.
func watchDisk(n *facts.Node, late func()) {
	type record struct {
		position uint64
		at       time.Duration
	}
	var waiting []record
	var steppedAt time.Duration
	n.DataLogWritten.Subscribe(func(e *core.Effect) {
		if n.Driver.Fsync() == settings.FsyncAlways {
			waiting = append(waiting, record{e.Position, n.Run.Now()})
		}
	})
	n.StepBegins.Subscribe(func(step *facts.Step) {
		now, limit := n.Run.Now(), n.Options.Replication.Lease/3
		if now-steppedAt > limit {
			waiting = nil // a primary steps at each beat, so the node was held up and not its disk
		}
		steppedAt = now
		if len(waiting) > 0 && now-waiting[0].at > limit {
			late()
		}
		if e, ok := step.Event.(*core.Persisted); ok && e.Log == core.DataLog {
			waiting = slices.DeleteFunc(waiting, func(r record) bool { return r.position <= e.Position })
		}
	})
}

// mayChangePrimary reports whether an input is a step of a drill, or any command of an operator
// but a migration.
func mayChangePrimary(in *sim.Input) bool {
	return isCommand(in) && !hasWord(in, "MIGRATESLOTS", "SETSLOT", "MOVEKEYS")
}
