package placement

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/planner"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

func (m *Manager) handOverDeadline() time.Duration {
	if m.draining && m.repair.enabled {
		return m.handOverAt
	}
	return step.Never
}

// handOver makes this node give up its role if it is a draining primary.
func (m *Manager) handOver() {
	m.handOverAt = step.Never
	if m.layout().HandsOver(m.cluster.ID()) {
		m.handOverAt = m.at.Now + retryInterval
		_ = m.store.Failovers.Resign("it is being drained") // retried at handOverAt
	}
}

// raftVoteOf returns whether raft counts on a node. Only that node and the voters know.
func (m *Manager) raftVoteOf(id topology.NodeID) planner.RaftVote {
	group := m.cluster.Consensus().Status()
	switch {
	case id == m.cluster.ID() && group.ID == 0: // it is an observer
		return planner.Removed
	case id == m.cluster.ID(), slices.Contains(group.Voters, id), slices.Contains(group.Outgoing, id):
		return planner.StillVotes
	case m.votesInRaft():
		return planner.Removed
	}
	return planner.VoteUnknown
}

// drainFields lists the draining nodes for INFO, and those of them that may be stopped. Only a voter
// knows whether raft still counts one of them.
func (m *Manager) drainFields() []command.Field {
	l := m.layout()
	votes := slices.Contains(l.State().Voters(), m.cluster.ID())
	listed := l.State().Draining()
	var draining, drained []string
	for _, id := range m.cluster.MemberIDs() {
		if !slices.Contains(listed, id) {
			continue
		}
		draining = append(draining, id.String())
		mayVote := votes && m.raftVoteOf(id) != planner.Removed
		if !l.Undrained(id) && !mayVote {
			drained = append(drained, id.String())
		}
	}
	return []command.Field{
		{Name: "cluster_placement_draining", Value: strings.Join(draining, ",")},
		{Name: "cluster_placement_drained", Value: strings.Join(drained, ",")},
	}
}
