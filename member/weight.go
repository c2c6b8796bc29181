package member

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/topology"
)

const (
	defaultWeight = 1
	maxWeight     = 10_000
)

var errWeightless = errors.New("its weight is 0")

// weight returns Weight, or its default.
func (o *Options) weight() (int, error) {
	switch {
	case o.Weight == nil:
		return defaultWeight, nil
	case *o.Weight < 0 || *o.Weight > maxWeight:
		return 0, fmt.Errorf("member: Weight %d is not between 0 and %d", *o.Weight, maxWeight)
	}
	return *o.Weight, nil
}

// encodeWeight returns the TLS port of the member's entry in the configuration. Members have no other
// use for that field, and every release commits it together with the member. Releases up to 0.6.0
// leave it at 0.
func encodeWeight(weight int) uint16 { return uint16(weight + 1) }

// durableFlag is set in that field by a member with Options.Durable. A request to join has no other
// field that shows the release.
const durableFlag = 1 << 14

func knowsWeights(n topology.Node) bool { return n.TLSPort != 0 }

func weightOf(n topology.Node) int {
	if !knowsWeights(n) {
		return defaultWeight
	}
	return int(n.TLSPort&^durableFlag) - 1
}

// weightsOf returns the weights by which some members divide the slots. A member of an earlier
// release aims at equal shares, and the slots would go back and forth for ever. So while there is
// one, all weights but 0 count as 1.
func weightsOf(members []topology.Node) (weights []int) {
	mixed := slices.ContainsFunc(members, func(n topology.Node) bool { return !knowsWeights(n) })
	for _, n := range members {
		weight := weightOf(n)
		if mixed {
			weight = min(weight, 1)
		}
		weights = append(weights, weight)
	}
	return weights
}

// isWeightless reports whether a member must not be given slots.
func isWeightless(state *topology.State, id topology.NodeID) bool {
	n, _ := state.Node(id)
	return weightOf(n) == 0
}
