package topology

import (
	"cmp"
	"slices"
)

// ManyVoters is the number of voters in a cluster with at least that many nodes.
const ManyVoters = 5

// Fitness is how suitable a node is as a voter.
type Fitness uint8

const (
	// Fit: the node responds.
	Fit Fitness = iota
	// Doubtful: the node stopped responding recently. It keeps its vote but is not given one.
	Doubtful
	// Unfit: the node has not responded for so long that it should be replaced.
	Unfit
)

// VoterCount returns the number of voters for a cluster size: the largest odd number that fits, up
// to ManyVoters. An even number would need a larger quorum without tolerating more failures.
func VoterCount(nodes int) int {
	if nodes >= ManyVoters {
		return ManyVoters
	}
	return max(1, nodes-(nodes+1)%2)
}

// ChooseVoters returns the VoterCount nodes that should vote, sorted by ID. It prefers fit nodes,
// then an even spread over zones, then current voters. The result depends only on s and fitness.
func ChooseVoters(s *State, fitness func(NodeID) Fitness) []NodeID {
	candidates := make([]candidate, len(s.nodes))
	for i := range s.nodes {
		node := &s.nodes[i]
		candidates[i] = candidate{id: node.ID, zone: node.Zone, votes: contains(s.voters, node.ID)}
		switch fit := fitness(node.ID); {
		case fit == Fit || fit == Doubtful && candidates[i].votes:
		case fit == Doubtful:
			candidates[i].rank = 1
		default:
			candidates[i].rank = 2
		}
	}
	inZone := map[string]int{}
	var chosen []NodeID
	for range VoterCount(len(s.nodes)) {
		best := slices.MinFunc(candidates, func(a, b candidate) int {
			return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(inZone[a.zone], inZone[b.zone]),
				compareVotes(a.votes, b.votes), a.id.Compare(b.id))
		})
		inZone[best.zone]++
		chosen = append(chosen, best.id)
		candidates = slices.DeleteFunc(candidates, func(c candidate) bool { return c.id == best.id })
	}
	slices.SortFunc(chosen, NodeID.Compare)
	return chosen
}

type candidate struct {
	id    NodeID
	zone  string
	rank  int
	votes bool
}

// compareVotes sorts voters first.
func compareVotes(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
