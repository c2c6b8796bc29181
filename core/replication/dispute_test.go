package replication

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/replication/internal/hearing"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// beatWithReport runs a beat of a primary, whose call node 3 answers with the delays of nodes 1, 2 and 3.
func beatWithReport(m *Machine, delays ...time.Duration) {
	m.now += m.options.beat()
	m.beat()
	var report []hearing.Delay
	for i, delay := range delays {
		report = append(report, hearing.Delay{Member: wire.NodeID{byte(i + 1)}, Worst: delay})
	}
	if report != nil {
		m.hearing.Answered(m.now, wire.NodeID{3}, 1, m.now, report)
	}
}

func TestWhenAPrimaryRemovesItsSilentLastReplica(t *testing.T) {
	const prompt, distant, retransmitted, late = time.Millisecond, 100 * time.Millisecond, 210 * time.Millisecond, time.Second
	for name, test := range map[string]struct {
		// The voter's first answers are lost.
		lost int
		// answersCalls is set if only the stream to the replica has failed.
		answersCalls bool
		delays       []time.Duration
		removesAt    int
	}{
		"the replica is late":             {0, true, []time.Duration{prompt, late}, beats + 1},
		"only the path between them":      {0, false, []time.Duration{prompt, prompt}, beats + 1},
		"the same, with a distant voter":  {0, false, []time.Duration{distant, distant}, 9},
		"only the stream between them":    {0, true, []time.Duration{prompt, prompt}, 14},
		"the primary has lost a packet":   {0, false, []time.Duration{retransmitted, prompt}, 17},
		"the primary is late":             {0, false, []time.Duration{late, prompt}, health.WindowBeats},
		"both are late":                   {0, false, []time.Duration{late, 2 * late}, health.WindowBeats},
		"the primary is cut off":          {0, false, nil, health.WindowBeats},
		"the primary's network is back":   {10, false, []time.Duration{prompt, prompt}, health.WindowBeats},
		"the voter does not know of both": {0, false, []time.Duration{prompt}, health.WindowBeats},
	} {
		m, replicas := primaryWithReplicas(t, 1)
		f := replicas[0]
		for f.health.Missed() <= health.WindowBeats && (!f.silent() || m.doubtsRemoval(f)) {
			if f.health.Missed() < test.lost {
				beatWithReport(m)
			} else {
				beatWithReport(m, test.delays...)
			}
			if test.answersCalls {
				m.hearing.Answered(m.now, f.id, 1, m.now, []hearing.Delay{})
			}
		}
		if f.health.Missed() != test.removesAt {
			t.Errorf("%s: it removes the replica at beat %d, want %d", name, f.health.Missed(), test.removesAt)
		}
	}
}

// The voter finds both members prompt, and the replica answers nothing.
func TestOneLostCallKeepsThePrimaryInDoubt(t *testing.T) {
	const never = -1
	voter := wire.NodeID{3}
	report := hearing.AppendReport(nil, []hearing.Delay{{Member: wire.NodeID{1}}, {Member: wire.NodeID{2}}})
	for _, lost := range []int{never, 0, 5, 35} {
		m, replicas := primaryWithReplicas(t, 1)
		var stamps []time.Duration
		m.start.Call = func(to wire.NodeID, stamp uint64) {
			if to == voter {
				stamps = append(stamps, time.Duration(stamp))
			}
		}
		for next := 0; !replicas[0].silent(); beatWithReport(m) {
			for ; next < len(stamps); next++ {
				if next == lost {
					continue
				}
				if _, err := m.ReceiveReport(stamps[next]+time.Millisecond, voter, 1, stamps[next], report); err != nil {
					t.Fatal(err)
				}
			}
		}
		if doubts := m.doubtsRemoval(replicas[0]); doubts != (lost != never) {
			t.Errorf("call %d of %d is lost, and the primary waits for a verdict: %t", lost, len(stamps), doubts)
		}
	}
}

