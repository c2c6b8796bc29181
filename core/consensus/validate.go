package consensus

import (
	pb "go.etcd.io/raft/v3/raftpb"
)

// fields says which fields of a raft message its type uses.
type fields struct{ logTerm, index, commit, reject, context, entries bool }

// messageFields lists the message types that nodes exchange. Raft's other types are local or belong
// to features that this package does not use.
var messageFields = map[pb.MessageType]fields{
	pb.MsgApp:           {logTerm: true, index: true, commit: true, entries: true},
	pb.MsgAppResp:       {logTerm: true, index: true, reject: true},
	pb.MsgVote:          {logTerm: true, index: true, context: true},
	pb.MsgVoteResp:      {reject: true},
	pb.MsgPreVote:       {logTerm: true, index: true},
	pb.MsgPreVoteResp:   {reject: true},
	pb.MsgHeartbeat:     {commit: true, context: true},
	pb.MsgHeartbeatResp: {context: true},
	pb.MsgTimeoutNow:    {},
}

// transferContext marks a vote request that the leader triggered with MsgTimeoutNow.
const transferContext = "CampaignTransfer"

// validateRaft validates a raft message. Raft trusts its peers and panics on impossible input, so
// such input must not reach it.
func (m *Machine) validateRaft(p *packet) (ErrorKind, bool) {
	message := p.raft
	used, known := messageFields[message.GetType()]
	switch {
	case !known,
		!used.commit && message.GetCommit() != 0,
		!used.reject && message.GetReject(),
		!message.GetReject() && message.GetRejectHint() != 0,
		!used.context && len(message.GetContext()) > 0,
		!used.entries && len(message.GetEntries()) > 0:
		return UnexpectedType, false
	case !used.index && message.GetIndex() != 0, !used.logTerm && message.GetLogTerm() != 0:
		return BadIndex, false
	case message.GetTerm() == 0 || message.GetTerm() >= MaxIndex:
		return BadTerm, false
	}
	// Unless own is set, the node will adopt a new raft ID with an empty log.
	own := p.to == m.durable.id && m.raft != nil
	switch message.GetType() {
	case pb.MsgApp:
		return validateAppend(message)
	case pb.MsgHeartbeat:
		var last, term uint64
		if own {
			last = m.lastUndisputed()
			term = m.term
		}
		if message.GetCommit() > last && message.GetTerm() >= term {
			// A leader sends no commit index beyond what this node has acknowledged.
			return BadIndex, false
		}
		return BadContext, len(message.GetContext()) == 0
	case pb.MsgVote:
		return BadContext, len(message.GetContext()) == 0 || string(message.GetContext()) == transferContext
	case pb.MsgTimeoutNow:
		return UnexpectedType, message.GetTerm() != m.term || message.GetFrom() == m.leader
	case pb.MsgAppResp:
		return m.validateAppendResponse(message)
	case pb.MsgHeartbeatResp:
		return BadContext, len(message.GetContext()) == 0
	}
	return 0, true
}

// lastUndisputed returns the last index up to which raft's log is sure to equal durable.log.
func (m *Machine) lastUndisputed() uint64 {
	if m.firstConflict == 0 {
		return m.durable.log.last()
	}
	return min(m.firstConflict-1, m.durable.log.last())
}

// recordConflicts compares the entries or the snapshot in a leader's message with durable.log.
func (m *Machine) recordConflicts(message *pb.Message) {
	compare := func(index, term uint64) {
		stored, ok := m.durable.log.term(index)
		if ok && stored != term && index <= m.lastUndisputed() {
			m.firstConflict = index
		}
	}
	for _, e := range message.GetEntries() {
		compare(e.GetIndex(), e.GetTerm())
	}
	if snapshot := message.GetSnapshot().GetMetadata(); snapshot != nil {
		compare(snapshot.GetIndex(), snapshot.GetTerm())
	}
}

// validateAppend validates a MsgApp. Starting from the term of the preceding entry, the terms must
// not decrease or exceed the leader's term.
func validateAppend(message *pb.Message) (ErrorKind, bool) {
	term := message.GetLogTerm()
	if (term == 0) != (message.GetIndex() == 0) {
		return BadIndex, false
	}
	for _, e := range message.GetEntries() {
		if e.GetTerm() < term || e.GetTerm() == 0 {
			return BadTerm, false
		}
		term = e.GetTerm()
		if e.GetType() == pb.EntryConfChangeV2 {
			if _, _, err := decodeChange(e.GetData()); err != nil {
				return BadConfiguration, false
			}
		}
	}
	if term > message.GetTerm() {
		return BadTerm, false
	}
	return 0, true
}

// validateAppendResponse checks that a MsgAppResp refers only to indexes that this leader has.
func (m *Machine) validateAppendResponse(message *pb.Message) (ErrorKind, bool) {
	if m.role != Leader || message.GetTerm() != m.term {
		return 0, true // raft looks only at the term
	}
	if message.GetIndex() > m.durable.log.last() || message.GetRejectHint() > message.GetIndex() {
		return BadIndex, false
	}
	return 0, true
}
