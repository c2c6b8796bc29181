package engine

import (
	"log/slog" //nolint:depguard // it logs only to Options.Logger
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/replication/shardhost"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// local is the state that the parts of a member have in common. It leads to none of them.
type local struct {
	host     *sim.Host
	node     *membership.Node
	settings membership.Settings
	at       step.Current
	// view is nil until the member is ready.
	view *View
	// weight is Options.Weight, or its default.
	weight int
	// version is Options.Version, and acceptsDivergence Options.AcceptDivergence.
	version           uint16
	acceptsDivergence bool
	// leaving counts the calls of Leave that are in progress.
	leaving int
	leasing leasing
	// datagramAt is when the last datagram arrived.
	datagramAt time.Duration
	// fatal stops the member in the current step.
	fatal error

	// replicas is the cluster's number, or Options.Replicas until there is a cluster. isDurable is
	// Options.Durable, so the cluster may still be volatile.
	replicas  int
	isDurable bool
	// duties is nil without Options.Replicas.
	duties    *shardhost.Host
	timing    replication.Options
	longSteps longSteps

	logger *slog.Logger
	// stats has the counters of Stats.
	stats Stats
}

// liveCopies counts the members of a shard that are alive and have its state.
func (l *local) liveCopies(shard *topology.Shard) (count int) {
	for _, id := range shard.InSync {
		if hasCopy(l.node.State(), shard, id) && l.node.Health(id) == topology.Alive {
			count++
		}
	}
	return count
}
