package engine

import (
	"errors"
	"fmt"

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

func weightOf(n topology.Node) int { return entryOf(&n).weight }

// isWeightless reports whether a member must not be given slots.
func isWeightless(state *topology.State, id topology.NodeID) bool {
	n, _ := state.Node(id)
	return weightOf(n) == 0
}
