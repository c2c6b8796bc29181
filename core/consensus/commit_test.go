package consensus

import (
	"bytes"
	"fmt"
	"testing"
	"time"
)

// steadyGroup returns a group of five voters with an idle leader.
func steadyGroup(t *testing.T, flight, disk time.Duration) (*testGroup, *host) {
	t.Helper()
	g := newTestGroup(5, 1, DefaultConfig(), nil)
	g.flightTime, g.diskTime = flight, disk
	g.run(5*time.Second, nil)
	leader := g.leader()
	if leader == nil || g.voters() != 5 || !g.agreed() || g.failure != nil {
		t.Fatalf("%v leads %d voters, %v", leader, g.voters(), g.failure)
	}
	return g, leader
}

// proposeAtLeader submits count proposals at once and returns how long they take.
func proposeAtLeader(t *testing.T, g *testGroup, leader *host, first, count int) time.Duration {
	t.Helper()
	start := g.now
	for i := range count {
		if err := leader.machine.Propose(g.now, proposalID(first+i), fmt.Append(nil, first+i)); err != nil {
			t.Fatal(err)
		}
	}
	g.flush(leader)
	g.run(start+time.Minute, func() bool { return len(g.answers[proposalID(first+count-1)]) > 0 })
	if g.failure != nil || g.leader() != leader {
		t.Fatal(g.failure)
	}
	for i := range count {
		if a := g.answers[proposalID(first+i)]; len(a) != 1 || !a[0].Applied {
			t.Fatalf("proposal %d: %v", first+i, a)
		}
	}
	return g.now - start
}

// On the leader, a proposal takes exactly one round trip plus one follower sync, or the leader's
// own parallel sync if that is slower. Only a majority is needed, so a minority of slow disks adds
// nothing.
func TestCommitTakesOneRoundTripAndOneSync(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		flight, disk time.Duration
		leader       time.Duration // sync time of the leader's disk
		slow         int           // followers whose sync takes a second
		want         time.Duration
	}{
		{flight: 5 * ms, disk: 2 * ms, want: 2*5*ms + 2*ms},
		{flight: 1 * ms, disk: 30 * ms, want: 2*1*ms + 30*ms},
		// the leader syncs in parallel
		{flight: 20 * ms, disk: 1 * ms, leader: 41 * ms, want: 2*20*ms + 1*ms},
		{flight: 5 * ms, disk: 2 * ms, slow: 2, want: 2*5*ms + 2*ms},
		// the leader applies only what is on its own disk
		{flight: 5 * ms, disk: 2 * ms, leader: 50 * ms, want: 50 * ms},
		{flight: 5 * ms, disk: 2 * ms, slow: 3, want: 2*5*ms + time.Second},
	} {
		g, leader := steadyGroup(t, test.flight, test.disk)
		leader.diskTime = test.leader
		slow := test.slow
		for _, h := range g.hosts {
			if h != leader && slow > 0 {
				h.diskTime = time.Second
				slow--
			}
		}
		for i := range 3 {
			if got := proposeAtLeader(t, g, leader, i, 1); got != test.want {
				t.Errorf("%+v: proposal %d took %v", test, i, got)
			}
			g.run(g.now+5*time.Second, nil)
		}
	}
}

// Concurrent proposals share one sync on every voter and take as long as a single proposal.
func TestConcurrentProposalsShareASync(t *testing.T) {
	const count = 50
	g, leader := steadyGroup(t, 5*time.Millisecond, 2*time.Millisecond)
	before := map[*host]int{}
	for _, h := range g.hosts {
		before[h] = h.syncs
	}
	if got, want := proposeAtLeader(t, g, leader, 0, count), 12*time.Millisecond; got != want {
		t.Errorf("%d proposals took %v, not %v", count, got, want)
	}
	g.run(g.now+50*time.Millisecond, nil)
	for _, h := range g.hosts {
		if syncs := h.syncs - before[h]; syncs != 1 {
			t.Errorf("%v has synced %d times", h, syncs)
		}
	}
	g.run(g.now+5*time.Second, nil)
	for _, h := range g.hosts {
		if syncs := h.syncs - before[h]; syncs != 1 {
			t.Errorf("%v has synced %d times in the end", h, syncs)
		}
		if len(h.state.items) != count {
			t.Errorf("%v has applied %d proposals", h, len(h.state.items))
		}
	}
}

// If concurrent proposals together exceed MaxUncommitted, those that fit are appended. The rest are
// committed once there is room.
func TestConcurrentProposalsThatDoNotFitWait(t *testing.T) {
	config := DefaultConfig()
	config.MaxProposal, config.MaxUncommitted = 1000, 1000
	g := newTestGroup(5, 1, config, nil)
	g.flightTime, g.diskTime = 5*time.Millisecond, 2*time.Millisecond
	g.run(5*time.Second, nil)
	leader := g.leader()
	propose := func(number, size int) {
		t.Helper()
		if err := leader.machine.Propose(g.now, proposalID(number), bytes.Repeat([]byte{'x'}, size)); err != nil {
			t.Fatal(err)
		}
	}
	start := g.now
	propose(0, 400)
	g.flush(leader)
	propose(1, 300)
	propose(2, 290) // does not fit once the entry overhead is added
	g.flush(leader)
	decidedAt := map[int]time.Duration{}
	g.run(start+time.Minute, func() bool {
		for number := range 3 {
			answers := g.answers[proposalID(number)]
			if _, known := decidedAt[number]; !known && len(answers) > 0 && answers[0].Applied {
				decidedAt[number] = g.now - start
			}
		}
		return len(decidedAt) == 3
	})
	const trip = 12 * time.Millisecond
	if decidedAt[0] != trip || decidedAt[1] != trip || decidedAt[2] <= trip || g.failure != nil {
		t.Errorf("decided after %v; %v", decidedAt, g.failure)
	}
}
