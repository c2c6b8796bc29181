package consensus

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// A candidate asks for votes while its disk still writes its new term, so that an election takes
// one sync instead of two. If it crashes then, it forgets the term and may campaign in it again.
// Two rules make that safe:
//
//   - It counts no vote before its own is durable. Raft would let the other voters elect it, and it
//     could then lead twice in one term, with different entries at the same index.
//   - It asks only with a log that is durable. A late vote for the first campaign could otherwise
//     count for a shorter log in the second.

// ballot is what a candidate knows about the votes for itself.
type ballot struct {
	// durableTerm is the last term in which the node's own vote has reached its disk.
	durableTerm uint64
	// early has the latest vote of each member that has arrived before that.
	early []earlyVote
}

type earlyVote struct {
	from    wire.NodeID
	message *pb.Message
}

// holdEarlyVote keeps a message back if it is a vote that must not count yet, and reports whether
// it has.
func (m *Machine) holdEarlyVote(from wire.NodeID, message *pb.Message) bool {
	if message.GetType() != pb.MsgVoteResp || message.GetReject() {
		return false
	}
	b, status := &m.election.ballot, m.raft.BasicStatus()
	counts := status.RaftState == raft.StateCandidate && message.GetTerm() == status.GetTerm()
	if !counts || b.durableTerm == status.GetTerm() {
		return false
	}
	if m.group.isMember(message.GetFrom()) { // raft would ignore any other
		b.early = slices.DeleteFunc(b.early, func(v earlyVote) bool { return v.message.GetFrom() == message.GetFrom() })
		b.early = append(b.early, earlyVote{from, message})
	}
	return true
}

// onOwnVoteDurable passes the early votes to raft, unless the node campaigns in a later term by
// now.
func (m *Machine) onOwnVoteDurable(term uint64) {
	early := m.election.ballot.early
	m.election.ballot = ballot{durableTerm: term}
	for _, vote := range early {
		m.stepRaft(vote.from, vote.message)
	}
}

// hasUnsyncedEntries reports whether a crash could change the end of the log.
func (m *Machine) hasUnsyncedEntries() bool {
	return slices.ContainsFunc(m.parked, func(step parkedStep) bool {
		return step.position > m.persisted && (step.first > 0 || step.snapshot != nil)
	})
}
