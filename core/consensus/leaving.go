package consensus

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// A member that is removed must not go at once. The others have the entry that removes it, but may not know yet that it is
// committed; until they do, the old members count, and an election needs a majority of them. So a removed member goes on
// answering, and asks those that vote now whether they know. When all of them have it on their disks it goes:
//
//	removed ──► am I gone? ───────► voter: knows, durably
//	            gone, and so says one voter  ◄──────┘
//	            … all voters say so: Observer
//
// A member that was not there when it was removed learns it the same way, since it asks others for votes.
//
// A removed member may have entries behind that one which the voters lack: so it cannot vote for them, and nobody else can be elected. If a
// voter does not say that it knows, it is told up to where the log is committed:
//
//	the voter has the same entry there     it applies all up to there, and knows
//	it does not                            it votes for one that has it; so it must not take the removed member for a leader

// leave is the way out of the group.
type leave struct {
	// leaving is set once this node knows that it is no member any more.
	leaving bool
	// voters are those to be asked, as of the highest index that one of them has applied.
	voters []wire.NodeID
	index  uint64
	// confirmed are those that have answered.
	confirmed []wire.NodeID
	askAt     time.Duration // never unless leaving
	// asked says that this node has asked before.
	asked bool
}

// maxVotersToAsk bounds what an answer names: the voters of two configurations.
const maxVotersToAsk = 2 * MaxVoters

// observing reports whether this node is no member, so that it has to hear from others what the group decides.
func (m *Machine) observing() bool { return m.raft == nil || m.leave.leaving }

// knowsGone reports whether a raft id was a member's and is none any more, and this node will not forget that.
func (m *Machine) knowsGone(id uint64) bool {
	return m.raft != nil && id > 0 && id < m.group.nextID && !m.group.isMember(id) && m.persisted >= m.confPosition && !m.observing()
}

// beginLeave is called when this node has applied its own removal, or was told of it.
func (m *Machine) beginLeave(voters []wire.NodeID, index uint64) {
	if !m.leave.leaving {
		m.leave = leave{leaving: true, askAt: m.now}
		if len(m.peers) == 0 {
			m.peers = voters
		}
	}
	if index > m.leave.index {
		m.leave.voters, m.leave.index = voters, index
	}
}

// advanceLeave asks those that have not answered. A learner that hears of no leader asks too: it stands for no election, by which it
// would learn that it was removed meanwhile.
func (m *Machine) advanceLeave() {
	if !m.leave.leaving && (m.role != Learner || m.leader != 0) {
		m.leave.askAt = never
		return
	}
	if m.now >= m.leave.askAt {
		m.leave.askAt = m.now + m.config.ElectionTimeout
		m.askWhetherGone()
		if m.leave.leaving && m.leave.asked {
			m.tellCommitted()
		}
		m.leave.asked = true
	}
}

func (m *Machine) askWhetherGone() {
	asked := slices.Clone(m.leave.confirmed)
	for _, node := range slices.Concat(m.leave.voters, m.peers) {
		if node != m.self && !slices.Contains(asked, node) {
			asked = append(asked, node)
			m.post(node, packet{kind: packetLeaving, from: m.durable.id}, false)
		}
	}
}

// tellCommitted tells the voters that have not answered up to where the log is committed.
func (m *Machine) tellCommitted() {
	term, ok := m.durable.log.term(m.applied)
	if m.applied == 0 || !ok {
		return
	}
	for _, node := range m.nodesOf(m.group.conf.GetVoters()) {
		if !slices.Contains(m.leave.confirmed, node) {
			m.post(node, packet{kind: packetCommitted, from: m.durable.id, term: term, index: m.applied}, false)
		}
	}
}

// toldCommitted takes a removed member's word for what is committed. Who has the same entry there has all of them. A leader tells it better,
// if there is one. Raft hears of it from leaders only: so it is told that there is one, and that there is none.
func (m *Machine) toldCommitted(p *packet) {
	if m.raft == nil || m.leader != 0 || !m.group.isMember(p.from) || p.index <= m.durable.log.hard.GetCommit() {
		return
	}
	if term, ok := m.durable.log.term(p.index); !ok || term != p.term {
		return
	}
	m.must(m.raft.Step(&pb.Message{
		Type: pb.MsgApp.Enum(), From: &p.from, To: &m.durable.id, Term: &m.term, Index: &p.index, LogTerm: &p.term, Commit: &p.index,
	}))
	m.must(m.raft.ForgetLeader())
	m.observe()
}

// tellGone tells a node that the raft id under which it writes is not a member any more.
func (m *Machine) tellGone(to wire.NodeID, id uint64) {
	voters := slices.Concat(m.nodesOf(m.group.conf.GetVoters()), m.nodesOf(m.group.conf.GetVotersOutgoing()))
	m.post(to, packet{kind: packetGone, to: id, index: m.applied, nodes: voters[:min(len(voters), maxVotersToAsk)]}, false)
}

// stepDown ends the lead of a node that has heard of its removal before it has heard of its successor: raft neither forgets a leader nor votes while it is one. It
// has no call for that, but gives up by itself after an election timeout in which nobody has answered. The first one may have had answers.
func (m *Machine) stepDown() {
	for range 2 * m.config.ElectionTimeout / m.config.HeartbeatInterval {
		if m.raft.BasicStatus().RaftState == raft.StateLeader {
			m.raft.Tick()
		}
	}
}

// toldGone takes a voter's word that this node is no member any more.
func (m *Machine) toldGone(from wire.NodeID, p *packet) {
	m.horizon = max(m.horizon, p.index)
	m.stepDown()
	m.beginLeave(p.nodes, p.index)
	if !slices.Contains(m.leave.confirmed, from) && len(m.leave.confirmed) < MaxMembers {
		m.leave.confirmed = append(m.leave.confirmed, from)
	}
	m.observe()
	for _, node := range m.leave.voters {
		if !slices.Contains(m.leave.confirmed, node) {
			return
		}
	}
	m.retire()
}
