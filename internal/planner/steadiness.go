package planner

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// Steadiness says for how long nothing has happened to each node. A node takes part in a handover
// that spreads the primaries only after a delay. That time doubles whenever something happens again
// after it has passed, so a node that keeps failing, or keeps being refused, causes few handovers.
type Steadiness map[topology.NodeID]steadiness

type steadiness struct {
	nodeStatus
	since time.Duration
	// setbacks counts the times that the wait had passed when it began again.
	setbacks int
}

// nodeStatus is what must not change during a node's wait. That includes its role, so that neither an
// operator's failover nor the handover of a slow primary is undone at once.
type nodeStatus struct {
	boot             uint64
	healthy, primary bool
}

// maxDoublings limits the wait. A node that stays steady for twice that limit loses its setbacks.
const maxDoublings = 5

// Updated returns the records after a change of the configuration or of a node's health. s may be nil.
func (s Steadiness) Updated(now, delay time.Duration, state *topology.State, health Healths) Steadiness {
	next := make(Steadiness, len(s))
	for i := range state.Nodes() {
		node := &state.Nodes()[i]
		shard, _ := state.Shard(node.Shard)
		healthy := health(node.ID) == topology.Alive && slices.Contains(shard.InSync, node.ID)
		status := nodeStatus{boot: node.Boot, healthy: healthy, primary: shard.Primary == node.ID}
		record := s[node.ID]
		if record.nodeStatus != status {
			record.restart(now, delay)
			record.nodeStatus = status
		}
		next[node.ID] = record
	}
	return next
}

// HasWaited reports whether a node may take part in a handover.
func (s Steadiness) HasWaited(now, delay time.Duration, id topology.NodeID) bool {
	return s[id].hasWaited(now, delay)
}

// OnChosen records that a handover to a node begins. Whatever the outcome, its wait begins again.
func (s Steadiness) OnChosen(now, delay time.Duration, successor topology.NodeID) {
	record := s[successor]
	record.restart(now, delay)
	s[successor] = record
}

func (s steadiness) hasWaited(now, delay time.Duration) bool {
	return s.healthy && now >= s.since+delay<<min(max(s.setbacks-1, 0), maxDoublings)
}

// restart begins the wait again.
func (s *steadiness) restart(now, delay time.Duration) {
	switch {
	case !s.hasWaited(now, delay):
	case now >= s.since+delay<<(maxDoublings+1):
		s.setbacks = 1
	default:
		s.setbacks++
	}
	s.since = now
}
