package membership

import (
	"testing"

	"github.com/ember-cluster/ember/core/wire"
)

func TestARestoredNodeDropsRaftMessagesFromANewerConfiguration(t *testing.T) {
	// A message from raft ID 2 to 1 that ends there. It is counted if it reaches the raft machine.
	truncated := append(self[:], 1, 0, 2, 1)
	for _, test := range []struct{ restored, newer, dropped bool }{{true, true, true}, {true, false, false}, {false, true, false}} {
		m := newMember(t, testOptions())
		m.raft.restored = test.restored
		e := wire.Envelope{Kind: wire.KindAddressed, Cluster: m.state.Cluster, Sender: peer, Boot: 1, Stamp: m.stamp, Payload: truncated}
		if test.newer {
			e.Stamp.Version++
		}
		m.doOnly(func() { m.dispatch(&e, peerAddress, false) })
		if dropped := m.counters.Unreadable == 0; dropped != test.dropped {
			t.Errorf("%+v: dropped is %t", test, dropped)
		}
	}
}