// Slow replicas keep the hearing open. The voter has delays from an earlier trouble when one of them falls silent.
func TestNewWaitEndsAHearingThatFoundThePrimaryLate(t *testing.T) {
	const late = time.Second
	for name, test := range map[string]struct {
		delays []time.Duration
		ends   bool
	}{
		"all were late":             {[]time.Duration{late, late, late}, true},
		"only the replica was late": {[]time.Duration{0, late, 0}, false},
		"nobody was late":           {[]time.Duration{0, 0, 0}, false},
	} {
		m, replicas := primaryWithReplicas(t, 2)
		for range beats {
			for _, f := range replicas {
				makeSlow(f)
				answer(m, f)
			}
			beatWithReport(m, test.delays...)
		}
		began := m.HearingBegan()
		answer(m, replicas[1])
		beatWithReport(m)
		if ends := m.HearingBegan() != began; ends != test.ends || m.HearingBegan() == 0 {
			t.Errorf("%s: the hearing of %v is followed by that of %v", name, began, m.HearingBegan())
		}
	}
}

func TestPromptReplicaClearsThePrimary(t *testing.T) {
	for name, waited := range map[string]int{"prompt": 0, "late a moment ago": 1} {
		m, replicas := primaryWithReplicas(t, 2)
		silent, other := replicas[0], replicas[1]
		other.health.Record(1, waited)
		for !silent.silent() {
			answer(m, other)
			beatWithReport(m)
		}
		if got, want := m.doubtsRemoval(silent), waited > 0; got != want {
			t.Errorf("the other replica is %s, and the primary waits for a verdict: %t", name, got)
		}
	}
}

// Each new stream carries a beacon, and then stops at the first full-sized packet.
func TestReplicaThatReceivesOnlyBeaconsStalls(t *testing.T) {
	m, replicas := primaryWithReplicas(t, 1)
	f := replicas[0]
	m.Append(0, []byte("x"), 1)
	for range beats + 1 {
		answer(m, f)
		beatWithReport(m)
	}
	if !f.health.Stalls() || !m.doubtsRemoval(f) {
		t.Errorf("it stalls: %t; the primary waits for a verdict: %t", f.health.Stalls(), m.doubtsRemoval(f))
	}
}

func TestPrimaryLearnsThatOnlyItsStreamsFail(t *testing.T) {
	const late = time.Second
	for name, test := range map[string]struct {
		own, peer time.Duration
		// The first answers are lost.
		lost int
		want bool
	}{
		"the primary has a wrong MTU": {late, 0, 0, true},
		"it loses datagrams too":      {late, 0, 3, false},
		"the replica has a wrong MTU": {0, late, 0, false},
		"the voter has a wrong MTU":   {late, late, 0, false},
	} {
		m, replicas := primaryWithReplicas(t, 1)
		f := replicas[0]
		report := hearing.AppendReport(nil, []hearing.Delay{{Member: m.start.Self, Worst: test.own}, {Member: f.id, Worst: test.peer}})
		for !f.health.IsUnreachable() {
			beatWithReport(m)
			if f.health.Missed() <= test.lost {
				continue
			}
			var got bool
			for range 20 { // each answer may be followed by another call
				_, _ = m.ReceiveReport(m.now, f.id, 1, m.now, report)
				got, _ = m.ReceiveReport(m.now, wire.NodeID{3}, 1, m.now, report)
			}
			if want := test.want && f.health.IsUnreachable(); got != want {
				t.Errorf("%s: at beat %d the result is %t, want %t", name, f.health.Missed(), got, want)
			}
		}
	}
}

