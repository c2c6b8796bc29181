package consensus

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// The leader has counted entries that the voter no longer has, and raft never lowers that count.
func TestAVoterOnAnOlderCopyOfItsLogCatchesUp(t *testing.T) {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(3*time.Second, nil)
	leader := g.leader()
	restored := g.hosts[(leader.index+1)%3]
	older := slices.Clone(restored.synced)
	for i := range 3 {
		if err := g.propose(leader, proposalID(i), fmt.Sprint("p", i)); err != nil {
			t.Fatal(err)
		}
		g.run(g.now+time.Second, nil)
	}
	committed := leader.machine.raft.BasicStatus().GetCommit()
	g.crash(restored)
	restored.synced = older
	g.restart(restored)
	g.run(g.now+10*time.Second, nil)
	if got := restored.machine.raft.BasicStatus().GetCommit(); got < committed || g.failure != nil {
		t.Errorf("the voter has committed up to %d, want %d: %v", got, committed, g.failure)
	}
}

// The voter's own campaign does not reach a leader that has joined the group since the copy was made.
func TestAVoterOnAnOlderCopyCatchesUpWithALeaderThatItDoesNotKnow(t *testing.T) {
	g := newTestGroup(4, 1, DefaultConfig(), nil)
	g.setVoters([]wire.NodeID{nodeID(0), nodeID(1), nodeID(2)})
	g.run(3*time.Second, nil)
	restored, newcomer := g.hosts[1], g.hosts[3]
	older := slices.Clone(restored.synced)
	g.setVoters([]wire.NodeID{nodeID(1), nodeID(2), nodeID(3)})
	g.run(g.now+5*time.Second, nil)
	if leader := g.leader(); leader != newcomer {
		leader.machine.transferLeadership([]wire.NodeID{newcomer.id})
		g.flush(leader)
	}
	g.run(g.now+3*time.Second, nil)
	if g.leader() != newcomer {
		t.Fatalf("the leader is %v", g.leader())
	}
	committed := newcomer.machine.raft.BasicStatus().GetCommit()
	g.crash(restored)
	restored.synced = older
	g.restart(restored)
	g.run(g.now+10*time.Second, nil)
	if got := restored.machine.raft.BasicStatus().GetCommit(); got < committed || g.failure != nil {
		t.Errorf("the voter has committed up to %d, want %d: %v", got, committed, g.failure)
	}
}

// Some voters are restored without an entry, and one has missed it. The voters that have it return
// last. The group's check of safety fails if a node leads without the entry.
func TestRestoredVotersElectOnlyTheBestLog(t *testing.T) {
	for _, test := range []struct{ voters, restored, outdated int }{{3, 1, 1}, {3, 2, 0}, {5, 1, 2}, {5, 3, 1}, {5, 4, 0}} {
		for seed := range uint64(20) {
			g := newTestGroup(test.voters, seed, DefaultConfig(), nil)
			g.run(3*time.Second, nil)
			first := test.voters - test.restored - test.outdated
			intact, restored, outdated := g.hosts[:first], g.hosts[first:first+test.restored], g.hosts[first+test.restored:]
			var backups [][][]byte
			for _, h := range restored {
				backups = append(backups, slices.Clone(h.synced))
			}
			for _, h := range outdated {
				g.crash(h)
			}
			if err := g.propose(intact[0], proposalID(1), "p"); err != nil {
				t.Fatal(err)
			}
			g.run(g.now+time.Second, nil)
			for _, h := range g.hosts {
				g.crash(h)
			}
			g.loss, g.duplicate, g.reorder = 100_000, 100_000, 100_000
			for i, h := range restored {
				h.synced = backups[i]
				g.restart(h)
				h.machine.SetRestored(true)
			}
			for _, h := range outdated {
				g.restart(h)
			}
			g.run(g.now+10*time.Second, nil)
			for _, h := range intact {
				g.restart(h)
			}
			g.run(g.now+time.Minute, func() bool { return g.leader() != nil })
			if g.failure != nil || !slices.Contains(intact, g.leader()) {
				t.Fatalf("%+v, seed %d: %v leads: %v", test, seed, g.leader(), g.failure)
			}
		}
	}
}

// The other voter cannot elect a leader alone, and the removed one never asks for a pre-vote.
func TestARestoredVoterDoesNotAwaitARemovedOne(t *testing.T) {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(3*time.Second, nil)
	restored, intact := g.hosts[0], g.hosts[1]
	backup := slices.Clone(restored.synced)
	g.setVoters([]wire.NodeID{restored.id, intact.id})
	g.run(g.now+5*time.Second, nil)
	g.crash(restored)
	g.run(g.now+5*time.Second, nil)
	restored.synced = backup
	g.restart(restored)
	restored.machine.SetRestored(true)
	g.run(g.now+10*time.Second, nil)
	if g.failure != nil || g.leader() != intact {
		t.Errorf("%v leads: %v", g.leader(), g.failure)
	}
}

// The voters that the backup knows have missed an entry, which only the two new ones still have.
func TestARestoredVoterAwaitsNewOnes(t *testing.T) {
	g := newTestGroup(5, 1, DefaultConfig(), nil)
	all := []wire.NodeID{nodeID(0), nodeID(1), nodeID(2), nodeID(3), nodeID(4)}
	restored, outdated, added := g.hosts[0], g.hosts[1:3], g.hosts[3:]
	g.setVoters(all[:3])
	g.run(5*time.Second, nil)
	backup := slices.Clone(restored.synced)
	g.setVoters(all)
	g.run(g.now+5*time.Second, nil)
	for _, h := range outdated {
		g.crash(h)
	}
	g.run(g.now+5*time.Second, nil)
	if err := g.propose(restored, proposalID(1), "p"); err != nil {
		t.Fatal(err)
	}
	g.run(g.now+time.Second, nil)
	for _, h := range append([]*host{restored}, added...) {
		g.crash(h)
	}
	restored.synced = backup
	for _, h := range g.hosts[:3] {
		g.restart(h)
	}
	restored.machine.SetRestored(true)
	restored.machine.SetPeers(all)
	g.run(g.now+10*time.Second, nil)
	for _, h := range added {
		g.restart(h)
	}
	g.run(g.now+10*time.Second, nil)
	if g.failure != nil || !slices.Contains(added, g.leader()) {
		t.Errorf("%v leads: %v", g.leader(), g.failure)
	}
}

// The restored voter and the removed one have committed an entry and the removal without the third.
func TestARestoredVoterRefusesALogThatLacksARemoval(t *testing.T) {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(3*time.Second, nil)
	restored, outdated := g.hosts[0], g.hosts[1]
	backup := slices.Clone(restored.synced)
	g.crash(outdated)
	if err := g.propose(restored, proposalID(1), "p"); err != nil {
		t.Fatal(err)
	}
	g.setVoters([]wire.NodeID{restored.id, outdated.id})
	g.run(g.now+time.Second, nil)
	g.crash(restored)
	restored.synced = backup
	g.restart(outdated)
	g.restart(restored)
	restored.machine.SetRestored(true)
	g.run(g.now+20*time.Second, nil)
	if g.failure != nil || g.leader() != nil || len(g.answers[proposalID(1)]) != 1 {
		t.Errorf("%v leads, after the answers %v: %v", g.leader(), g.answers, g.failure)
	}
}
