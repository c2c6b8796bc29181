package replication

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/wire"
)

func TestWhatCountsAsAFailure(t *testing.T) {
	// Each character is a restart (r), a stall or an expired lag (f), an announced shutdown (s) or a good beat (.).
	window := strings.Repeat(".", health.WindowBeats)
	for events, want := range map[string]int{
		"r": 1, "fffr": 1, "sfr": 0, "sfr.sfr": 0, "rr": 2, "f.f": 2, "fr.fr.fr": 3, "r" + window + "r": 1, "r" + window[1:] + "r": 2,
		"rr" + window: 0,
	} {
		var record health.Failures
		boot := uint64(1)
		record.OnBoot(boot)
		for _, event := range events {
			switch event {
			case 'r':
				boot++
				record.OnBoot(boot)
			case 'f':
				record.OnFailure()
			case 's':
				record.OnStopping()
			default:
				record.OnGoodBeat()
			}
		}
		if record.Streak() != want {
			t.Errorf("after %q the streak is %d, want %d", events, record.Streak(), want)
		}
	}
}

func TestWhichFailingReplicasLeave(t *testing.T) {
	for name, test := range map[string]struct {
		replicas, failing, required, leave int
	}{
		"one of two":               {replicas: 2, failing: 1, leave: 1},
		"the only one":             {replicas: 1, failing: 1},
		"both":                     {replicas: 2, failing: 2},
		"one that the shard needs": {replicas: 2, failing: 1, required: 3},
	} {
		m, replicas := primaryWithReplicas(t, test.replicas)
		m.settings.Required = test.required
		for _, f := range replicas[:test.failing] {
			makeFailing(m, f)
		}
		if next, _ := m.wanted(); len(m.shard.InSync)-len(next) != test.leave {
			t.Errorf("%s: the set becomes %v", name, next)
		}
	}
}

func TestLagTimeout(t *testing.T) {
	const timeout, never = 100 * time.Millisecond, time.Duration(0)
	for name, test := range map[string]struct {
		timeout time.Duration
		bytes   int
		// wakes are the primary's steps after one replica has stored the entry.
		wakes    []time.Duration
		leavesAt time.Duration
	}{
		"off":            {0, 1, []time.Duration{timeout, time.Second}, never},
		"on":             {timeout, 1, []time.Duration{timeout - 1, timeout}, timeout},
		"a large entry":  {timeout, 1 << 20, []time.Duration{timeout, 170 * time.Millisecond}, 170 * time.Millisecond},
		"a late primary": {timeout, 1, []time.Duration{2 * timeout, 2*timeout + timeout/4}, 2*timeout + timeout/4},
	} {
		m, replicas := primaryWithReplicas(t, 2)
		m.settings.LagTimeout = test.timeout
		end := m.Append(0, make([]byte, test.bytes), 1).Number
		late, prompt := replicas[0], replicas[1]
		prompt.match, prompt.durable = end, end
		m.timeLag(late)
		leftAt := never
		for _, m.now = range test.wakes {
			m.timeLag(late)
			if m.caseOf(late).LeavesEarly() && leftAt == never {
				leftAt = m.now
			}
		}
		if leftAt != test.leavesAt {
			t.Errorf("%s: the replica leaves at %v, want %v", name, leftAt, test.leavesAt)
		}
	}
}

func TestReplicaRejoinsBesideOneThatLagsAsOften(t *testing.T) {
	const timeout = 100 * time.Millisecond
	m, replicas := primaryWithReplicas(t, 2)
	m.settings.LagTimeout = timeout
	out, in := replicas[0], replicas[1]
	leaveOut(m, out)
	for lags := range 2 {
		if !m.onProbation(out) {
			t.Fatalf("the replica may rejoin after the other has lagged %d times", lags)
		}
		end := m.Append(m.now, []byte("entry"), 1).Number
		out.match, out.durable = end, end
		m.timeLag(in)
		m.now += timeout
		m.timeLag(in)
		if m.caseOf(in).LeavesEarly() {
			t.Fatal("the last replica leaves")
		}
		in.match, in.durable = end, end
		m.timeLag(in)
		m.failuresOf(in.id).OnGoodBeat()
	}
	if m.onProbation(out) {
		t.Error("the replica stays out")
	}
}

// makeFailing gives a replica a record of two failures.
func makeFailing(m *Machine, f *follower) {
	for boot := range uint64(3) {
		m.failuresOf(f.id).OnBoot(1 + boot)
	}
}

// leaveOut removes a replica that keeps failing from the in-sync set.
func leaveOut(m *Machine, f *follower) {
	makeFailing(m, f)
	m.shard.InSync = slices.DeleteFunc(slices.Clone(m.shard.InSync), func(id wire.NodeID) bool { return id == f.id })
}

func TestFailingReplicaRejoinsWhenItsSubstituteDropsOut(t *testing.T) {
	stall := func(f *follower) { miss(f, beats+1) }
	stop := func(f *follower) { f.heard.fitness = Stopping }
	for name, test := range map[string]struct {
		minimum int
		// onProbation is set if the replica is also slow, and has stalled since.
		onProbation bool
		dropOut     func(*follower)
	}{
		"it stalls":                       {minimum: 1, dropOut: stall},
		"it stalls, and stays in the set": {minimum: 2, dropOut: stall},
		"it stops, and stays in the set":  {minimum: 2, dropOut: stop},
		"the replica is on probation":     {minimum: 2, dropOut: stall, onProbation: true},
	} {
		m, replicas := primaryWithReplicas(t, 2)
		m.options.Minimum = test.minimum
		failing, substitute := replicas[0], replicas[1]
		leaveOut(m, failing)
		if test.onProbation {
			makeSlow(failing)
			stall(failing)
			m.measureReplica(failing)
			answer(m, failing)
		}
		if !m.onProbation(failing) {
			t.Errorf("%s: the replica may rejoin beside its substitute", name)
		}
		test.dropOut(substitute)
		if m.onProbation(failing) {
			t.Errorf("%s: the replica stays out", name)
		}
	}
}

// A primary with a lossy network makes its replicas lag in turn.
func TestSickPrimaryHandsOverAlthoughItHasLeftAReplicaOut(t *testing.T) {
	for _, answers := range []bool{true, false} {
		m, replicas := primaryWithReplicas(t, 2)
		leaveOut(m, replicas[1])
		if !answers {
			miss(replicas[1], beats+1)
		}
		makeSlow(replicas[0])
		beatWithReport(m, time.Second, 0, 0)
		m.resignIfSlow()
		if m.primary.handsOver() != answers {
			t.Errorf("the replica that is left out answers: %t, and the primary hands over: %t", answers, !answers)
		}
	}
}

func TestSuccessorDoesNotLeaveEarly(t *testing.T) {
	m, replicas := primaryWithReplicas(t, 2)
	if err := m.HandOver(replicas[0].id); err != nil {
		t.Fatal(err)
	}
	makeFailing(m, replicas[0])
	if next, _ := m.wanted(); len(next) != len(m.shard.InSync) {
		t.Errorf("the set becomes %v", next)
	}
}
