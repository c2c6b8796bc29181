package planner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/topology"
)

// fill gives a replica to the shard that needs one most.
func (l *Layout) fill() *Change {
	var needy []*shard
	for _, s := range l.kept() {
		if s.primary.up && (l.short(s) || !spreadOf(s.staying).reaches(l.reach, l.policy.Members)) {
			needy = append(needy, s)
		}
	}
	slices.SortStableFunc(needy, func(a, b *shard) int {
		ofA, ofB := spreadOf(a.members), spreadOf(b.members)
		return cmp.Or(
			rank(a.active)-rank(b.active), len(a.members)-len(b.members), ofA.domains-ofB.domains, ofA.machines-ofB.machines)
	})
	for _, s := range needy {
		if change := l.fillShard(s); change != nil {
			return change
		}
	}
	return nil
}

// FillsWith reports whether a node is the next one to become a replica of a shard that needs it.
func (l *Layout) FillsWith(id topology.NodeID) bool {
	change := l.fill()
	return change != nil && change.Subject == id
}

// CriticalLosses returns the members that are gone, and have left a shard with fewer than two
// others. It ignores a shard that is complete as far as the layout knows, and one that has no copy left.
func (l *Layout) CriticalLosses(gone func(topology.NodeID) bool) (losses []topology.NodeID) {
	for _, s := range l.active {
		if complete := s.stable() && !l.short(s); complete || len(s.copies()) == 0 || l.policy.Members < 2 {
			continue
		}
		lost := slices.DeleteFunc(slices.Clone(s.Members), func(id topology.NodeID) bool { return !gone(id) })
		if len(s.Members)-len(lost) < 2 {
			losses = append(losses, lost...)
		}
	}
	return losses
}

func (l *Layout) short(s *shard) bool { return len(s.staying) < l.policy.Members }

// fillShard gives a shard a replica, in a new domain or else on a new machine if possible. It returns
// nil if there is none, or if the best one cannot leave its own shard yet.
func (l *Layout) fillShard(s *shard) *Change {
	urgent := s.active && len(s.members) < l.policy.Members // any copy now is better than the best one later
	var free []*node
	for _, n := range l.nodes {
		if n.shard == s || !l.available(n, s) {
			continue
		}
		if !urgent || (mayLeaveNow(n) && !l.neededAtHome(n, s)) {
			free = append(free, n)
		}
	}
	n := best(free, func(n *node) []int {
		return []int{
			-int(l.gain(s, n)), rank(mayLeaveNow(n)),
			rank(n.predecessor != nil && n.predecessor.shard == s), rank(n.predecessor == nil),
			rank(len(n.shard.Members) == 1), rank(!slices.ContainsFunc(s.staying,
				func(m *node) bool { return m.Host == n.Host })),
			// Leave spares in as many domains as possible, and in those that have few primaries.
			-l.sparesIn[n.domain], -l.primariesIn[n.domain], -l.sparesOn[n.machine],
		}
	})
	if n == nil {
		return nil
	}
	if gain := l.gain(s, n); gain != newDomain {
		for better := newDomain; better > gain && !urgent; better-- {
			if change := l.exchange(s, better); change != nil {
				return change
			}
		}
		// During a drain the shard can wait until n is a spare, which an exchange needs.
		dissolved := !n.shard.active && !n.shard.forming
		awaitsRelease := s.active && !urgent && dissolved && n != n.shard.primary
		isUseful := l.short(s) || gain == newMachine
		if !isUseful || awaitsRelease || l.wouldConfine(s, n) {
			return nil
		}
	}
	if !mayLeaveNow(n) {
		return nil
	}
	return replicate(n, s)
}

