package consensus

import (
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// election is the node's election timer. It replaces raft's, which draws its jitter from the
// operating system's entropy; this one uses the node's random stream. Raft is ticked only on a
// leader.
//
//	last message from the leader,   forgetAt: forget the leader    campaignAt: no leader
//	or this node's vote             and accept vote requests       yet, so campaign
//	├──────── ElectionTimeout ──────┼─── jitter < ElectionTimeout ──┤
type election struct {
	forgetAt   time.Duration // never unless another node is known to be the leader
	campaignAt time.Duration // never unless this node may become the leader
	tickAt     time.Duration // a leader's next heartbeat; never on other nodes
	ballot     ballot
}

// DiscoverLeader is called once a restarted node can send messages. A voter then asks the other
// voters for the leader:
//
//   - If there is one, they name it, and the node forwards its proposals immediately.
//   - If this node was the leader, they forget it and reply that they know none.
//   - If there is none, the nodes that learn this campaign soon. Otherwise a group in which every
//     node has restarted would wait for a whole election timeout.
func (m *Machine) DiscoverLeader(now time.Duration) {
	m.beginCall(now)
	if m.role != Follower || m.leader != 0 {
		return
	}
	for _, voter := range m.otherVoters() {
		m.send(voter, packet{kind: packetAsk}, true)
	}
}

// campaignSoon shortens the election timer of a voter without a leader, after it has learned that
// another voter has none either.
func (m *Machine) campaignSoon() {
	if m.role == Follower && m.leader == 0 {
		m.election.campaignAt = min(m.election.campaignAt, m.now+m.source.Duration(0, m.config.HeartbeatInterval/2))
	}
}

// handleAsk replies to a node that asks for the leader. If the sender was thought to be the leader,
// it has restarted and no longer is.
func (m *Machine) handleAsk(from wire.NodeID) {
	if m.raft != nil && m.leader != 0 && m.role != Leader && m.Leader() == from {
		m.must(m.raft.ForgetLeader())
		m.syncRaftState()
	}
	m.campaignSoon() // the sender's log may be too short to win
	m.sendHint(from)
}

// resetElectionTimer restarts the timer, because there is a leader or one is being elected.
func (m *Machine) resetElectionTimer() {
	if m.raft == nil {
		return
	}
	m.election.forgetAt = m.now + m.config.ElectionTimeout
	m.election.campaignAt = m.election.forgetAt + m.campaignDelay()
	m.adjustTimers()
}

// adjustTimers starts and stops the timers to match the current role.
func (m *Machine) adjustTimers() {
	switch m.role {
	case Leader:
		m.election.forgetAt = never
		m.election.campaignAt = never
		return
	case Observer, Learner, Leaving:
		m.election.campaignAt = never
	default:
		if m.election.campaignAt == never { // just promoted from learner
			m.election.campaignAt = m.now + m.config.ElectionTimeout + m.campaignDelay()
		}
	}
	m.election.tickAt = never
	switch {
	case m.leader == 0:
		m.election.forgetAt = never
		if m.role == Learner && m.leave.askAt == never {
			m.leave.askAt = m.now + m.config.ElectionTimeout
		}
	case m.election.forgetAt == never:
		m.election.forgetAt = m.now + m.config.ElectionTimeout
	}
}

// advanceElection runs the election and heartbeat timers. A timer that is overdue by several
// intervals fires only once.
func (m *Machine) advanceElection() {
	if m.raft == nil {
		return
	}
	if m.now >= m.election.tickAt {
		m.election.tickAt += m.config.HeartbeatInterval
		if m.election.tickAt <= m.now {
			m.election.tickAt = m.now + m.config.HeartbeatInterval
		}
		m.watchReach()
		m.raft.Tick()
		m.syncRaftState()
		m.transferIfStalled()
	}
	if m.now >= m.election.forgetAt {
		m.election.forgetAt = never
		m.must(m.raft.ForgetLeader())
		m.syncRaftState()
	}
	if m.now >= m.election.campaignAt {
		m.election.campaignAt = m.now + m.config.ElectionTimeout + m.campaignDelay()
		// With a stalled disk this node could win and then keep the others waiting.
		if m.term < MaxIndex-1 && (!m.diskStalled() || m.soleVoter()) {
			m.must(m.raft.Campaign())
			m.sendLeaving() // the voters may have changed without this node's knowledge
		}
		m.syncRaftState()
	}
}

// diskStalled reports whether the disk has failed, or a write has been waiting for it for two
// election timeouts. Such a node can neither vote nor acknowledge entries.
func (m *Machine) diskStalled() bool {
	return m.diskFailed || (len(m.parked) > 0 && m.now-m.parked[0].since >= 2*m.config.ElectionTimeout)
}

// transferIfStalled transfers leadership if this leader's disk has stalled. The group could commit
// without that disk, but this node would apply nothing and its memory would fill with unwritten
// entries. So does a leader that abdicates.
func (m *Machine) transferIfStalled() {
	if m.role != Leader || (!m.diskStalled() && !m.abdicates()) {
		return
	}
	began := m.transferLeadership(m.otherVoters())
	if !began && m.abdicates() {
		m.urgeAnotherVoter()
	}
}

// must panics on an error that raft's contract rules out.
func (m *Machine) must(err error) {
	if err != nil {
		panic("consensus: raft: " + err.Error())
	}
}
