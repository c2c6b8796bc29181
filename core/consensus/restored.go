package consensus

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A node that is restored from a backup has forgotten votes and entries on which the group relies.
// Together with a voter that has missed the same entries, it could elect a leader that lacks them.
// It therefore abstains: it neither votes nor acknowledges entries, and proposes as an observer does.
//
// Usually the other voters readmit it, by committing one of its proposals. A majority without this
// node then has all earlier entries, and refuses every leader and candidate that lacks them. What
// the node has forgotten no longer matters.
//
// The others cannot do that if too many of them are restored too. They then have no leader, so each
// keeps asking for pre-votes, which shows its term and the end of its log. A restored voter that has
// heard all others knows the best log that is left, and takes part in electing a node that has it.

// readmission is the state of a restored node until the group has committed one of its proposals.
type readmission struct {
	// heard has the raft IDs of the voters that have asked for a pre-vote.
	heard []uint64
	// heardAll is set once every other voter has.
	heardAll bool
	// best is the most recent of their logs.
	best logEnd
	// term is above all their terms, and so above any in which this node may have voted.
	term uint64
}

// logEnd identifies the last entry of a log.
type logEnd struct{ term, index uint64 }

func (e logEnd) before(other logEnd) bool {
	return e.term < other.term || (e.term == other.term && e.index < other.index)
}

// SetRestored sets whether the node's log may be an older copy. The caller sets it before the first
// Receive or Advance, and clears it once a proposal that it has made since is committed.
func (m *Machine) SetRestored(restored bool) {
	switch {
	case !restored:
		m.readmission = nil
	case m.readmission == nil:
		m.readmission = &readmission{heardAll: m.soleVoter()}
	}
}

// abstains reports whether a restored node takes no part in raft yet.
func (m *Machine) abstains() bool { return m.readmission != nil && !m.readmission.heardAll }

// recordCandidate notes a pre-vote request that reaches an abstaining voter.
func (m *Machine) recordCandidate(request *pb.Message) {
	r, from := m.readmission, request.GetFrom()
	if !m.group.votes(from) || !m.group.votes(m.durable.id) {
		return
	}
	if !slices.Contains(r.heard, from) {
		r.heard = append(r.heard, from)
	}
	if end := (logEnd{request.GetLogTerm(), request.GetIndex()}); r.best.before(end) {
		r.best = end
	}
	r.term = max(r.term, request.GetTerm())
	r.heardAll = !slices.ContainsFunc(m.group.members, func(member Member) bool {
		return member.ID != m.durable.id && m.group.votes(member.ID) && !slices.Contains(r.heard, member.ID)
	})
	if !r.heardAll {
		return
	}
	// Raft has no call that raises the term, but adopts that of a rejection.
	m.must(m.raft.Step(&pb.Message{Type: pb.MsgPreVoteResp.Enum(), From: &from, To: &m.durable.id, Term: &r.term, Reject: new(true)}))
	m.syncRaftState()
}

// mustIgnore reports whether a restored node must not act on a message.
func (m *Machine) mustIgnore(p *packet) bool {
	if m.readmission == nil {
		return false
	}
	if m.abstains() {
		return p.kind == packetRaft || p.kind == packetChunk || p.kind == packetCommitted
	}
	switch p.raft.GetType() {
	case pb.MsgPreVote, pb.MsgVote:
		return logEnd{p.raft.GetLogTerm(), p.raft.GetIndex()}.before(m.readmission.best)
	case pb.MsgPreVoteResp, pb.MsgTimeoutNow: // they would make this node vote for itself
		last := m.durable.log.last()
		term, _ := m.durable.log.term(last)
		return logEnd{term, last}.before(m.readmission.best)
	}
	return false
}