// neededAtHome reports whether a node is about to succeed a member of another shard, which needs it
// at least as much as s does.
//
// Nodes that return together join, and their predecessors are flagged, in any order. If they took
// each other's places, a shard could end up in one domain, and without a spare it would stay there.
func (l *Layout) neededAtHome(n *node, s *shard) (needed bool) {
	for _, old := range n.heirOf {
		home := old.shard
		if home == s {
			return false // or two shards in which it has predecessors would wait for each other
		}
		remaining := len(home.members)
		if !old.lost {
			remaining--
		}
		canServe := home.primary.up || l.awaitsFailover(home)
		fillable := home != n.shard && home.active && canServe
		needed = needed || (fillable && remaining <= len(s.members))
	}
	return needed
}

// awaitsFailover reports whether a replica is expected to take over from a shard's primary.
func (l *Layout) awaitsFailover(s *shard) bool {
	return l.conditions(s.primary.ID).FailsOver && len(s.copies()) > 0
}

// available reports whether a node could become a replica of another shard.
func (l *Layout) available(n *node, to *shard) bool {
	switch from := n.shard; {
	case !n.movable():
		return false
	case n == from.primary:
		return !from.active && len(from.Members) == 1
	case from.active, from.forming && !to.active:
		return l.surplus(from.staying, n)
	}
	return l.policy.Shards > 0 // otherwise idle shards are the operator's
}

// surplus reports whether members meet the policy as well without one of them.
func (l *Layout) surplus(members []*node, n *node) bool {
	if len(members) <= l.policy.Members {
		return false
	}
	rest := slices.DeleteFunc(slices.Clone(members), func(other *node) bool { return other == n })
	return spreadOf(rest).reaches(spreadOf(members), l.policy.Members)
}

// mayLeaveNow reports whether the members on which a node's departure relies have the data.
func mayLeaveNow(n *node) bool { return !n.shard.active || n.shard.stable() }

// exchange handles a shard that needs a domain or a machine which has no spare. It gives a spare to
// another shard that has a replica there. That replica is available once the spare is in sync.
func (l *Layout) exchange(needy *shard, wanted gain) *Change {
	for _, other := range l.active {
		if other == needy || len(other.staying) != l.policy.Members || !other.stable() {
			continue
		}
		for _, replica := range other.staying {
			if replica == other.primary || replica.pinned || l.gain(needy, replica) != wanted {
				continue
			}
			for _, spare := range l.spares {
				if spare != needy.primary && l.surplus(append(slices.Clone(other.staying), spare), replica) {
					return replicate(spare, other)
				}
			}
		}
	}
	return nil
}

func replicate(n *node, s *shard) *Change {
	add := topology.AddMember{Shard: s.ID, Epoch: s.Epoch, Node: n.ID, NodeEpoch: n.shard.Epoch}
	return change(add, n, fmt.Sprintf("%v becomes a replica of %v", n, s.primary), n.shard, s)
}

// release makes a spare of a replica that no shard needs. It prefers a domain, and then a
// machine, with few spares, so that it does not undo an exchange.
func (l *Layout) release() *Change {
	var unneeded []*node
	for _, n := range l.nodes {
		switch s := n.shard; {
		case n == s.primary || n.pinned:
		case n.draining && (s.active || s.forming):
			if s.forming || l.replaced(s) {
				unneeded = append(unneeded, n)
			}
		case s.active || s.forming:
			if n.up && s.stable() && l.surplus(s.staying, n) {
				unneeded = append(unneeded, n)
			}
		case l.policy.Shards > 0 && (n.up || (n.lost && s.primary.up)): // the shard is dissolved
			unneeded = append(unneeded, n)
		}
	}
	n := best(unneeded, func(n *node) []int { return []int{l.sparesIn[n.domain], l.sparesOn[n.machine]} })
	if n == nil {
		return nil
	}
	detach := topology.Detach{Node: n.ID, Epoch: n.shard.Epoch, NewShard: l.freshID()}
	return change(detach, n, fmt.Sprintf("%v becomes a spare, because the shard of %v does not need it",
		n, n.shard.primary), n.shard)
}
