package planner

import (
	"slices"

	"github.com/ember-cluster/ember/core/topology"
)

// A spread is the number of domains and of machines that some nodes are in. A shard spreads over
// domains first, and then over machines. Without zones the two are the same.
type spread struct{ domains, machines int }

func spreadOf(nodes []*node) (s spread) {
	for i, n := range nodes {
		if !covers(nodes[:i], n.domain) {
			s.domains++
		}
		if !sharesMachine(nodes[:i], n) {
			s.machines++
		}
	}
	return s
}

// reaches reports whether a spread is as wide as another, as far as that many nodes can be.
func (s spread) reaches(other spread, nodes int) bool {
	return s.domains >= min(other.domains, nodes) && s.machines >= min(other.machines, nodes)
}

func covers(nodes []*node, domain topology.Domain) bool {
	return slices.ContainsFunc(nodes, func(n *node) bool { return n.domain == domain })
}

func sharesMachine(nodes []*node, other *node) bool {
	return slices.ContainsFunc(nodes, func(n *node) bool { return n.machine == other.machine })
}

// A gain is what a shard would get from a node, besides a copy.
type gain int

const (
	noGain gain = iota
	newMachine
	newDomain
)

func (l *Layout) gain(s *shard, n *node) gain {
	switch {
	case !covers(s.staying, n.domain):
		return newDomain
	case !sharesMachine(s.staying, n) && spreadOf(s.staying).machines < l.policy.Members:
		return newMachine
	}
	return noGain
}

// wouldConfine reports whether a node must not join a new shard under Options.Volatile. A machine
// that is down counts, because it may only be restarting.
func (l *Layout) wouldConfine(s *shard, n *node) bool {
	if !l.options.Volatile || s.active {
		return false
	}
	isElsewhere := func(other *node) bool { return other.machine != n.machine && !other.draining && other.successor == nil }
	return !slices.ContainsFunc(s.staying, isElsewhere) && slices.ContainsFunc(l.nodes, isElsewhere)
}
