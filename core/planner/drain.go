package planner

import (
	"slices"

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
func (l *Layout) shardCount() int {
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
func (l *Layout) replaced(s *shard) bool {
	staying := slices.DeleteFunc(s.copies(), func(n *node) bool { return n.draining })
	return s.primary.up && len(staying) >= l.policy.Members
}

// handsOver reports whether a node is a draining primary that should give up its role now. That
// would restart a migration.
func (l *Layout) handsOver(n *node) bool {
	serves := n == n.shard.primary && n.shard.active
	return n.draining && serves && l.replaced(n.shard) && !l.state.Migrating()
}

// undrained reports whether a node is draining, and still has a vote or a place in a shard.
func (l *Layout) undrained(n *node) bool {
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

// HandsOver reports whether a node is a draining primary that should give up its role now.
func (l *Layout) HandsOver(id topology.NodeID) bool { return l.handsOver(l.node(id)) }

// Undrained reports whether a node is draining, and must not be stopped yet.
func (l *Layout) Undrained(id topology.NodeID) bool { return l.undrained(l.node(id)) }

// RaftVote is what a node knows about the vote of a draining node. Raft removes a voter some time
// after the configuration has, and may need it for a majority until then.
type RaftVote uint8

// The values of RaftVote.
const (
	VoteUnknown RaftVote = iota
	StillVotes
	Removed
)
