package replication

import (
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A primary whose two logs have failed may restart without entries and claim to have them all. If
// it had added a replica meanwhile, it could then overwrite the only copy of those entries.
func TestNoMemberJoinsWhileThePrimaryCannotAcknowledge(t *testing.T) {
	self := wire.NodeID{1}
	m := &Machine{
		start: Start{Self: self}, options: DefaultOptions(), shard: topology.Shard{InSync: []wire.NodeID{self}},
		primary: &primaryState{others: []*follower{{id: wire.NodeID{2}, awaited: true}}},
	}
	for _, canAck := range []bool{false, true} {
		m.SetCanAck(canAck)
		if _, joining := m.wanted(); (len(joining) == 1) != canAck {
			t.Errorf("can acknowledge: %t, joining: %v", canAck, joining)
		}
	}
}
