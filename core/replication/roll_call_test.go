package replication

import (
	"testing"

	"github.com/ember-cluster/ember/core/wire"
)

func TestWhenAPrimaryRemovesItsSilentLastReplica(t *testing.T) {
	type answers func(call uint64) bool
	all := func(uint64) bool { return true }
	none := func(uint64) bool { return false }
	even := func(call uint64) bool { return call%2 == 0 }
	odd := func(call uint64) bool { return call%2 == 1 }
	late := func(call uint64) bool { return call > 4*callsPerBeat }
	for name, test := range map[string]struct {
		replica, voter answers
		boot           uint64
		removesAt      int
	}{
		"the replica is dead":           {none, all, 1, beats + 1},
		"the replica has restarted":     {all, all, 2, beats + 1},
		"the replica loses packets":     {even, all, 1, 9},
		"only the stream fails":         {all, all, 1, flawlessBeats},
		"the primary loses packets":     {even, odd, 1, doubtBeats},
		"the primary is cut off":        {none, none, 1, doubtBeats},
		"the primary's network is back": {late, late, 1, doubtBeats},
	} {
		m, replicas := primaryWithReplicas(t, 1)
		f := replicas[0]
		m.start.Call = func(wire.NodeID, uint64) {}
		for f.missed <= doubtBeats {
			first := m.roll.last + 1
			m.beat()
			if f.silent() && !m.doubtsRemoval() {
				break
			}
			for call := first; call <= m.roll.last; call++ {
				if test.replica(call) {
					m.CallAnswered(f.id, test.boot, call)
				}
				if test.voter(call) {
					m.CallAnswered(wire.NodeID{3}, 1, call)
				}
			}
		}
		if f.missed != test.removesAt {
			t.Errorf("%s: it removes the replica at beat %d, want %d", name, f.missed, test.removesAt)
		}
	}
}
