package consensus

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// A removed member must not leave immediately. The others have the entry that removes it but may
// not know yet that the entry is committed. Until they do, they use the old configuration, and an
// election may need the removed member's vote. So it keeps responding and asks the current voters
// whether they know of the removal. It leaves once all of them have the removal on disk:
//
//	removed member ─── packetLeaving ──► voter
//	removed member ◄──── packetGone ──── voter, once the removal is durable there
//	after packetGone from every voter: Observer
//
// A member that was down when it was removed finds out the same way when it asks for votes.
//
// A removed member may have entries after its removal that the voters lack. It then cannot vote for
// them, and no leader can be elected. So it sends its commit index to each voter that has not
// confirmed:
//
//   - If the voter has the same entry at that index, it applies everything up to it and learns of
//     the removal.
//   - Otherwise it must vote for a node that has the entry, so it must not regard the removed
//     member as the leader.

// A dismisser is a StateMachine with proposals that make a former member discard its log without
// waiting for those confirmations. The leader appends one only when it has applied every change of
// members in its log. The entry then travels with a commit index that covers the node's removal.
//
// Invariant: when such an entry commits, a majority of the voters knows that the removal has.
type dismisser interface {
	// Dismisses reports whether data is such a proposal.
	Dismisses(data []byte) bool
}

// leave is the state of a member that is leaving the group.
type leave struct {
	// leaving is set once this node knows that it has been removed.
	leaving bool
	// voters are the nodes that must confirm the removal.
	voters []wire.NodeID
	// index is the applied index at which voters was current: the highest reported so far.
	index uint64
	// confirmed are the nodes that have confirmed.
	confirmed []wire.NodeID
	askAt     time.Duration // when to ask next; never unless leaving or a learner without a leader
	// asked is set after the first round of requests.
	asked bool
}

// maxVotersToAsk is the most voters in a packetGone: both sets of a joint configuration.
const maxVotersToAsk = 2 * MaxVoters

// observing reports whether this node gets no entries, and so learns results only from other nodes.
func (m *Machine) observing() bool { return m.raft == nil || m.leave.leaving || m.abstains() }

// durablyRemoved reports whether this node has durably recorded that id was a member and no longer
// is.
func (m *Machine) durablyRemoved(id uint64) bool {
	if m.raft == nil || m.observing() {
		return false
	}
	wasMember := id > 0 && id < m.group.nextID
	return wasMember && !m.group.isMember(id) && m.persisted >= m.confPosition
}

// beginLeave is called when this node applies its own removal or learns of it from a voter.
func (m *Machine) beginLeave(voters []wire.NodeID, index uint64) {
	if !m.leave.leaving {
		m.leave = leave{leaving: true, askAt: m.now}
		if len(m.peers) == 0 {
			m.peers = voters
		}
	}
	if index > m.leave.index {
		m.leave.voters = voters
		m.leave.index = index
	}
}

// peersAfterLeaving returns the nodes that a former member asks for the leader: the voters that
// have confirmed its removal, and those of SetPeers, which may be about to replace them. The voters
// of its own log are of no use, because all may have left while this node was down.
func (m *Machine) peersAfterLeaving() (peers []wire.NodeID) {
	for _, node := range slices.Concat(m.leave.voters, m.peers) {
		if node != m.self && !slices.Contains(peers, node) {
			peers = append(peers, node)
		}
	}
	return peers
}

// advanceLeave repeats the request to the voters that have not confirmed. A learner without a
// leader asks too, because it never campaigns and so would not otherwise learn that it was removed.
func (m *Machine) advanceLeave() {
	if !m.leave.leaving && (m.role != Learner || m.leader != 0) {
		m.leave.askAt = never
		return
	}
	if m.now >= m.leave.askAt {
		m.leave.askAt = m.now + m.config.ElectionTimeout
		m.sendLeaving()
		if m.leave.leaving && m.leave.asked {
			m.sendCommitted()
		}
		m.leave.asked = true
	}
}

func (m *Machine) sendLeaving() {
	asked := slices.Clone(m.leave.confirmed)
	for _, node := range slices.Concat(m.leave.voters, m.peers) {
		if node != m.self && !slices.Contains(asked, node) {
			asked = append(asked, node)
			m.send(node, packet{kind: packetLeaving, from: m.durable.id}, false)
		}
	}
}

// sendCommitted sends the commit index to the voters that have not confirmed.
func (m *Machine) sendCommitted() {
	term, ok := m.durable.log.term(m.applied)
	if m.applied == 0 || !ok {
		return
	}
	for _, node := range m.nodesOf(m.group.conf.GetVoters()) {
		if !slices.Contains(m.leave.confirmed, node) {
			m.send(node, packet{kind: packetCommitted, from: m.durable.id, term: term, index: m.applied}, false)
		}
	}
}

// handleCommitted accepts a commit index from a removed member, unless there is a leader to provide
// it. By the Log Matching property, a node that has the same entry at that index has all earlier
// ones. Raft accepts a commit index only from a leader, so it is given an empty MsgApp and then
// made to forget the sender.
func (m *Machine) handleCommitted(p *packet) {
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
	m.syncRaftState()
}

// sendGone notifies a node that its raft ID has been removed.
func (m *Machine) sendGone(to wire.NodeID, id uint64) {
	m.send(to, packet{kind: packetGone, to: id, index: m.applied, nodes: m.allVoters()}, false)
}

// allVoters returns the voters of both sets of a joint configuration.
func (m *Machine) allVoters() []wire.NodeID {
	voters := slices.Concat(m.nodesOf(m.group.conf.GetVoters()), m.nodesOf(m.group.conf.GetVotersOutgoing()))
	return voters[:min(len(voters), maxVotersToAsk)]
}

// stepDown deposes a leader that learns of its removal before it learns of its successor, because a
// raft leader neither votes nor forgets itself. Raft has no call for this, but a leader steps down
// after an election timeout without responses. stepDown ticks through two timeouts, because the
// first may have had responses.
func (m *Machine) stepDown() {
	for range 2 * m.config.ElectionTimeout / m.config.HeartbeatInterval {
		if m.raft.BasicStatus().RaftState == raft.StateLeader {
			m.raft.Tick()
		}
	}
}

// handleGone handles a voter's confirmation that this node has been removed.
func (m *Machine) handleGone(from wire.NodeID, p *packet) {
	m.knownCommit = max(m.knownCommit, p.index)
	m.stepDown()
	m.beginLeave(p.nodes, p.index)
	if !slices.Contains(m.leave.confirmed, from) && len(m.leave.confirmed) < MaxMembers {
		m.leave.confirmed = append(m.leave.confirmed, from)
	}
	m.syncRaftState()
	for _, node := range m.leave.voters {
		if !slices.Contains(m.leave.confirmed, node) {
			return
		}
	}
	m.retire()
}
