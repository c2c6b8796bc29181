package replication

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// slowBeats of waits make a member slow.
const slowBeats = 2 * beats

func makeSlow(f *follower) { f.health.Record(slowBeats, slowBeats) }

// miss lets a replica be silent for some beats.
func miss(f *follower, count int) {
	for range count {
		f.health.BeginBeat(&health.Primary{})
	}
}

// answer ends a replica's silence, without a new stamp.
func answer(m *Machine, f *follower) { f.health.OnAnswer(m.clock(), m.now, m.now) }

func TestWhichWaitsMakeAReplicaSlow(t *testing.T) {
	// Each character is a beat before which the replica has answered at once (.), after a round trip of
	// 300 ms (r) or 400 ms (R), or not at all (w).
	for name, test := range map[string]struct {
		beats string
		slow  bool
	}{
		"repeated waits":            {strings.Repeat(".www...", 3), true},
		"waits that have passed":    {strings.Repeat(".www...", 3) + strings.Repeat(".", health.WindowBeats), false},
		"one outage":                {strings.Repeat("w", health.WindowBeats) + "R.", false},
		"two outages":               {strings.Repeat(strings.Repeat("w", health.WindowBeats)+"....", 2), true},
		"another region":            {strings.Repeat("r", health.WindowBeats), false},
		"a steady delay":            {strings.Repeat("R", slowBeats+1), true},
		"a short wait now and then": {strings.Repeat(".ww..............", 9), false},
	} {
		m, replicas := primaryWithReplicas(t, 1)
		f := replicas[0]
		roundTrips := map[rune]time.Duration{'.': 0, 'r': 300 * time.Millisecond, 'R': 400 * time.Millisecond}
		m.now = time.Minute
		for _, beat := range test.beats {
			if roundTrip, answers := roundTrips[beat]; answers {
				m.handleState(f.id, f.boot, &message{stamp: m.now - roundTrip, matched: true})
			}
			beatWithReport(m)
		}
		if f.health.IsSlow() != test.slow {
			t.Errorf("%s: slow is %t", name, f.health.IsSlow())
		}
	}
}

// primaryWithReplicas returns a primary with in-sync replicas. The cluster has three voters, each on a
// machine of its own.
func primaryWithReplicas(t *testing.T, count int) (*Machine, []*follower) {
	spec := topology.ShardSpec{ID: topology.ShardID{1}, Epoch: 1}
	ids := []wire.NodeID{{1}, {2}, {3}}
	for _, id := range ids {
		spec.Nodes = append(spec.Nodes, topology.Node{ID: id, Host: fmt.Sprint("10.0.0.", id[0]), ClientPort: 7000, BusPort: 17000})
	}
	state, err := topology.Build(wire.ClusterID{9}, spec)
	if err != nil {
		t.Fatal(err)
	}
	state, _ = state.Apply(topology.SetVoters{Voters: ids})
	m := &Machine{
		start:   Start{Self: ids[0], Boot: 1, Call: func(wire.NodeID, uint64) {}},
		options: DefaultOptions(), config: state,
		shard:   topology.Shard{Epoch: 1, Revision: 1, InSync: ids[:count+1], Starts: slices.Repeat([]uint64{1}, count+1)},
		primary: &primaryState{phase: primaryServing},
	}
	for _, id := range ids[1 : count+1] {
		m.primary.others = append(m.primary.others, &follower{id: id, boot: 1, phase: followerStreaming, matched: true, confirmed: 1})
	}
	return m, m.primary.others
}

func TestWhatAPrimaryDoesAboutSlowReplicas(t *testing.T) {
	const late = time.Second
	prompt := func(*follower) {}
	slow := makeSlow
	slowDisk := func(f *follower) {
		for range beats {
			f.health.Measure(health.Clock{Lease: time.Second}, health.Sample{Stores: true}, &health.Primary{})
		}
		makeSlow(f)
	}
	unheard := func(f *follower) { miss(f, 1) }
	passive := func(f *follower) { f.heard.rank = unranked }
	healthy, slowPrimary, slowReplica := []time.Duration{0, 0, 0}, []time.Duration{late, 0, 0}, []time.Duration{0, late, 0}
	for name, test := range map[string]struct {
		replicas  []func(*follower)
		delays    []time.Duration
		removed   int
		handsOver bool
	}{
		"one of two":                 {[]func(*follower){slow, prompt}, slowReplica, 1, false},
		"one that the voters clear":  {[]func(*follower){slow, prompt}, healthy, 0, false},
		"one that names the cause":   {[]func(*follower){slowDisk, prompt}, nil, 1, false},
		"the only one":               {[]func(*follower){slow}, slowReplica, 0, false},
		"the only one that answers":  {[]func(*follower){slow, unheard}, slowReplica, 0, false},
		"the only one to take over":  {[]func(*follower){slow, passive}, slowReplica, 0, false},
		"both, by the primary":       {[]func(*follower){slow, slow}, slowPrimary, 0, true},
		"both, which name the cause": {[]func(*follower){slowDisk, slowDisk}, healthy, 0, false},
	} {
		m, replicas := primaryWithReplicas(t, len(test.replicas))
		for i, prepare := range test.replicas {
			prepare(replicas[i])
		}
		beatWithReport(m, test.delays...)
		m.resignIfSlow()
		next, _ := m.wanted()
		removed, handsOver := len(m.shard.InSync)-len(next), m.primary.handsOver()
		if removed != test.removed || handsOver != test.handsOver {
			t.Errorf("%s: it removes %d, and hands over: %t", name, removed, handsOver)
		}
	}
}

