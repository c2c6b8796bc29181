package consensus

import (
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// election is this node's own timer. Raft's would draw its jitter from the operating system's entropy; here it comes from
// the node's random stream, and raft is told of time only as far as a leader needs it.
//
//	the leader's last message       forgetAt: it may be dead;          campaignAt: nobody else has
//	or this node's vote             others' candidates are heard       become the leader, so try
//	├───────── ElectionTimeout ─────┼────────── jitter < ElectionTimeout ─────┤
type election struct {
	forgetAt   time.Duration // never unless a leader is known and it is another node
	campaignAt time.Duration // never unless this node may become the leader
	tickAt     time.Duration // next heartbeat of a leader, else never
}

// Appear tells that others hear this node from now on, which has just started. A voter then asks the others who leads:
//
//	somebody does            they name the leader, who gets at once what the node proposes
//	this node did before     they take it for the leader no more, and know of none
//	nobody does              whoever hears that stands for election soon: else nobody would for long, where all have started anew
func (m *Machine) Appear(now time.Duration) {
	m.enter(now)
	if m.role != Follower || m.leader != 0 {
		return
	}
	for _, voter := range m.otherVoters() {
		m.post(voter, packet{kind: packetAsk}, true)
	}
}

// standSoon has a voter stand for election if it knows of no leader: it has heard from another one that does not either.
func (m *Machine) standSoon() {
	if m.role == Follower && m.leader == 0 {
		m.election.campaignAt = min(m.election.campaignAt, m.now+m.source.Duration(0, m.config.HeartbeatInterval/2))
	}
}

// asksForLeader answers a node that asks who leads. One that was taken for the leader is none: it has started anew.
func (m *Machine) asksForLeader(from wire.NodeID) {
	if m.raft != nil && m.leader != 0 && m.role != Leader && m.Leader() == from {
		m.must(m.raft.ForgetLeader())
		m.observe()
	}
	m.standSoon() // the other one's log may be too short to win
	m.sendHint(from)
}

// hear starts the timer anew: there is a leader, or there is to be one soon.
func (m *Machine) hear() {
	if m.raft == nil {
		return
	}
	m.election.forgetAt = m.now + m.config.ElectionTimeout
	m.election.campaignAt = m.election.forgetAt + m.source.Duration(0, m.config.ElectionTimeout-1)
	m.rearm()
}

// rearm keeps of the timer's deadlines those that mean something in the present role.
func (m *Machine) rearm() {
	switch m.role {
	case Leader:
		m.election.forgetAt, m.election.campaignAt = never, never
		return
	case Observer, Learner, Leaving:
		m.election.campaignAt = never
	default:
		if m.election.campaignAt == never { // it was a learner until now
			m.election.campaignAt = m.now + m.config.ElectionTimeout + m.source.Duration(0, m.config.ElectionTimeout-1)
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

// advanceElection does what is due of elections and heartbeats. A deadline that was missed by far is made up for once.
func (m *Machine) advanceElection() {
	if m.raft == nil {
		return
	}
	if m.now >= m.election.tickAt {
		m.election.tickAt += m.config.HeartbeatInterval
		if m.election.tickAt <= m.now {
			m.election.tickAt = m.now + m.config.HeartbeatInterval
		}
		m.raft.Tick()
		m.observe()
		m.yieldIfStuck()
	}
	if m.now >= m.election.forgetAt {
		m.election.forgetAt = never
		m.must(m.raft.ForgetLeader())
		m.observe()
	}
	if m.now >= m.election.campaignAt {
		m.election.campaignAt = m.now + m.config.ElectionTimeout + m.source.Duration(0, m.config.ElectionTimeout-1)
		if m.term < MaxIndex-1 && (!m.stuck() || m.soleVoter()) { // others could vote for it, and would wait for its disk then
			m.must(m.raft.Campaign())
			m.askWhetherGone() // those who vote now may be others than this node knows
		}
		m.observe()
	}
}

// stuck reports whether this node's disk has not come back to it for long. It can promise nothing in that state: neither its vote nor
// that it has an entry.
func (m *Machine) stuck() bool {
	return len(m.parked) > 0 && m.now-m.parked[0].since >= 2*m.config.ElectionTimeout
}

// yieldIfStuck has another voter lead if this leader's disk is stuck. The group would go on without that disk, but nothing would be
// applied here, and this node's memory would fill with what it cannot write.
func (m *Machine) yieldIfStuck() {
	if m.role == Leader && m.stuck() {
		m.yield(m.otherVoters())
	}
}

// must panics on an error of raft that its contract excludes.
func (m *Machine) must(err error) {
	if err != nil {
		panic("consensus: raft: " + err.Error())
	}
}