// The removal of a silent replica does not commit. That replica answers the primary's calls throughout.
func TestPrimaryStopsStandingAsideForANeedlessRemoval(t *testing.T) {
	m, replicas := primaryWithReplicas(t, 2)
	silent, other := replicas[0], replicas[1]
	echoes := false
	m.start.Echoes = func(wire.NodeID) bool { return echoes }
	var calls []time.Duration
	m.start.Call = func(to wire.NodeID, stamp uint64) {
		if to == silent.id {
			calls = append(calls, time.Duration(stamp))
		}
	}
	beat := func() {
		answer(m, other)
		beatWithReport(m)
		for _, stamp := range calls {
			m.hearing.Answered(m.now, silent.id, 1, stamp, []hearing.Delay{})
		}
		calls = nil
	}
	for range 2*beats + health.PatienceBeats {
		beat()
	}
	if obstacle := m.primary.health.AsideFor(); obstacle != health.UncommittedChange {
		t.Fatalf("while the replica echoes no probe, the primary stands aside for obstacle %d", obstacle)
	}
	echoes = true
	beat()
	if m.primary.health.StandsAside() {
		t.Error("the primary still stands aside, although the replica echoes its probes")
	}
}

// Of a shard of three, the primary has removed node 3, and does not reach node 2.
func TestWhenAPrimaryStandsAsideBesideARemovedReplica(t *testing.T) {
	const late = time.Second
	const brief, long = 3 * beats, health.WindowBeats + 3*beats
	silent := func(*Machine, *follower) {}
	syncing := func(_ *Machine, f *follower) { f.phase = followerSyncing }
	answering := func(m *Machine, f *follower) {
		f.matched = false // otherwise it could join at once
		answer(m, f)
	}
	diskFull := func(_ *Machine, f *follower) { f.heard = heardStanding{standing: standing{fitness: Stalled}} }
	for name, test := range map[string]struct {
		// beforeBeat plays the removed replica, and boot is the one of it that answers calls, or 0.
		beforeBeat func(*Machine, *follower)
		boot       uint64
		// delay is that of the primary, as the voters find it, and lasts is for how many beats its fault does.
		delay       time.Duration
		lasts       int
		standsAside bool
	}{
		"it answers only calls":                        {silent, 1, 0, brief, true},
		"it is down":                                   {silent, 0, late, long, false},
		"it loads its data":                            {silent, 2, late, long, false},
		"it needs a full sync":                         {syncing, 1, late, brief, false},
		"it has long needed a full sync":               {syncing, 1, 0, long, false},
		"it has long needed one from a blamed primary": {syncing, 1, late, long, true},
		"its disk is full":                             {diskFull, 1, late, long, false},
		"it answers beacons":                           {answering, 1, 0, brief, false},
		"it answers the beacons of a blamed primary":   {answering, 1, late, brief, true},
	} {
		m, replicas := primaryWithReplicas(t, 2)
		needed, removed := replicas[0], replicas[1]
		if test.delay == 0 { // a verdict needs its vote, but otherwise it must get calls without being a voter
			m.config, _ = m.config.Apply(topology.SetVoters{Epoch: 1, Voters: []wire.NodeID{m.start.Self, needed.id}})
			if slices.Contains(m.config.Voters(), removed.id) {
				t.Fatal("the removed replica is still a voter")
			}
		}
		report := []hearing.Delay{{Member: m.start.Self, Worst: test.delay}, {Member: needed.id}}
		m.options.Minimum = 2
		m.shard.Members = m.shard.InSync
		m.shard.InSync, m.shard.Starts = m.shard.InSync[:2], m.shard.Starts[:2]
		callsRemoved := false
		m.start.Call = func(to wire.NodeID, _ uint64) { callsRemoved = callsRemoved || to == removed.id }
		for range test.lasts {
			test.beforeBeat(m, removed)
			beatWithReport(m)
			m.hearing.Answered(m.now, needed.id, 1, m.now, report)
			if callsRemoved && test.boot > 0 {
				m.hearing.Answered(m.now, removed.id, test.boot, m.now, report)
			}
			if m.primary.health.StandsAside() && !test.standsAside {
				break // it may stop again before the last beat
			}
		}
		if got := m.primary.health.StandsAside(); got != test.standsAside {
			t.Errorf("%s, and the primary stands aside: %t", name, got)
		}
	}
}