func TestLagRemovesAnyReplicaButTheLast(t *testing.T) {
	for count := 1; count <= 2; count++ {
		m, replicas := primaryWithReplicas(t, count)
		m.options.Lag = 10
		end := m.Append(0, make([]byte, 100), 1)
		for _, f := range replicas[1:] {
			f.match = end.Number
		}
		if next, _ := m.wanted(); len(next) != 2 {
			t.Errorf("one of %d replicas lags, and the set is to be %v", count, next)
		}
	}
}

// The acknowledgement of the sync may be stuck in the primary's own network.
func TestOnlyNewAnswersShowThatADiskHangs(t *testing.T) {
	m, replicas := primaryWithReplicas(t, 1)
	f := replicas[0]
	f.match = m.Append(0, []byte("x"), 1).Number
	for range 5 * beats {
		m.primary.stamp += m.options.beat()
		answer(m, f)
		m.beat()
	}
	if f.health.Stalls() {
		t.Error("the replica stalls")
	}
}

func TestReplicaThatSyncsNothingLeavesTheSet(t *testing.T) {
	for name, c := range map[string]struct {
		replicas, size int
		primarySynced  bool
		// leavesAt is the beat at which the replica leaves, or 0.
		leavesAt int
	}{
		"small entry":              {2, 1, true, beats + 1},
		"last replica":             {1, 1, true, 3*beats + 1},
		"large entry":              {2, 16 << 20, true, 2*beats + 1},
		"the primary is no faster": {1, 1, false, 0},
	} {
		m, replicas := primaryWithReplicas(t, c.replicas)
		f := replicas[0]
		m.options.Always = true
		end := m.Append(0, make([]byte, c.size), 1)
		if f.match = end.Number; c.primarySynced {
			m.Persisted(0, end)
		}
		leftAt := 0
		for beat := 1; beat < 5*beats && leftAt == 0; beat++ {
			answer(m, f)
			for _, other := range replicas[1:] {
				answer(m, other)
				other.match, other.durable = end.Number, end.Number
			}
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
	endProbation := func(m *Machine) {
		for f := m.primary.others[0]; f.health.IsOnProbation(); {
			m.measureReplica(f)
		}
		if !m.primary.others[0].health.IsSlow() {
			t.Error("the replica is no longer slow")
		}
	}
	for name, need := range map[string]func(*Machine){
		"min-in-sync":           func(m *Machine) { m.options.Minimum = 2 },
		"min-replicas-to-write": func(m *Machine) { m.settings.Required = 2 },
		"it is the only one":    endProbation,
		"shutdown":              func(m *Machine) { m.Observe(Observation{Fitness: Stopping}) },
		"failed disk":           func(m *Machine) { m.Observe(Observation{Fitness: Stalled}) },
	} {
		m, replicas := primaryWithReplicas(t, 1)
		f := replicas[0]
		m.shard.InSync = m.shard.InSync[:1]
		makeSlow(f)
		miss(f, beats+1)
		m.measureReplica(f)
		answer(m, f)
		f.steady = steadyBeats
		if m.beat(); m.canJoin(f) {
			t.Fatal("a replica on probation can join")
		}
		need(m)
		if m.beat(); !m.canJoin(f) {
			t.Errorf("%s: the replica cannot join", name)
		}
	}
}

func primaryWithOneReplica(inSync bool) (*Machine, *follower) {
	self, f := wire.NodeID{1}, &follower{id: wire.NodeID{2}, phase: followerStreaming, matched: true, confirmed: 1}
	m := &Machine{
		start: Start{Self: self}, options: DefaultOptions(),
		shard:   topology.Shard{Epoch: 1, Revision: 1, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
		primary: &primaryState{phase: primaryServing, others: []*follower{f}},
	}
	if inSync {
		m.shard.InSync, m.shard.Starts = append(m.shard.InSync, f.id), append(m.shard.Starts, 1)
	}
	return m, f
}

func TestAnswersThatNeverRenewTheLeaseCountAsSilence(t *testing.T) {
	for roundTrip, stalls := range map[time.Duration]bool{900 * time.Millisecond: false, 1100 * time.Millisecond: true} {
		m, replicas := primaryWithReplicas(t, 1)
		f := replicas[0]
		for m.now = time.Minute; m.now < time.Minute+4*m.options.Lease; m.now += m.options.beat() {
			m.handleState(f.id, f.boot, &message{stamp: m.now - roundTrip, matched: true})
			m.beat()
		}
		if f.health.Stalls() != stalls {
			t.Errorf("with a round trip of %v, the replica stalls: %t", roundTrip, f.health.Stalls())
		}
	}
}

func TestBusySignalExcusesOnlyItsOwnStep(t *testing.T) {
	// Each character is a late beat, after a long step (b) or a pause of the process (p).
	for late, slow := range map[string]bool{"bbbbbbbbbb": false, "pppppppppp": true, "ppbppbppb": true} {
		m, _ := primaryWithReplicas(t, 2)
		m.node, m.shard.ID = silentNode{}, topology.ShardID{1}
		for _, cause := range late {
			if cause == 'b' {
				m.Busy(m.now, m.start.Self, m.start.Boot)
			}
			m.Advance(m.primary.beatAt + m.options.Lease/2)
			for _, f := range m.primary.others {
				answer(m, f)
			}
		}
		if m.primary.health.IsStarved() != slow {
			t.Errorf("after %s, slow is %t", late, m.primary.health.IsStarved())
		}
	}
}

func TestBusySignalDoesNotExcuseAHungDisk(t *testing.T) {
	m, replicas := primaryWithReplicas(t, 1)
	f := replicas[0]
	f.match = m.Append(0, []byte("x"), 1).Number
	for range health.PatienceBeats + 1 {
		m.Busy(m.now, f.id, f.boot)
		m.measureReplica(f)
	}
	if !f.health.Stalls() {
		t.Errorf("the disk has waited for %v", f.health.DiskWait(m.clock()))
	}
}
