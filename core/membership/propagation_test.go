package membership

import (
	"testing"

	"github.com/ember-cluster/ember/core/topology"
)

// A node must wait again for a late member with which it has since shared no cluster.
func TestFormerMemberIsNoLongerLate(t *testing.T) {
	m := newMember(t, testOptions())
	m.propagation.late = []lateMember{{node: peer, version: 1000}}
	alone, result := m.State().Apply(topology.Forget{Node: peer, Epoch: 1})
	if !result.Changed {
		t.Fatal(result.Err)
	}
	m.doOnly(func() { m.install(alone) })
	if late := m.propagation.late; len(late) > 0 {
		t.Errorf("the late members are %v", late)
	}
}
