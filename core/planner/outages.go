package planner

import (
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// Healths returns the health of a node, as the caller's failure detector sees it.
type Healths func(topology.NodeID) topology.Health

// Outages has the time at which each node that is not alive was first seen so.
type Outages map[topology.NodeID]time.Duration

// Updated returns the records after a change of the configuration or of a node's health. o may be nil.
func (o Outages) Updated(now time.Duration, state *topology.State, health Healths) Outages {
	next := make(Outages, len(o))
	for i := range state.Nodes() {
		id := state.Nodes()[i].ID
		if health(id) == topology.Alive {
			continue
		}
		since, known := o[id]
		if !known {
			since = now
		}
		next[id] = since
	}
	return next
}

// Condition returns the condition of a node with this health, which is lost once it has been down
// for delay.
func (o Outages) Condition(now, delay time.Duration, id topology.NodeID, health topology.Health) Condition {
	since, down := o[id]
	return Condition{Health: health, Lost: down && health != topology.Alive && now >= since+delay}
}
