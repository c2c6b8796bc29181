package consensus

import (
	"fmt"
	"testing"
	"time"
)

// hang stalls a host's disk, starting with the next record.
func (g *testGroup) hang(t *testing.T, h *host) {
	t.Helper()
	h.held = true
	if err := g.propose(g.leader(), proposalID(200+h.index), "what the disk does not take"); err != nil {
		t.Fatal(err)
	}
}

// A leader whose disk hangs tries to transfer its leadership. If it is partitioned at any point
// during that, it still steps down.
func TestALeaderWhoseDiskHangsStepsDownWhenCutOff(t *testing.T) {
	for _, size := range []int{3, 5} {
		for after := time.Duration(0); after < 2500*time.Millisecond; after += 100 * time.Millisecond {
			g := newTestGroup(size, 1, DefaultConfig(), nil)
			g.run(3*time.Second, nil)
			leader := g.leader()
			g.hang(t, leader)
			g.run(g.now+after, nil)
			g.cut = func(from, to int) bool { return from == leader.index || to == leader.index }
			g.run(g.now+3*g.config.ElectionTimeout, nil)
			if leader.machine.role == Leader || g.failure != nil {
				t.Errorf("of %d, cut off after %v: it is still the leader: %v %v", size, after, leader.machine, g.failure)
			}
			if next := g.leader(); next == nil || next == leader {
				t.Errorf("of %d, cut off after %v: nobody else leads", size, after)
			}
		}
	}
}

// A node whose disk hangs never becomes the leader, because it would block every proposal.
func TestANodeWhoseDiskHangsDoesNotLead(t *testing.T) {
	for seed := range uint64(20) {
		g := newTestGroup(5, seed, DefaultConfig(), nil)
		g.run(3*time.Second, nil)
		stuck := g.hosts[1]
		if g.leader() == stuck {
			stuck = g.hosts[2]
		}
		g.hang(t, stuck)
		g.run(g.now+3*time.Second, nil)
		for i := range 5 { // leaders come and go
			gone := g.leader()
			g.crash(gone)
			g.run(g.now+5*time.Second, func() bool {
				if stuck.machine.role == Leader {
					t.Fatalf("seed %d: it leads", seed)
				}
				return g.leader() != nil && g.leader() != gone
			})
			id := proposalID(i)
			asked := g.leader()
			if asked == nil {
				t.Fatalf("seed %d: nobody leads", seed)
			}
			if err := g.propose(asked, id, fmt.Sprint("p", i)); err != nil {
				t.Fatal(err)
			}
			g.run(g.now+time.Second, func() bool { return len(g.answers[id]) > 0 })
			if len(g.answers[id]) == 0 || g.failure != nil {
				t.Fatalf("seed %d: proposal %d was not committed, %v", seed, i, g.failure)
			}
			g.restart(gone)
			g.run(g.now+time.Second, nil)
		}
	}
}

// A voter that answers heartbeats but writes nothing is useless, so the leader counts it as silent.
func TestAVoterWhoseDiskHangsCountsAsSilent(t *testing.T) {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(3*time.Second, nil)
	leader := g.leader()
	stuck, well := g.hosts[(leader.index+1)%3], g.hosts[(leader.index+2)%3]
	g.hang(t, stuck)
	hung := g.now
	g.run(g.now+10*time.Second, nil)
	if at, _ := leader.machine.AnsweredAt(stuck.id); at > hung+time.Second {
		t.Errorf("it has answered at %v, and writes nothing since %v", at, hung)
	}
	if at, _ := leader.machine.AnsweredAt(well.id); at < g.now-time.Second {
		t.Errorf("the other one has answered at %v, now is %v", at, g.now)
	}
	stuck.held = false
	g.sync(stuck)
	g.run(g.now+time.Second, nil)
	if at, _ := leader.machine.AnsweredAt(stuck.id); at < g.now-time.Second {
		t.Errorf("its disk is back, and it has answered at %v, now is %v", at, g.now)
	}
}
