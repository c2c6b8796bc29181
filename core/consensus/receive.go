package consensus

import (
	"errors"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ember-cluster/ember/core/wire"
)

// Receive handles a message from a node that the caller knows to belong to the cluster. It returns
// a *wire.Error for a malformed message and an *Error for an invalid one; neither changes any state
// except a counter. The next Take returns the resulting output.
func (m *Machine) Receive(now time.Duration, from wire.NodeID, payload []byte) error {
	p, err := decodePacket(payload)
	if err != nil {
		return err
	}
	m.beginCall(now)
	if kind, ok := m.validate(from, p); !ok {
		m.refused[kind]++
		if kind == BadIndex && p.raft.GetType() == pb.MsgHeartbeat {
			m.showLogEnd(from, p)
		}
		return &Error{Kind: kind}
	}
	if (p.kind == packetRaft || p.kind == packetLeaving) && m.durablyRemoved(p.from) {
		m.sendGone(from, p.from)
		return nil
	}
	if m.abstains() && p.raft.GetType() == pb.MsgPreVote {
		m.recordCandidate(from, p.raft)
	}
	if !m.mustIgnore(p) {
		m.dispatch(from, p)
	}
	return nil
}

func (m *Machine) dispatch(from wire.NodeID, p *packet) {
	switch p.kind {
	case packetRaft:
		m.recordSender(from, p)
		m.stepRaft(from, p.raft)
	case packetChunk:
		m.recordSender(from, p)
		m.handleChunk(from, p)
	case packetChunkAck:
		m.markActive(p.from)
		m.handleChunkAck(p)
	case packetLeaving:
	case packetGone:
		m.handleGone(from, p)
	case packetPropose:
		m.handlePropose(from, p)
	case packetResult:
		m.handleResult(from, p)
	case packetAsk:
		m.handleAsk(from)
	case packetHint:
		m.handleHint(p)
	case packetCommitted:
		m.handleCommitted(p)
	case packetAskVoters:
		m.sendVoters(from)
	case packetVoters:
		m.handleVoters(from, p)
	}
}

// validate checks a message before it can change anything.
func (m *Machine) validate(from wire.NodeID, p *packet) (ErrorKind, bool) {
	switch {
	case p.generation != m.config.Generation:
		return WrongGeneration, false
	case from == m.self:
		return FromSelf, false
	}
	switch p.kind {
	case packetRaft:
		if kind, ok := m.validatePeer(from, p, isResponse(p.raft.GetType()), isLeaderMessage(p.raft.GetType())); !ok {
			return kind, false
		}
		return m.validateRaft(p)
	case packetChunk:
		if kind, ok := m.validatePeer(from, p, false, true); !ok {
			return kind, false
		}
		return m.validateChunk(p)
	case packetChunkAck:
		return m.validatePeer(from, p, true, false)
	case packetGone:
		if m.raft == nil || p.to != m.durable.id || len(p.nodes) == 0 {
			return NotForUs, false
		}
	case packetCommitted:
		if known, ok := m.group.node(p.from); ok && known != from {
			return Impostor, false
		}
	case packetPropose:
		if len(p.data) > m.config.MaxProposal {
			return BadProposal, false
		}
	}
	return 0, true
}

// validatePeer checks the raft IDs of a message. Responses must come from members. Requests may
// come from an unknown ID, because this node's configuration may be out of date. A leader may also
// address this node by a newer ID than it has.
func (m *Machine) validatePeer(from wire.NodeID, p *packet, answer, fromLeader bool) (ErrorKind, bool) {
	inRange := min(p.from, p.to) > 0 && max(p.from, p.to) < MaxIndex
	if !inRange || p.from == p.to {
		return Impostor, false
	}
	if known, ok := m.group.node(p.from); ok && known != from {
		return Impostor, false
	}
	if id := m.group.memberOf(from); id > p.from {
		return Impostor, false // sent under that node's former raft ID
	}
	if p.to != m.durable.id {
		if !fromLeader || p.to <= m.durable.highestID {
			return NotForUs, false
		}
		return 0, true
	}
	if answer && !m.group.isMember(p.from) {
		return UnknownSender, false
	}
	return 0, true
}

