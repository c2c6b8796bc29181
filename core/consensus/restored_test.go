package consensus

import (
	"fmt"
	"slices"
	"testing"
	"time"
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
