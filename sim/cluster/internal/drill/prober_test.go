package drill

import (
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
)

func TestAChangeOfVotersNeedsTheOldOnesUntilRaftHasMadeIt(t *testing.T) {
	type set = []topology.NodeID
	old, listed := topology.NodeID{1}, topology.NodeID{2}
	oldVoter := raftMember{old, consensus.Status{Applied: 16, Voters: set{old}}}
	for _, test := range []struct {
		name     string
		status   consensus.Status // of the listed voter
		needsOld bool
	}{
		{"a learner without a log", consensus.Status{}, true},
		{"in a joint configuration", consensus.Status{Applied: 17, Voters: set{listed}, Outgoing: set{old}}, true},
		{"the only voter", consensus.Status{Applied: 18, Voters: set{listed}}, false},
	} {
		sets := voterSets(set{listed}, []raftMember{oldVoter, {listed, test.status}})
		if needsOld := slices.Contains(slices.Concat(sets...), old); needsOld != test.needsOld {
			t.Errorf("the listed voter is %s: the sets are %v", test.name, sets)
		}
	}
}
