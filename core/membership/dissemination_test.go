package membership

import (
	"testing"

	"github.com/ember-cluster/ember/core/topology"
)

// A node without a configuration cannot read the delta that was cached for another peer.
func TestEachPeerGetsAnUpdateForItsOwnVersion(t *testing.T) {
	state := newMember(t, testOptions()).State()
	source := updateSource{archive: topology.NewArchive(1)}
	source.archive.Add(state)
	if _, err := topology.ReadUpdate(nil, source.from(state, state.Stamp(), state.Stamp())); err == nil {
		t.Fatal("the first peer's update is no delta")
	}
	if _, err := topology.ReadUpdate(nil, source.from(state, state.Stamp(), topology.Stamp{})); err != nil {
		t.Errorf("a node without a configuration cannot read its update: %v", err)
	}
}

func TestOnlyANewerVersionOfThisGenerationShowsThatANodeMayHaveRejoined(t *testing.T) {
	m := newMember(t, testOptions())
	newer, recovered := m.stamp, m.stamp
	newer.Version++
	recovered.Generation++
	for stamp, want := range map[topology.Stamp]bool{m.stamp: false, newer: true, recovered: false} {
		if got := m.mayHaveRejoined(stamp); got != want {
			t.Errorf("%v after %v: got %t, want %t", stamp, m.stamp, got, want)
		}
	}
}
