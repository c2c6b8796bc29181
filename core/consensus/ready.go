package consensus

import (
	"errors"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// processReady runs raft until it has nothing more to do. Storage messages become records and
// parked steps, and committed entries are applied. Messages to other nodes are encoded immediately,
// because they point into the log.
func (m *Machine) processReady() {
	for {
		m.releaseParked()
		if m.raft == nil {
			return
		}
		m.proposeDrafts()
		if m.raft.HasReady() {
			m.handleReady(m.raft.Ready())
			continue
		}
		m.syncRaftState()
		if m.applied > 0 && !m.leave.leaving && !m.group.isMember(m.durable.id) {
			m.beginLeave(m.otherVoters(), m.applied)
			m.syncRaftState()
		}
		if !m.changeMembers() {
			return
		}
	}
}

func (m *Machine) handleReady(ready raft.Ready) {
	m.syncRaftState()
	for _, message := range ready.Messages {
		if message.GetTo() == raft.LocalAppendThread {
			m.store(message)
		}
	}
	for _, message := range ready.Messages {
		switch message.GetTo() {
		case raft.LocalAppendThread:
		case raft.LocalApplyThread:
			m.apply(message)
		default:
			m.sendRaft(message)
		}
	}
}

// store turns a raft storage message into a record and parks the responses that depend on it.
func (m *Machine) store(message *pb.Message) {
	log := m.durable.log
	step := parkedStep{since: m.now, responses: message.GetResponses()}
	entries := message.GetEntries()
	if len(entries) > 0 {
		step.first = entries[0].GetIndex()
		m.durableTo = min(m.durableTo, step.first-1)
		m.trackLeaderEntries(entries)
	}
	// A change of only the commit index needs no record. The next record includes it, and a node
	// that loses it learns it again. If the quorum is lost too, see ApplyUncommitted.
	voted := m.takeHardState(message)
	switch snapshot := message.GetSnapshot(); {
	case !raft.IsEmptySnap(snapshot):
		m.durableTo = min(m.durableTo, snapshot.GetMetadata().GetIndex())
		log.install(snapshot)
		log.add(entries)
		step.snapshot = snapshot
		m.writeBase(m.durable.checkpointRecord())
		m.confPosition = m.appended
	case len(entries) > 0:
		log.add(entries)
		m.write(m.durable.appendRecord(step.first, entries), false)
	case voted:
		m.write(m.durable.appendRecord(log.last()+1, nil), false)
	}
	step.position = m.appended
	step.last = log.last()
	step.sends = make([][]Send, len(step.responses))
	for i, response := range step.responses {
		if to := response.GetTo(); to != m.durable.id {
			step.sends[i] = m.appendRaftSend(nil, response)
		}
	}
	m.parked = append(m.parked, step)
}

// takeHardState copies the term, vote and commit index from a storage message. It reports whether
// the term or the vote changed.
func (m *Machine) takeHardState(message *pb.Message) bool {
	if message.Term == nil && message.Vote == nil && message.Commit == nil {
		return false
	}
	before := m.durable.log.hard
	m.durable.log.hard = &pb.HardState{
		Term: new(message.GetTerm()), Vote: new(message.GetVote()), Commit: new(message.GetCommit()),
	}
	return before.GetTerm() != message.GetTerm() || before.GetVote() != message.GetVote()
}

// trackLeaderEntries records the indexes of a leader's first entry and of its configuration change.
func (m *Machine) trackLeaderEntries(entries []*pb.Entry) {
	if m.role != Leader {
		return
	}
	for _, e := range entries {
		if m.leaderFrom == 0 && e.GetTerm() == m.term {
			m.leaderFrom = e.GetIndex()
		}
		if m.changing == changeProposed && e.GetTerm() == m.term {
			m.changing = entries[len(entries)-1].GetIndex()
		}
	}
}

// releaseParked runs the parked steps whose records are now durable.
func (m *Machine) releaseParked() {
	for len(m.parked) > 0 && m.parked[0].position <= m.persisted {
		step := m.parked[0]
		m.parked = m.parked[1:]
		m.durableTo = step.last
		for i := range m.parked {
			if first := m.parked[i].first; first > 0 {
				m.durableTo = min(m.durableTo, first-1)
			}
		}
		if step.snapshot != nil {
			m.must(m.restore(step.snapshot)) // validated on arrival
			m.completeAll()
		}
		for i, response := range step.responses {
			if response.GetTo() != m.durable.id {
				m.sends = append(m.sends, step.sends[i]...)
				continue
			}
			// Raft rejects responses from a removed member, including this node.
			if err := m.raft.Step(response); err != nil && !errors.Is(err, raft.ErrStepPeerNotFound) {
				m.must(err)
			}
			if response.GetType() == pb.MsgVoteResp {
				m.onOwnVoteDurable(response.GetTerm())
			}
		}
		m.syncRaftState()
	}
}

// sendRaft sends a raft message. A snapshot is sent in chunks instead.
func (m *Machine) sendRaft(message *pb.Message) {
	switch message.GetType() {
	case pb.MsgSnap:
		m.startTransfer(message)
		return
	case pb.MsgApp:
		if len(message.GetEntries()) > 0 && m.persisted < m.appended && m.isOwnQuorum() {
			m.park(message)
			return
		}
	case pb.MsgVote:
		if m.hasUnsyncedEntries() {
			m.park(message)
			return
		}
	case pb.MsgHeartbeatResp:
		if !m.hasDurableID() {
			return
		}
	}
	if m.asserts {
		m.assertEntriesSent(message.GetEntries())
	}
	m.sends = m.appendRaftSend(m.sends, message)
}

// park sends a message once all records so far are durable.
func (m *Machine) park(message *pb.Message) {
	m.parked = append(m.parked, parkedStep{
		position: m.appended, since: m.now, responses: []*pb.Message{message}, sends: [][]Send{m.appendRaftSend(nil, message)},
		last: m.durable.log.last(),
	})
}

// isOwnQuorum reports whether this node is the only voter of the current or the outgoing voter set,
// as in a new group. Such a node sends entries only after they are on its own disk. Otherwise,
// after a crash, it could not win an election against the longer logs, and the nodes with those
// logs would not know yet that they are voters.
func (m *Machine) isOwnQuorum() bool {
	outgoing := m.group.conf.GetVotersOutgoing()
	return m.soleVoter() || (len(outgoing) == 1 && outgoing[0] == m.durable.id)
}

// appendRaftSend encodes a raft message and appends it to sends. It drops the message if the
// receiver's node is unknown.
func (m *Machine) appendRaftSend(sends []Send, message *pb.Message) []Send {
	to, ok := m.addressOf(message.GetTo())
	if !ok {
		return sends
	}
	kind := message.GetType()
	m.assert(!m.abstains() || kind == pb.MsgPreVote, "a restored node only asks for pre-votes")
	if kind == pb.MsgHeartbeat {
		if m.abdicates() {
			return sends
		}
		m.reach.missed[to]++
	}
	payload := m.marshal(&packet{kind: packetRaft, from: m.durable.id, to: message.GetTo(), raft: message})
	return append(sends, Send{To: to, Payload: payload, Reliable: kind == pb.MsgApp || kind == pb.MsgAppResp})
}

// send sends a message that is not raft's.
func (m *Machine) send(to wire.NodeID, p packet, reliable bool) {
	if m.asserts {
		m.assertSend(&p)
	}
	m.sends = append(m.sends, Send{To: to, Payload: m.marshal(&p), Reliable: reliable, Outcome: p.kind == packetResult})
}

// typicalPacketSize is the initial buffer size for a packet, excluding its data.
const typicalPacketSize = 48

func (m *Machine) marshal(p *packet) []byte {
	p.generation = m.config.Generation
	return p.append(make([]byte, 0, typicalPacketSize+len(p.data)))
}

// addressOf returns the node that has a raft ID: a member, or a contact that has used the ID.
func (m *Machine) addressOf(id uint64) (wire.NodeID, bool) {
	if node, ok := m.group.node(id); ok {
		return node, true
	}
	for _, c := range m.contacts {
		if c.ID == id {
			return c.Node, true
		}
	}
	return wire.NodeID{}, false
}
