package replication

import (
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

func TestWhichWaitsMakeAMemberSlow(t *testing.T) {
	// Each character is a beat: w if the member owes entries, + if it does but has just stored
	// some.
	for name, test := range map[string]struct {
		beats string
		slow  bool
	}{
		"repeated waits":            {strings.Repeat("wwww...", 3), true},
		"waits without a pause":     {strings.Repeat("+www", 3), true},
		"waits that have passed":    {strings.Repeat("wwww...", 3) + strings.Repeat(".", windowBeats), false},
		"one outage":                {strings.Repeat("w", windowBeats), false},
		"a steady queue":            {strings.Repeat("+", windowBeats), false},
		"a round trip of 2 beats":   {strings.Repeat("+w", windowBeats), false},
		"a short wait now and then": {strings.Repeat("www..............", 9), false},
	} {
		var h health
		for _, beat := range test.beats {
			if beat == '+' {
				h.onProgress()
			}
			h.onBeat(sample{owes: beat != '.'})
		}
		if h.slow() != test.slow {
			t.Errorf("%s: slow is %t", name, h.slow())
		}
	}
}

// A primary that can send but not receive could commit the removal, and no member could take over.
func TestSlowReplicaStaysWhileThePrimaryDoesNotHearIt(t *testing.T) {
	m, f := primaryWithOneReplica(true)
	f.health.waited = 0b111_0_111_0_111
	for missed, stays := range []bool{false, false, true} {
		f.missed = missed
		if next, _ := m.wanted(); slices.Equal(next, m.inSyncSet()) != stays {
			t.Errorf("after %d beats without an answer, the set is to be %v", missed, next)
		}
	}
}

func primaryWithOneReplica(inSync bool) (*Machine, *follower) {
	self, f := wire.NodeID{1}, &follower{id: wire.NodeID{2}, probed: true, matched: true, confirmed: 1}
	m := &Machine{
		start: Start{Self: self}, options: DefaultOptions(),
		shard:   topology.Shard{Epoch: 1, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
		primary: &primaryState{owned: true, others: []*follower{f}},
	}
	if inSync {
		m.shard.InSync, m.shard.Starts = append(m.shard.InSync, f.id), append(m.shard.Starts, 1)
	}
	return m, f
}

func TestReplicaThatSyncsNothingLeavesTheSet(t *testing.T) {
	for name, c := range map[string]struct {
		size          int
		primarySynced bool
		// leavesAt is the beat at which the replica leaves, or 0.
		leavesAt int
	}{
		"small entry":              {1, true, beats + 1},
		"large entry":              {slowestSync, true, 2*beats + 1},
		"the primary is no faster": {1, false, 0},
	} {
		m, f := primaryWithOneReplica(true)
		m.SetAlways(true)
		end := m.Append(0, make([]byte, c.size), 1)
		if f.match = end.Number; c.primarySynced {
			m.Persisted(0, end)
		}
		leftAt := 0
		for beat := 1; beat < 5*beats && leftAt == 0; beat++ {
			f.missed = 0
			m.beat()
			if next, _ := m.wanted(); !slices.ContainsFunc(next, func(r topology.InSyncReplica) bool { return r.Node == f.id }) {
				leftAt = beat
			}
		}
		if leftAt != c.leavesAt {
			t.Errorf("%s: the replica leaves at beat %d, want %d", name, leftAt, c.leavesAt)
		}
	}
}

func TestProbationEndsWhenTheReplicaIsNeeded(t *testing.T) {
	for name, need := range map[string]func(*Machine){
		"min-in-sync":           func(m *Machine) { m.SetMinimum(2) },
		"min-replicas-to-write": func(m *Machine) { m.SetRequired(2) },
		"shutdown":              func(m *Machine) { m.SetFitness(Stopping) },
		"failed disk":           func(m *Machine) { m.SetFitness(Stalled) },
	} {
		m, f := primaryWithOneReplica(false)
		f.health.stalls, f.steady = 2, steadyBeats
		if m.beat(); m.canJoin(f) {
			t.Fatal("a replica on probation can join")
		}
		need(m)
		if m.beat(); !m.canJoin(f) {
			t.Errorf("%s: the replica cannot join", name)
		}
	}
}
