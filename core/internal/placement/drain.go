package placement

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// A draining node keeps its data, but does not count towards the policy. The usual rules therefore
// replace it, and its shard never has fewer copies:
//
//	fill its shard ─► a primary hands over ─► release it ─► the operator stops it ─► forget it
//
// Under AutoShards, balance dissolves the shards that the other nodes cannot fill.

// shardCount returns the number of shards to aim at. Nodes that are down count, so that an outage
// during a drain dissolves no shard.
func (l *layout) shardCount() int {
	staying, drains := 0, false
	for _, n := range l.nodes {
		drains = drains || n.draining
		if !n.draining && n.successor == nil {
			staying++
		}
	}
	fillsShard := l.policy.Members > 0 && staying >= l.policy.Members
	if drains && fillsShard && l.policy.Shards == topology.AutoShards {
		return staying / l.policy.Members
	}
	return l.policy.Shards
}

// replaced reports whether a shard has the copies that the policy asks for without its draining
// members.
func (l *layout) replaced(s *shard) bool {
	staying := slices.DeleteFunc(s.copies(), func(n *node) bool { return n.draining })
	return s.primary.up && len(staying) >= l.policy.Members
}

// handsOver reports whether a node is a draining primary that should give up its role now. That
// would restart a migration.
func (l *layout) handsOver(n *node) bool {
	serves := n == n.shard.primary && n.shard.active
	return n.draining && serves && l.replaced(n.shard) && !l.state.Migrating()
}

// undrained reports whether a node is draining, and still has a vote or a place in a shard.
func (l *layout) undrained(n *node) bool {
	s := n.shard
	switch {
	case !n.draining:
		return false
	case slices.Contains(l.state.Voters(), n.ID):
		return true
	case l.state.Databases() > 0: // in standalone mode it stays a replica until it is forgotten
		return n == s.primary || !l.replaced(s)
	}
	return s.active || len(s.Members) > 1
}

func (m *Manager) handOverDeadline() time.Duration {
	if m.draining && m.repair.enabled {
		return m.handOverAt
	}
	return step.Never
}

// handOver makes this node give up its role if it is a draining primary.
func (m *Manager) handOver() {
	l := m.layout()
	m.handOverAt = step.Never
	if l.handsOver(l.node(m.cluster.ID())) {
		m.handOverAt = m.at.Now + retryInterval
		_ = m.store.Failovers.Resign("it is being drained") // retried at handOverAt
	}
}

// raftVote is what a node knows about the vote of a draining node. Raft removes a voter some time
// after the configuration has, and may need it for a majority until then.
type raftVote uint8

const (
	voteUnknown raftVote = iota
	stillVotes
	removed
)

// raftVoteOf returns whether raft counts on a node. Only that node and the voters know.
func (m *Manager) raftVoteOf(id topology.NodeID) raftVote {
	group := m.cluster.Consensus().Status()
	switch {
	case id == m.cluster.ID() && group.ID == 0: // it is an observer
		return removed
	case id == m.cluster.ID(), slices.Contains(group.Voters, id), slices.Contains(group.Outgoing, id):
		return stillVotes
	case m.votesInRaft():
		return removed
	}
	return voteUnknown
}

// drainFields lists the draining nodes for INFO, and those of them that may be stopped. Only a voter
// knows whether raft still counts one of them.
func (m *Manager) drainFields() []command.Field {
	l := m.layout()
	votes := slices.Contains(l.state.Voters(), m.cluster.ID())
	var draining, drained []string
	for _, n := range l.nodes {
		if !n.draining {
			continue
		}
		draining = append(draining, n.ID.String())
		mayVote := votes && m.raftVoteOf(n.ID) != removed
		if !l.undrained(n) && !mayVote {
			drained = append(drained, n.ID.String())
		}
	}
	return []command.Field{
		{Name: "cluster_placement_draining", Value: strings.Join(draining, ",")},
		{Name: "cluster_placement_drained", Value: strings.Join(drained, ",")},
	}
}
