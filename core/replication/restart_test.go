//go:build long

package replication

import (
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

type allFailed struct{}

func (allFailed) Health(wire.NodeID) topology.Health { return topology.Failed }

// A restored log may be of any age, whereas a power loss takes only its end.
func TestOnlyARestoredPrimaryWaitsForAFailedReplicaThatIsNotInSync(t *testing.T) {
	self := wire.NodeID{1}
	for _, boot := range []uint64{2, 1 + restoredGap} {
		m := &Machine{
			start: Start{Self: self, Boot: boot, Since: boot, Healths: allFailed{}}, options: DefaultOptions(),
			shard:   topology.Shard{Revision: 1, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
			primary: &primaryState{others: []*follower{{id: wire.NodeID{2}}}},
		}
		m.log.reset(Position{Epoch: 3, Number: 7})
		if _, waits := m.AwaitedMember(); waits != (boot > 2) {
			t.Errorf("in boot %d, the primary waits: %t", boot, waits)
		}
	}
}
