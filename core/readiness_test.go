package core

import "testing"

// The first messages after a partition may be older than the replica's removal from the in-sync
// set.
func TestReplicaIsNotReadyOnTheFirstMessagesAfterASilence(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	replica := g.nodes[1].node
	isReady := func() bool { return replica.WhyNotReady() == "" }
	g.waitFor("the replica is ready", isReady)

	g.unreplicated, g.uninformed = true, true
	g.stuck = g.nodes[0] // so that the removal does not commit
	g.waitFor("the replica misses its primary", func() bool { return !replica.Replication().Hears() })
	g.unreplicated = false
	g.stepUntil("it hears the primary", func() bool { return replica.Replication().Hears() })
	if isReady() {
		t.Error("the replica is ready after one beacon")
	}
	g.stuck, g.uninformed = nil, false
	g.waitFor("the replica is ready again", isReady)
}
