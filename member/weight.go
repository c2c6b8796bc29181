package member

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

// encodeWeight returns the TLS port of the member's entry in the configuration. Members have no other
// use for that field, and raft commits it together with the member.
func encodeWeight(weight int) uint16 { return uint16(weight + 1) }

// durableFlag is set in that field by a member with Options.Durable. A request to join has no other
// field for it.
const durableFlag = 1 << 14

// weightOf returns a member's weight. An entry that a release before 0.7.0 has stored has none.
func weightOf(n topology.Node) int {
	if n.TLSPort == 0 {
		return defaultWeight
	}
	return int(n.TLSPort&^durableFlag) - 1
}

// isWeightless reports whether a member must not be given slots.
func isWeightless(state *topology.State, id topology.NodeID) bool {
	n, _ := state.Node(id)
	return weightOf(n) == 0
}
