package planner

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// Healths returns the health of a node, as the caller's failure detector sees it.
type Healths func(topology.NodeID) topology.Health

// Outages has a record of each node that is not alive.
type Outages map[topology.NodeID]Outage

// Outage is the record of a node that is not alive.
type Outage struct {
	// Since is when the node was first seen so.
	Since time.Duration
	// failoverSince is when a failover from the node became possible, or Never while none is.
	failoverSince time.Duration
}

// Updated returns the records after a change of the configuration or of a node's health. o may be nil.
func (o Outages) Updated(now time.Duration, state *topology.State, health Healths) Outages {
	alive := func(id topology.NodeID) bool { return health(id) == topology.Alive }
	next := make(Outages, len(o))
	for i := range state.Nodes() {
		id := state.Nodes()[i].ID
		if alive(id) {
			continue
		}
		outage, known := o[id]
		if !known {
			outage = Outage{Since: now, failoverSince: now}
		}
		outage.failoverSince = min(outage.failoverSince, now)
		shard, _ := state.ShardOf(id)
		canFailOver := shard.Primary == id && slices.ContainsFunc(shard.InSync, alive) && state.HasQuorum(alive)
		if !canFailOver {
			outage.failoverSince = step.Never
		}
		next[id] = outage
	}
	return next
}

// Condition returns the condition of a node with this health, which is lost once it has been down
// for delay. A failover from it is expected until one has been possible for delay, because the
// replicas may be unable or configured not to take over.
func (o Outages) Condition(now, delay time.Duration, id topology.NodeID, health topology.Health) Condition {
	outage, down := o[id]
	if !down || health == topology.Alive {
		return Condition{Health: health}
	}
	return Condition{
		Health:    health,
		Lost:      now >= outage.Since+delay,
		FailsOver: outage.failoverSince != step.Never && now < outage.failoverSince+delay,
	}
}
