package consensus

import (
	"testing"
	"time"
)

func TestOnlyALeaderWhoseOwnLinksAreBadAbdicates(t *testing.T) {
	for offset, abdicates := range []bool{true, false} {
		g := newTestGroup(3, 1, DefaultConfig(), nil)
		g.run(3*time.Second, nil)
		leader := g.leader()
		sick := (leader.index + offset) % 3
		g.cut = func(from, to int) bool {
			return (from == sick || to == sick) && g.now%time.Second < 500*time.Millisecond
		}
		g.run(g.now+10*time.Second, nil)
		if next := g.leader(); next == nil || (next != leader) != abdicates || g.failure != nil {
			t.Errorf("host %d is sick, and the leader was %v: %v", sick, leader.machine, g.failure)
		}
	}
}

// The leader's links fail for most of the heartbeats that it judges together. One voter then crashes.
func TestAbdicationDoesNotWaitForACrashedVoter(t *testing.T) {
	for _, offset := range []int{1, 2} {
		g := newTestGroup(3, 1, DefaultConfig(), nil)
		g.run(3*time.Second, nil)
		leader := g.leader()
		g.run(g.now+3*time.Second, func() bool { return leader.machine.reach.heartbeats.count == 0 })
		heals := g.now + 900*time.Millisecond
		g.cut = func(from, to int) bool { return from == leader.index && g.now < heals }
		g.run(g.now+1900*time.Millisecond, nil)
		g.crash(g.hosts[(leader.index+offset)%3])
		g.run(g.now+time.Second, leader.machine.abdicates)
		if !leader.machine.abdicates() {
			t.Fatalf("the leader does not abdicate: %v", leader.machine)
		}
		g.run(g.now+2*g.config.HeartbeatInterval, nil)
		if next := g.leader(); next == nil || next == leader || g.failure != nil {
			t.Errorf("voter %d after the leader has crashed, and the other has not taken over: %v", offset, g.failure)
		}
	}
}

// To the leader, voters whose disks hang look like voters that its streams do not reach.
func TestLeaderThatCommitsNothingAbdicates(t *testing.T) {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(3*time.Second, nil)
	leader := g.leader()
	g.hosts[(leader.index+1)%3].held = true
	g.hang(t, g.hosts[(leader.index+2)%3])
	if g.run(g.now+3*time.Second, nil); leader.machine.abdicates() {
		t.Fatal("it does not wait for a slow disk")
	}
	if g.run(g.now+6*time.Second, nil); leader.machine.role == Leader {
		t.Error("it is still the leader")
	}
}

func TestFewHeartbeatsSpanALongTimeButOneDoesNot(t *testing.T) {
	m := &Machine{config: Config{ElectionTimeout: time.Second, HeartbeatInterval: 250 * time.Millisecond}}
	for _, test := range []struct {
		heartbeats int
		took       time.Duration
		spans      bool
	}{
		{4, 5 * time.Second, true}, {4, 3 * time.Second, false}, {1, time.Minute, false},
	} {
		m.now = test.took
		if got := m.spans(heartbeatCount{count: test.heartbeats}, stuckTimeouts); got != test.spans {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}
