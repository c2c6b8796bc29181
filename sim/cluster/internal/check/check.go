package check

import (
	"github.com/ember-cluster/ember/sim/cluster/internal/check/availability"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/blackbox"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/clients"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/configuration"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/durability"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/history"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/liveness"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/loss"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/migration"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/ownership"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/process"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/proposals"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/recovery"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/replication"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/replies"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/routing"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Liveness has the checks that a run polls after the heal.
type Liveness = liveness.Checks

// Watch subscribes all checks to a run, and returns those that it must poll.
func Watch(run *facts.Run, goals *expectation.Tracker) *Liveness {
	polled := liveness.New(goals)
	if run.PorcupineOnly {
		blackbox.Watch(run)
		return polled
	}
	durability.WatchBoots(run)
	clients.WatchProtocol(run)
	if run.Unchecked {
		return polled
	}
	// These come first, because they tell the oracle and the journal what may be lost.
	monitors := monitor.Watch(run)
	durability.Watch(monitors)
	recovery.Watch(monitors)
	replication.Watch(monitors)
	replies.Watch(monitors)
	routing.Watch(monitors)
	migration.Watch(monitors)
	proposals.Watch(monitors)
	loss.Watch(monitors)

	journal := history.Record(run)
	ownership.Watch(run)
	process.Watch(run)
	liveness.WatchDetection(run)
	clients.Watch(run, journal)
	configuration.Watch(run)
	availability.Watch(run)
	run.Ended.Subscribe(journal.Judge)
	blackbox.Watch(run)
	return polled
}
