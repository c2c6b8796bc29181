package check

import (
	"github.com/ember-cluster/ember/sim/cluster/internal/check/clients"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/configuration"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/detection"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/history"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/ownership"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/process"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Watch subscribes all checks to a run.
func Watch(run *facts.Run) {
	configuration.WatchOperators(run)
	if run.Unchecked {
		return
	}
	journal := history.Record(run)
	detection.Watch(run)
	ownership.Watch(run)
	process.Watch(run)
	clients.Watch(run, journal)
	configuration.Watch(run)
	run.Ended.Subscribe(journal.Judge)
}
