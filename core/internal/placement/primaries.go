package placement

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/planner"
)

// This file spreads the primaries over the failure domains, under cluster-spread-primaries. The raft
// leader plans a round of handovers each second, unless one of the last round may still be running.
// It asks each primary whether it objects to the promotion of the successor. Only the primary knows
// its replicas' priorities and disks, and it begins the handover if it consents. A primary before
// 0.7.0 consents and does nothing.

// spreading is the raft leader's state. A new leader begins without it, and so waits at first.
type spreading struct {
	// nodes is nil unless this node spreads the primaries.
	nodes map[topology.NodeID]steadiness
	// running are the handovers that were asked for, and have neither ended nor timed out at giveUpAt.
	running          []planner.Handover
	planAt, giveUpAt time.Duration
}

// steadiness says for how long nothing has happened to a node. The node takes part in a handover
// only after cluster-replacement-delay. That time doubles whenever something happens again after it
// has passed, so a node that keeps failing, or keeps being refused, causes few handovers.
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

func (m *Manager) spreadingDeadline() time.Duration {
	if m.spreading.nodes == nil {
		return step.Never
	}
	return m.spreading.planAt
}

// advanceSpreading begins the next round of handovers, if this node is the leader.
func (m *Manager) advanceSpreading() {
	s, state := &m.spreading, m.cluster.State()
	if !m.settings.SpreadPrimaries || m.cluster.Consensus().Leader() != m.cluster.ID() || !state.Labeled() {
		*s = spreading{}
		return
	}
	if s.nodes == nil {
		m.recordSteadiness()
	}
	if m.at.Now < s.planAt {
		return
	}
	s.planAt = m.at.Now + retryInterval
	s.running = slices.DeleteFunc(s.running, func(h planner.Handover) bool {
		shard, _ := state.ShardOf(h.Successor)
		return shard.Primary != h.Primary || m.at.Now >= s.giveUpAt
	})
	if len(s.running) > 0 {
		return
	}
	s.giveUpAt = m.at.Now + m.store.Failovers.DecisionTimeout()
	for _, h := range m.layout().Handovers(m.hasWaited) {
		m.askToHandOver(h)
	}
}

func (m *Manager) hasWaited(id topology.NodeID) bool {
	return m.spreading.nodes[id].hasWaited(m.at.Now, m.settings.ReplacementDelay)
}

// recordSteadiness runs at each change of the configuration or of a node's health.
func (m *Manager) recordSteadiness() {
	state, before := m.cluster.State(), m.spreading.nodes
	m.spreading.nodes = make(map[topology.NodeID]steadiness, len(before))
	for i := range state.Nodes() {
		node := &state.Nodes()[i]
		shard, _ := state.Shard(node.Shard)
		healthy := m.health(node.ID) == topology.Alive && slices.Contains(shard.InSync, node.ID)
		status := nodeStatus{boot: node.Boot, healthy: healthy, primary: shard.Primary == node.ID}
		record := before[node.ID]
		if record.nodeStatus != status {
			record.restart(m.at.Now, m.settings.ReplacementDelay)
			record.nodeStatus = status
		}
		m.spreading.nodes[node.ID] = record
	}
}

// askToHandOver asks a primary to hand over. Whatever the outcome, the successor's wait begins again.
func (m *Manager) askToHandOver(h planner.Handover) {
	s, state := &m.spreading, m.cluster.State()
	record := s.nodes[h.Successor]
	record.restart(m.at.Now, m.settings.ReplacementDelay)
	s.nodes[h.Successor] = record
	s.running = append(s.running, h)
	shard, _ := state.ShardOf(h.Primary)
	promote := topology.Promote{Shard: shard.ID, Epoch: shard.Epoch, Node: h.Successor, Boot: record.boot}
	m.ask(h.Primary, state.Guard(promote), func(objection error) {
		if objection == nil {
			return
		}
		s.running = slices.DeleteFunc(s.running, func(other planner.Handover) bool { return other == h })
		if objection != errPriority { // which the operator has asked for
			m.at.Log(step.LogEvent{Event: step.RepairRefused, Node: h.Primary, Details: []step.LogField{
				{Name: "change", Value: fmt.Sprintf("a primary moves from %v to %v", h.From, h.To)},
				{Name: "reason", Value: strings.TrimPrefix(objection.Error(), "ERR ")},
			}})
		}
	})
}

// A primary's objections to a handover.
const (
	errPriority    command.Error = "ERR the replica never takes over, or has a worse replica-priority"
	errCannotYield command.Error = "ERR the primary cannot hand over now, or the replica is unfit or slow"
)

// handOverTo begins the handover that the leader asks for, or returns this node's objection.
func (m *Manager) handOverTo(promote topology.Promote) error {
	own, _ := m.cluster.State().ShardOf(m.cluster.ID())
	if own.Primary != m.cluster.ID() || own.ID != promote.Shard || own.Epoch != promote.Epoch {
		return errCannotYield
	}
	switch err := m.store.Failovers.Cede(promote.Node, "the cluster spreads its primaries over the failure domains"); {
	case errors.Is(err, replication.ErrPriority):
		return errPriority
	case err != nil:
		return errCannotYield
	}
	return nil
}
