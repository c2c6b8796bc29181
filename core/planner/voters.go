package planner

import (
	"slices"

	"github.com/ember-cluster/ember/core/topology"
)

// tolerated is the largest loss that a set of voters survives. Each level includes those before it.
type tolerated int

const (
	noMajority tolerated = iota
	noLoss
	anyNode
	anyHost
	anyDomain
)

// tolerates returns the largest loss after which a majority of the voters is still up.
func (l *Layout) tolerates(voters []topology.NodeID) tolerated {
	live := l.live(voters)
	survives := func(lost int) bool { return 2*(len(live)-lost) > len(voters) }
	onHost, inDomain := map[string]int{}, map[topology.Domain]int{}
	mostOnHost, mostInDomain := 0, 0
	for _, n := range live {
		host := n.Zone + " " + n.Host // nodes on one host may claim different zones
		onHost[host]++
		inDomain[n.domain]++
		mostOnHost = max(mostOnHost, onHost[host])
		mostInDomain = max(mostInDomain, inDomain[n.domain])
	}
	switch {
	case !survives(0):
		return noMajority
	case !survives(1):
		return noLoss
	case !survives(mostOnHost):
		return anyNode
	case !survives(mostInDomain):
		return anyHost
	}
	return anyDomain
}

// HasMajority reports whether a majority of the voters is up.
func (l *Layout) HasMajority() bool { return l.tolerates(l.state.Voters()) > noMajority }

// ChooseVoters predicts the raft leader's choice. Voters that are down keep their votes, unless
// they have a successor. Nodes for which gone is true count as unfit. gone may be nil.
func (l *Layout) ChooseVoters(gone func(topology.NodeID) bool) []topology.NodeID {
	return topology.ChooseVoters(l.state, func(id topology.NodeID) topology.Fitness {
		switch n := l.node(id); {
		case n.successor != nil:
			return topology.Replaced
		case gone != nil && gone(id):
			return topology.Unfit
		case n.up:
			return topology.Fit
		}
		return topology.Doubtful
	})
}

// Safer reports whether a choice of voters survives more than the current ones, and these can still
// commit it.
func (l *Layout) Safer(choice []topology.NodeID) bool {
	now := l.tolerates(l.state.Voters())
	return now > noMajority && l.tolerates(choice) > now
}

// votersPending reports whether the raft leader is about to choose voters that make a difference.
func (l *Layout) votersPending() bool {
	voters, choice := l.state.Voters(), l.ChooseVoters(nil)
	replaced := func(id topology.NodeID) bool {
		n := l.node(id)
		return (n.successor != nil || n.draining) && !slices.Contains(choice, id)
	}
	return len(choice) != len(voters) || slices.ContainsFunc(voters, replaced) || l.Safer(choice)
}