// recordSender remembers which node has the sender's raft ID. If the message addresses this node by
// a new ID, it adopts that ID.
func (m *Machine) recordSender(from wire.NodeID, p *packet) {
	if p.to != m.durable.id {
		m.adopt(p.to)
	}
	if m.group.isMember(p.from) {
		return
	}
	m.contacts = slices.DeleteFunc(m.contacts, func(c Member) bool { return c.ID == p.from || c.Node == from })
	if len(m.contacts) == MaxMembers {
		m.contacts = slices.Delete(m.contacts, 0, 1)
	}
	m.contacts = append(m.contacts, Member{ID: p.from, Node: from})
}

// isLeaderMessage reports whether only a leader sends messages of this type.
func isLeaderMessage(kind pb.MessageType) bool {
	return kind == pb.MsgApp || kind == pb.MsgHeartbeat || kind == pb.MsgSnap
}

// isResponse reports whether messages of this type respond to another message.
func isResponse(kind pb.MessageType) bool {
	switch kind {
	case pb.MsgAppResp, pb.MsgHeartbeatResp, pb.MsgVoteResp, pb.MsgPreVoteResp:
		return true
	}
	return false
}

// lostMatchedEntries reports whether a message shows that a member lacks entries that it has
// acknowledged: it runs on an older copy of its log. Raft never lowers a match index, so this
// leader can never repair it. A new leader probes the member's log from scratch.
func (m *Machine) lostMatchedEntries(message *pb.Message) (lost bool) {
	rejects := message.GetType() == pb.MsgAppResp && message.GetReject() && message.GetTerm() == m.term
	if m.role != Leader || (!rejects && message.GetType() != pb.MsgPreVote) {
		return false
	}
	m.raft.WithProgress(func(id uint64, _ raftProgressType, progress tracker.Progress) {
		switch {
		case id != message.GetFrom() || progress.Match == 0:
		case rejects:
			lost = progress.State == tracker.StateProbe && message.GetIndex() == progress.Match
		default: // it campaigns because it refuses heartbeats that commit entries it lacks
			lost = !progress.RecentActive && message.GetIndex() < progress.Match
		}
	})
	return lost
}

// showLogEnd answers a heartbeat that commits entries which this node lacks with a pre-vote request,
// for lostMatchedEntries. The node's own campaign sends one only if both nodes are voters in its older
// log. A pre-vote binds nobody.
func (m *Machine) showLogEnd(leader wire.NodeID, heartbeat *packet) {
	campaignReachesIt := m.group.votes(heartbeat.from) && m.group.votes(m.durable.id)
	if heartbeat.to != m.durable.id || campaignReachesIt {
		return
	}
	last := m.durable.log.last()
	lastTerm, _ := m.durable.log.term(last)
	request := &pb.Message{
		Type: pb.MsgPreVote.Enum(), From: new(heartbeat.to), To: new(heartbeat.from),
		Term: new(m.term + 1), Index: &last, LogTerm: &lastTerm,
	}
	m.send(leader, packet{kind: packetRaft, from: heartbeat.to, to: heartbeat.from, raft: request}, false)
}

// stepRaft passes a message to raft. It resets the election timer if the message came from the
// leader or won this node's vote.
func (m *Machine) stepRaft(from wire.NodeID, message *pb.Message) {
	if message.GetType() == pb.MsgTimeoutNow && m.diskStalled() {
		return // a node with a stalled disk must not take over
	}
	if m.holdEarlyVote(from, message) {
		return
	}
	if m.lostMatchedEntries(message) {
		m.transferLeadership(m.otherVoters())
		return
	}
	before := m.raft.BasicStatus()
	if err := m.raft.Step(message); err != nil && !errors.Is(err, raft.ErrStepPeerNotFound) {
		m.must(err)
	}
	m.syncRaftState()
	if isResponse(message.GetType()) && (message.GetType() != pb.MsgHeartbeatResp || m.matchesLog(message.GetFrom())) {
		m.markActive(message.GetFrom())
	}
	if message.GetType() == pb.MsgHeartbeatResp {
		m.reach.missed[from]--
	}
	after := m.raft.BasicStatus()
	isNewVote := after.GetVote() != before.GetVote() || after.GetTerm() != before.GetTerm()
	granted := isNewVote && after.GetVote() == message.GetFrom()
	heard := isLeaderMessage(message.GetType()) && after.Lead == message.GetFrom() &&
		after.GetTerm() == message.GetTerm()
	if granted || heard {
		m.resetElectionTimer()
	}
	if heard {
		m.recordConflicts(message)
	}
	if message.GetType() == pb.MsgAppResp {
		m.endStaleTransfer(message)
	}
}
