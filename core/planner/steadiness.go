package planner

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// Steadiness says for how long nothing has happened to each node. A node takes part in a handover
// that spreads the primaries only after a delay. That time doubles with each setback after the first,
// so a node that keeps failing, or keeps being chosen in vain, causes few handovers.
type Steadiness map[topology.NodeID]steadiness

type steadiness struct {
	nodeStatus
	// since is when the status last changed, or the node was chosen again.
	since time.Duration
	// setbacks counts the times that the wait had passed when it began again.
	setbacks int
	// A change of role is no setback, because a handover causes one. The node only waits for one delay
	// from roleAt, so that an operator's failover or a slow primary's handover is not undone at once.
	primary bool
	roleAt  time.Duration
	// chosen is set if the node has been chosen as a successor since its status changed.
	chosen bool
}

// nodeStatus is what changes when a node fails or returns.
type nodeStatus struct {
	boot    uint64
	healthy bool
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
		status := nodeStatus{boot: node.Boot, healthy: healthy}
		record := s[node.ID]
		if record.nodeStatus != status {
			record.restart(now, delay)
			record.nodeStatus = status
			record.chosen = false
		}
		if isPrimary := shard.Primary == node.ID; isPrimary != record.primary {
			record.primary = isPrimary
			record.roleAt = now
		}
		next[node.ID] = record
	}
	return next
}

// HasWaited reports whether a node may take part in a handover.
func (s Steadiness) HasWaited(now, delay time.Duration, id topology.NodeID) bool {
	return s[id].hasWaited(now, delay) && now >= s[id].roleAt+delay
}

// OnChosen records that a handover to a node begins. If the node was chosen before and has not failed
// since, it has been refused or has lost the role again, which is a setback.
func (s Steadiness) OnChosen(now, delay time.Duration, successor topology.NodeID) {
	record := s[successor]
	if record.chosen {
		record.setbacks = max(record.setbacks, 1)
		record.restart(now, delay)
	}
	record.chosen = true
	record.roleAt = now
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
