package consensus

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ember-cluster/ember/core/wire"
)

// Role is a node's role in the group.
type Role uint8

const (
	Observer     Role = iota // not a member
	Learner                  // receives the log but does not vote
	Leaving                  // removed; stays until the voters know of the removal
	Follower                 // a voter that follows a leader or waits for one
	PreCandidate             // a voter in the PreVote phase
	Candidate                // a voter that is campaigning
	Leader
)

var roleNames = [...]string{"observer", "learner", "leaving", "follower", "pre-candidate", "candidate", "leader"}

func (r Role) String() string {
	if int(r) < len(roleNames) {
		return roleNames[r]
	}
	return fmt.Sprintf("Role(%d)", uint8(r))
}

// Status is a snapshot of a machine's state, for display and for checkers.
type Status struct {
	ID     uint64 // raft ID; 0 for an observer
	Role   Role
	Term   uint64
	Vote   uint64      // raft ID voted for in this term; 0 if none
	Leader wire.NodeID // zero if unknown
	// First and Last are the first and last indexes in the log. Durable is the last index known to
	// be on this node's disk.
	First, Last, Durable uint64
	Commit, Applied      uint64
	// Voters, Outgoing and Learners are sorted by raft ID. In a joint configuration Outgoing holds
	// the old voters, and committing needs a majority of both sets.
	Voters, Outgoing, Learners []wire.NodeID
}

// Status returns the machine's current Status.
func (m *Machine) Status() Status {
	s := Status{ID: m.durable.id, Role: m.role, Leader: m.Leader()}
	if m.raft == nil {
		return s
	}
	basic := m.raft.BasicStatus()
	s.Term = basic.GetTerm()
	s.Vote = basic.GetVote()
	s.Commit = basic.GetCommit()
	s.First = m.durable.log.before + 1
	s.Last = m.durable.log.last()
	s.Durable = m.durableTo
	s.Applied = m.applied
	s.Voters = m.nodesOf(m.group.conf.GetVoters())
	s.Outgoing = m.nodesOf(m.group.conf.GetVotersOutgoing())
	s.Learners = m.nodesOf(m.group.conf.GetLearners())
	return s
}

func (m *Machine) nodesOf(ids []uint64) []wire.NodeID {
	nodes := slices.Grow([]wire.NodeID(nil), len(ids))
	for _, id := range ids {
		if node, ok := m.group.node(id); ok {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Quorum reports whether holds is true for a majority of each voter set.
func (m *Machine) Quorum(holds func(wire.NodeID) bool) bool {
	_, _, ok := m.group.quorum(func(id uint64) bool {
		node, known := m.group.node(id)
		return known && holds(node)
	})
	return ok
}

// Leader returns the leader known to this node, or the zero ID.
func (m *Machine) Leader() wire.NodeID {
	if m.observing() {
		return m.hint
	}
	node, _ := m.addressOf(m.leader)
	return node
}

// AnsweredAt returns when a member last responded to this leader, or when it was added if that is
// later. It returns false if this node is not the leader or node is not another member. A voter
// that stays silent is useless as a voter, however healthy it is otherwise.
func (m *Machine) AnsweredAt(node wire.NodeID) (time.Duration, bool) {
	id := m.group.memberOf(node)
	if m.role != Leader || id == 0 || id == m.durable.id {
		return 0, false
	}
	return max(m.answeredAt[id], m.leaderSince), true
}

// matchesLog reports whether a member has acknowledged this leader's whole log. A member that
// cannot write is useless as a voter, so its heartbeat responses do not count as activity while it
// has entries to write.
func (m *Machine) matchesLog(id uint64) bool {
	all := false
	m.raft.WithProgress(func(of uint64, _ raftProgressType, progress tracker.Progress) {
		all = all || (of == id && progress.Match >= m.durable.log.last())
	})
	return all
}

// markActive records a response from a member.
func (m *Machine) markActive(id uint64) {
	if m.role != Leader {
		return
	}
	if m.answeredAt == nil {
		m.answeredAt = map[uint64]time.Duration{}
	}
	m.answeredAt[id] = m.now
}

// Role returns this node's role.
func (m *Machine) Role() Role { return m.role }

// Applied returns the index of the last applied entry, or 0 on an observer.
func (m *Machine) Applied() uint64 { return m.applied }

// TermAt returns the term of an entry, or false if the log does not have it.
func (m *Machine) TermAt(index uint64) (uint64, bool) { return m.durable.log.term(index) }

// Restoring reports whether the log has a snapshot that is not yet durable and therefore not yet
// applied. Such a snapshot may contain any proposal.
func (m *Machine) Restoring() bool { return m.raft != nil && m.applied < m.durable.log.snapshotIndex() }

// Unapplied returns the proposals that are in this node's log but not yet applied, oldest first.
// They may still be committed. It omits proposals inside a snapshot; see Restoring.
func (m *Machine) Unapplied() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if m.raft == nil {
			return
		}
		for _, e := range m.durable.log.from(max(m.applied, m.durable.log.snapshotIndex()) + 1) {
			if e.GetType() != pb.EntryNormal || len(e.GetData()) == 0 {
				continue
			}
			if _, _, data, err := readProposal(e.GetData()); err == nil && !yield(data) {
				return
			}
		}
	}
}

// Members returns the voters and learners, sorted by raft ID. The caller must not modify the slice.
func (m *Machine) Members() []Member { return m.group.members }

// Refused returns the number of rejected messages of each kind.
func (m *Machine) Refused() [ErrorKinds]uint64 { return m.refused }

// syncRaftState copies raft's role, term and leader and handles any change in them.
func (m *Machine) syncRaftState() {
	if m.raft == nil {
		return
	}
	basic := m.raft.BasicStatus()
	before, beforeTerm, beforeLeader := m.role, m.term, m.leader
	m.term = basic.GetTerm()
	m.leader = basic.Lead
	switch basic.RaftState {
	case raft.StateLeader:
		m.role = Leader
	case raft.StateCandidate:
		m.role = Candidate
	case raft.StatePreCandidate:
		m.role = PreCandidate
	default:
		m.role = Follower
		if !m.group.votes(m.durable.id) {
			m.role = Learner
		}
	}
	if m.leave.leaving {
		m.role = Leaving
	}
	leads, led := m.role == Leader, before == Leader
	if sameLeadership := leads == led && (!leads || m.term == beforeTerm); sameLeadership {
		m.adjustTimers()
		if m.leader != beforeLeader && m.leader != 0 {
			m.onNewLeader()
		}
		return
	}
	m.resetLeadership()
	m.resetElectionTimer()
	if m.role == Leader {
		m.election.tickAt = m.now + m.config.HeartbeatInterval
	}
	m.onNewLeader()
}
