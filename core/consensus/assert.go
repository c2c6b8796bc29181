package consensus

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/step/marks"
)

// This file asserts the rules that this package adds to raft. Safety checks raft's own.

// An asserter is a StateMachine that says whether assertions run; see package marks.
type asserter interface{ Asserts() bool }

func assertsFor(state StateMachine) bool {
	a, ok := state.(asserter)
	return ok && a.Asserts()
}

func (m *Machine) assert(holds bool, invariant string, values ...uint64) {
	if !holds && m.asserts {
		marks.FailAssertion(m, invariant, values)
	}
}

// assertTaken asserts what holds once raft has nothing more to do.
func (m *Machine) assertTaken() {
	m.assertTimers()
	m.assert(len(m.parked) == 0 || m.parked[0].position > m.persisted, "work is parked only until its record is durable")
	m.assert(m.confPosition <= m.appended, "record %d, which has the members, is written", m.confPosition)
	m.assert(len(m.inflight.drafts) == 0, "raft has seen every accepted proposal")
	if m.role == Leader {
		m.assertLeader()
	} else {
		m.assert(m.leaderFrom == 0 && m.changing == 0 && m.answeredAt == nil, "what a leader knows ends with its term")
		m.assert(len(m.inflight.order) == 0, "only a leader owes answers to other nodes")
	}
	if m.raft == nil {
		m.assert(m.role == Observer && m.term == 0 && m.leader == 0, "an observer has no term and follows no leader")
		m.assert(m.applied == 0 && m.durableTo == 0 && len(m.group.members) == 0, "an observer has no log")
		m.assert(len(m.parked)+len(m.transfers)+len(m.contacts) == 0 && m.incoming == nil, "an observer has no work of a member")
		return
	}
	log := m.durable.log
	m.assert(log.hard.GetTerm() == m.term, "the records have raft's term, not %d", log.hard.GetTerm())
	m.assert(!log.stale, "a change of the members is checkpointed at once, for a new member's snapshot")
	m.assert(m.applied < log.snapshotIndex()+uint64(m.config.CheckpointEntries), "the log is checkpointed on time")
	m.assert(m.incoming == nil || uint64(len(m.incoming.body)) < m.incoming.total, "a complete snapshot goes to raft")
	if len(m.parked) == 0 {
		m.assert(m.applied == log.hard.GetCommit(), "all committed entries, up to %d, are applied", log.hard.GetCommit())
		m.assert(m.durableTo == log.last() || m.durableTo == 0, "the whole log is durable when no record is awaited")
	}
	if last := len(m.group.recent) - 1; last >= 0 {
		oldest, newest := m.group.recent[0].index, m.group.recent[last].index
		m.assert(newest <= m.applied && newest <= oldest+Window,
			"the remembered proposals, %d to %d, are applied and recent", oldest, newest)
	}
}

// assertTimers asserts that exactly the timers of the node's role run.
func (m *Machine) assertTimers() {
	e := &m.election
	mayCampaign := m.role == Follower || m.role == PreCandidate || m.role == Candidate
	m.assert((e.tickAt != never) == (m.role == Leader), "exactly a leader sends heartbeats")
	m.assert((e.campaignAt != never) == mayCampaign, "exactly the other voters will campaign")
	m.assert((e.forgetAt != never) == (m.leader != 0 && m.role != Leader), "a node will forget a leader that falls silent")
	m.assert(m.leave.leaving == (m.role == Leaving), "a removed member is leaving")
	mustAsk := m.role == Leaving || (m.role == Learner && m.leader == 0)
	m.assert(!mustAsk || m.leave.askAt != never, "a member that may be removed, and never campaigns, will ask the voters")
}

func (m *Machine) assertLeader() {
	m.assert(m.leader == m.durable.id && !m.abstains(), "a leader takes part in raft")
	term, kept := m.durable.log.term(m.leaderFrom)
	m.assert(m.leaderFrom > 0 && (!kept || term == m.term), "the leader's term begins at entry %d", m.leaderFrom)
	m.assert(m.changing <= m.durable.log.last(), "the leader's change of members, entry %d, is in its log", m.changing)
	for _, id := range m.inflight.order {
		done, applied := m.group.find(id)
		m.assert(!applied, "the proposal of entry %d is answered when it is applied", done.index)
	}
	for i := range m.transfers {
		t := &m.transfers[i]
		m.assert(t.offset < uint64(len(t.body)) && t.tries > 0 && t.tries <= snapshotTries, "a chunk is on its way to member %d", t.to)
	}
}

// assertSend asserts what a message that is not raft's tells its receiver.
func (m *Machine) assertSend(p *packet) {
	removed := p.to < m.group.nextID && !m.group.isMember(p.to) && m.persisted >= m.confPosition
	m.assert(p.kind != packetGone || removed, "member %d may discard its log only once its removal is durable here", p.to)
	m.assert(p.kind != packetResult || p.index <= m.applied, "the result of entry %d is sent only once it is applied", p.index)
	m.assert(p.kind != packetHint || (!m.observing() && p.index > 0), "only a member with a log names the leader")
	m.assert(p.kind != packetCommitted || m.leave.leaving, "only a removed member sends a commit index without being the leader")
}

// assertEntriesSent asserts that no member gets a longer log than the disk of a leader that is the
// only voter, or the only outgoing one. After a crash, the group could then elect no leader.
func (m *Machine) assertEntriesSent(entries []*pb.Entry) {
	if len(entries) == 0 || m.role != Leader {
		return
	}
	voters := m.group.conf.GetVoters()
	if m.group.joint() {
		voters = m.group.conf.GetVotersOutgoing()
	}
	isOnlyVoter := len(voters) == 1 && voters[0] == m.durable.id
	last := entries[len(entries)-1].GetIndex()
	m.assert(!isOnlyVoter || last <= m.durableTo, "the only voter sends entry %d once it is on its disk", last)
}

// hasUnappliedChange reports whether the log has a change of the members that is not applied.
func (m *Machine) hasUnappliedChange() bool {
	isChange := func(e *pb.Entry) bool { return e.GetType() == pb.EntryConfChangeV2 }
	return slices.ContainsFunc(m.durable.log.from(max(m.applied, m.durable.log.before)+1), isChange)
}

// assertChange asserts that a leader may propose a change of the members.
func (m *Machine) assertChange(changes []*pb.ConfChangeSingle) {
	term, _ := m.durable.log.term(m.applied)
	m.assert(m.role == Leader && term == m.term, "members are changed by a leader that has applied an entry of its term")
	m.assert(!m.group.joint() && !m.hasUnappliedChange(), "one change of the members runs at a time")
	for _, c := range changes {
		id := c.GetNodeId()
		node, isMember := m.group.node(id)
		switch c.GetType() {
		case pb.ConfChangeAddLearnerNode:
			m.assert(id >= m.group.nextID, "a new member gets a raft ID that was never used, not %d", id)
		case pb.ConfChangeAddNode:
			m.assert(isMember && !m.group.votes(id) && m.caughtUp(id), "member %d votes only after it has caught up as a learner", id)
		default:
			m.assert(isMember && !slices.Contains(m.wanted, node), "member %d is removed only if it is not wanted", id)
		}
	}
}

// assertDrafts asserts the invariant of a dismisser.
func (m *Machine) assertDrafts(drafts []draft) {
	state, ok := m.state.(dismisser)
	for i := range drafts {
		_, _, data, _ := readProposal(drafts[i].data)
		changing := m.group.joint() || m.hasUnappliedChange()
		m.assert(!ok || !changing || !state.Dismisses(data), "no node is dismissed while the members change")
	}
}
