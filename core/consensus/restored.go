package consensus

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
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
//
// The voters may have changed since the backup. A removed one never asks for a pre-vote, and a new
// one may have the best log. The restored node therefore asks the others who the voters are now. An
// answer shows its sender's log too, because the old voters have committed a removal, and the
// removed one may be the only node that still has the entries up to it.

// readmission is the state of a restored node until the group has committed one of its proposals.
type readmission struct {
	// voters are the newest that another node has named, as of the index votersAt, or nil.
	voters   []wire.NodeID
	votersAt uint64
	// answered are the nodes that have named the voters.
	answered []wire.NodeID
	// candidates are the nodes that have asked for a pre-vote.
	candidates []candidate
	// heardAll is set once every other voter has.
	heardAll bool
	// best is the most recent log of the removed nodes that have answered and, once heardAll is set,
	// of the voters.
	best logEnd
}

// candidate is what a node's latest request for a pre-vote has shown.
type candidate struct {
	node wire.NodeID
	end  logEnd
	term uint64 // one above its own
}

// logEnd identifies the last entry of a log.
type logEnd struct{ term, index uint64 }

func (e logEnd) before(other logEnd) bool {
	return e.term < other.term || (e.term == other.term && e.index < other.index)
}

// logEnd returns the end of this node's log.
func (m *Machine) logEnd() logEnd {
	last := m.durable.log.last()
	term, _ := m.durable.log.term(last)
	return logEnd{term, last}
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

// recordCandidate notes a pre-vote request that reaches an abstaining member.
func (m *Machine) recordCandidate(from wire.NodeID, request *pb.Message) {
	r := m.readmission
	r.candidates = slices.DeleteFunc(r.candidates, func(c candidate) bool { return c.node == from })
	if len(r.candidates) == MaxMembers {
		r.candidates = slices.Delete(r.candidates, 0, 1)
	}
	r.candidates = append(r.candidates, candidate{from, logEnd{request.GetLogTerm(), request.GetIndex()}, request.GetTerm()})
	m.endAbstention()
	if !m.abstains() {
		return
	}
	voters := m.newestVoters()
	if !slices.Contains(voters, from) {
		voters = append(voters, from)
	}
	for _, node := range voters {
		if node != m.self {
			m.send(node, packet{kind: packetAskVoters}, false)
		}
	}
}

// sendVoters answers a restored node. A member that is leaving answers too, because it may be the
// only one that knows of its removal.
func (m *Machine) sendVoters(to wire.NodeID) {
	if voters := m.allVoters(); len(voters) > 0 {
		m.send(to, packet{kind: packetVoters, end: m.logEnd(), index: m.applied, nodes: voters}, false)
	}
}

// handleVoters notes another node's answer.
func (m *Machine) handleVoters(from wire.NodeID, p *packet) {
	if !m.abstains() {
		return
	}
	r := m.readmission
	if !slices.Contains(r.answered, from) && len(r.answered) < MaxMembers {
		r.answered = append(r.answered, from)
	}
	removed := !slices.Contains(p.nodes, from)
	if removed && r.best.before(p.end) {
		r.best = p.end
	}
	if p.index > max(r.votersAt, m.applied) {
		r.voters = p.nodes
		r.votersAt = p.index
	}
	m.endAbstention()
}

// newestVoters returns the voters, as far as a restored node knows them.
func (m *Machine) newestVoters() []wire.NodeID {
	if named := m.readmission.voters; named != nil {
		return slices.Clone(named)
	}
	return m.allVoters()
}

// endAbstention lets a restored voter take part in elections if it has heard all other voters.
func (m *Machine) endAbstention() {
	r, voters := m.readmission, m.newestVoters()
	if !slices.Contains(voters, m.self) || !m.group.isMember(m.durable.id) {
		return
	}
	// An answer is needed only after a sign of new voters.
	logged := m.allVoters()
	outdated := slices.ContainsFunc(slices.Concat(voters, m.peers), func(node wire.NodeID) bool { return !slices.Contains(logged, node) })
	best := r.best
	var term uint64 // above the terms of all voters, and so above any in which this node may have voted
	for _, node := range voters {
		if node == m.self {
			continue
		}
		i := slices.IndexFunc(r.candidates, func(c candidate) bool { return c.node == node })
		if i < 0 || (outdated && !slices.Contains(r.answered, node)) {
			return
		}
		if end := r.candidates[i].end; best.before(end) {
			best = end
		}
		term = max(term, r.candidates[i].term)
	}
	if term == 0 {
		return // it is the only voter now, and nobody has the entries that made it so
	}
	r.heardAll = true
	r.best = best
	// Raft has no call that raises the term, but adopts that of a rejection.
	m.must(m.raft.Step(&pb.Message{Type: pb.MsgPreVoteResp.Enum(), From: &m.durable.id, To: &m.durable.id, Term: &term, Reject: new(true)}))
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
		return m.logEnd().before(m.readmission.best)
	}
	return false
}
