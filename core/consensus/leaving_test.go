package consensus

import (
	"bytes"
	"testing"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/ember-cluster/ember/core/wire"
)

// Messages that were in flight to a member when it left change nothing, in whatever order they
// arrive. The node remains an observer without a log, writes nothing and does not vote.
func TestMessagesForAMemberThatHasLeft(t *testing.T) {
	g := newTestGroup(5, 1, smallConfig(), nil)
	type message struct {
		from    int
		payload []byte
	}
	var late []message
	g.intercept = func(from, to int, payload []byte) []byte {
		if to == 2 {
			late = append(late, message{from, bytes.Clone(payload)})
		}
		return payload
	}
	g.run(3*time.Second, nil)
	for i := range 20 {
		if err := g.propose(g.hosts[i%5], proposalID(i), "item"); err != nil {
			t.Fatal(err)
		}
		g.run(g.now+10*time.Millisecond, nil)
	}
	g.crash(g.leader()) // to generate vote requests
	g.run(g.now+5*time.Second, nil)
	for _, h := range g.hosts {
		if h.machine == nil {
			g.restart(h)
		}
	}
	g.setVoters([]wire.NodeID{nodeID(0), nodeID(1), nodeID(3)})
	g.run(g.now+10*time.Second, func() bool { return g.hosts[2].machine.role == Observer })
	gone := g.hosts[2].machine
	if gone.role != Observer || g.failure != nil {
		t.Fatalf("%v: %v", gone, g.failure)
	}
	g.run(g.now+time.Second, nil)
	before, kinds := gone.Progress(), map[packetKind]bool{}
	for round := range 3 {
		for i := range late {
			m := late[i]
			if round == 1 {
				m = late[len(late)-1-i]
			}
			kinds[packetKind(m.payload[0])] = true
			_ = gone.Receive(g.now, nodeID(m.from), m.payload)
			if out := gone.Take(); len(out.Records) > 0 || gone.Progress() != before {
				t.Fatalf("%s: now %v", Describe(m.payload), gone)
			}
		}
	}
	if len(late) < 100 || !kinds[packetRaft] {
		t.Errorf("%d messages of kinds %v are too few for this test", len(late), kinds)
	}
	if err := gone.Check(); err != nil {
		t.Error(err)
	}
}

// All voters in the log of a member that was down may have left since. When it has learned of its
// own removal, it must send its proposals to the current voters.
func TestProposalOfAMemberThatMissedItsRemoval(t *testing.T) {
	g := newTestGroup(4, 1, smallConfig(), nil)
	g.setVoters([]wire.NodeID{nodeID(0), nodeID(1), nodeID(2)})
	g.run(5*time.Second, nil)
	absent := g.hosts[2]
	g.crash(absent)
	g.setVoters([]wire.NodeID{nodeID(3)})
	g.run(g.now+10*time.Second, nil)
	g.restart(absent)
	g.run(g.now+10*time.Second, nil)
	if absent.machine.role != Observer {
		t.Fatalf("it has not left: %v", absent.machine)
	}
	id := proposalID(1)
	if err := g.propose(absent, id, "item"); err != nil {
		t.Fatal(err)
	}
	g.run(g.now+time.Minute, func() bool { return len(g.answers[id]) > 0 })
	if answers := g.answers[id]; len(answers) != 1 || !answers[0].Applied || g.failure != nil {
		t.Errorf("the answers are %+v: %v", answers, g.failure)
	}
}

// The only other voter that the member knows has been replaced, and it cannot reach the leader.
func TestMemberWithAnOutdatedLogFindsARelay(t *testing.T) {
	const leader, replaced, member, successor = 0, 1, 2, 3
	g := newTestGroup(4, 1, DefaultConfig(), nil)
	g.setVoters([]wire.NodeID{nodeID(leader), nodeID(replaced), nodeID(member)})
	g.run(5*time.Second, nil)
	g.cut = func(from, to int) bool { return min(from, to) == leader && max(from, to) == member }
	g.setVoters([]wire.NodeID{nodeID(leader), nodeID(member), nodeID(successor)})
	g.run(g.now+10*time.Second, nil)
	g.crash(g.hosts[replaced])
	id := proposalID(1)
	if err := g.propose(g.hosts[member], id, "item"); err != nil {
		t.Fatal(err)
	}
	g.run(g.now+time.Minute, func() bool { return len(g.answers[id]) > 0 })
	if answers := g.answers[id]; len(answers) != 1 || !answers[0].Applied || g.failure != nil {
		t.Errorf("the answers are %+v: %v", answers, g.failure)
	}
}

// A voter that took a removed member for its leader would vote for no candidate.
func TestCommitIndexOfARemovedMemberMakesItNoLeader(t *testing.T) {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(time.Second, nil)
	g.cut = func(int, int) bool { return true }
	voter, sender := g.hosts[1].machine, g.hosts[2].machine
	g.run(g.now+time.Minute, func() bool { return voter.leader == 0 })
	term, _ := sender.durable.log.term(sender.applied)
	voter.handleCommitted(&packet{kind: packetCommitted, from: sender.durable.id, term: term, index: sender.applied})
	if voter.leader != 0 {
		t.Errorf("it follows member %d: %v", voter.leader, voter)
	}
}

// A leader that was paused may learn of its removal before it learns of its successor.
func TestRemovedLeaderStepsDown(t *testing.T) {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(time.Second, nil)
	m := g.leader().machine
	m.handleGone(nodeID(1), &packet{kind: packetGone, index: m.applied + 1, nodes: []wire.NodeID{nodeID(1), nodeID(2)}})
	if state := m.raft.BasicStatus().RaftState; state == raft.StateLeader {
		t.Errorf("it is in the state %v", state)
	}
}

// A leader that is to be removed commits nothing while it offers its leadership.
func TestLeadershipIsOfferedToEachVoterInTurn(t *testing.T) {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(time.Second, nil)
	m := g.leader().machine
	others := m.otherVoters()
	m.transferTarget = m.group.memberOf(others[0]) // which has not answered
	if !m.transferLeadership(others) || m.transferTarget != m.group.memberOf(others[1]) {
		t.Errorf("the leadership is offered to member %d", m.transferTarget)
	}
}
