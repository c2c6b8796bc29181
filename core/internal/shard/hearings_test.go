package shard

import (
	"testing"

	"github.com/ember-cluster/ember/core/step"
)

// A network with a wrong MTU stops a probe, and all that follows it on its stream. That must not
// include raft's messages, which replace the sick node.
func TestProbesAvoidTheStreamOfOtherMessages(t *testing.T) {
	const probeBytes = 4 << 10
	p, voter, member := newReplicatedPair(t)
	p.step(voter, func() { voter.Duties.Probe(member.cluster.ID()) })
	shared, probes := voter.cluster.StreamTo(member.cluster.ID()), 0
	if shared == 0 {
		t.Fatal("the other messages have no stream")
	}
	for _, effect := range voter.pending {
		if effect.Kind != step.SendStream || len(effect.Bytes) < probeBytes {
			continue
		}
		probes++
		if effect.Stream == shared {
			t.Errorf("the probe is on stream %d, like the other messages", shared)
		}
	}
	if probes != 1 {
		t.Errorf("%d probes were sent, want 1", probes)
	}
}
