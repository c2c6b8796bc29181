package consensus

import (
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ember-cluster/ember/core/wire"
)

// MaxVoters is the most voters that SetVoters accepts.
const MaxVoters = 7

// changeProposed is the value of Machine.changing until the change's index is known.
const changeProposed = ^uint64(0)

// SetVoters sets the desired voters: at most MaxVoters distinct nodes. A leader works towards them
// one configuration change at a time. New voters are learners until they have caught up; then
// voters are added and removed together in a joint configuration. Other nodes keep the list in case
// they become the leader. An empty list leaves the voters as they are.
func (m *Machine) SetVoters(nodes []wire.NodeID) {
	if len(nodes) > MaxVoters {
		panic(fmt.Sprintf("consensus: %d voters exceed the limit of %d", len(nodes), MaxVoters))
	}
	for i, node := range nodes {
		if node.IsZero() || slices.Contains(nodes[:i], node) {
			panic(fmt.Sprintf("consensus: %v is a zero or duplicate voter", node))
		}
	}
	m.wanted = slices.Clone(nodes)
}

// changeMembers proposes the next configuration change, if one is due, and reports whether it did.
func (m *Machine) changeMembers() bool {
	// Until a new leader has applied its own entry, an earlier leader's change may be pending.
	established := m.role == Leader && m.leaderFrom > 0 && m.applied >= m.leaderFrom
	if !established || m.group.joint() || len(m.wanted) == 0 {
		return false
	}
	if m.changing > m.applied || m.raft.BasicStatus().LeadTransferee != 0 {
		return false
	}
	changes, added := m.learnerChanges()
	if len(changes) == 0 {
		changes = m.voterChanges()
	}
	if len(changes) == 0 || m.transferIfUnwanted() {
		return false
	}
	if m.asserts {
		m.assertChange(changes)
	}
	change := &pb.ConfChangeV2{Changes: changes}
	if len(added) > 0 {
		change.Context = appendMembers(nil, added)
	}
	if err := m.raft.ProposeConfChange(change); err != nil {
		return false // too much is uncommitted; a later Take tries again
	}
	m.changing = changeProposed
	return true
}

// transferIfUnwanted starts a leadership transfer to a remaining voter if this node is about to be
// removed, and reports whether it did. This keeps a change of voters from leaving the group without
// a leader for an election timeout.
func (m *Machine) transferIfUnwanted() bool {
	if slices.Contains(m.wanted, m.self) {
		return false
	}
	return m.transferLeadership(m.wanted)
}

// transferLeadership starts a transfer to one of the given nodes that is a caught-up voter, and
// reports whether it did. If the target does not respond, the next node is tried after an election
// timeout. It must not be sooner, because each attempt restarts raft's CheckQuorum timer.
func (m *Machine) transferLeadership(to []wire.NodeID) bool {
	if m.raft.BasicStatus().LeadTransferee != 0 {
		return false
	}
	first, next := uint64(0), uint64(0)
	passed := false // past the previous target
	for _, node := range to {
		id := m.group.memberOf(node)
		if id != m.durable.id && m.group.votes(id) && m.caughtUp(id) {
			if first == 0 {
				first = id
			}
			if passed && next == 0 {
				next = id
			}
		}
		passed = passed || (id == m.transferTarget && id != 0)
	}
	if next == 0 {
		next = first
	}
	if next == 0 {
		return false
	}
	m.transferTarget = next
	m.raft.TransferLeader(next)
	return true
}

// learnerChanges adds the wanted non-members as learners and removes unwanted learners.
func (m *Machine) learnerChanges() (changes []*pb.ConfChangeSingle, added []Member) {
	for _, member := range m.group.members {
		if !m.group.votes(member.ID) && !slices.Contains(m.wanted, member.Node) {
			changes = append(changes, singleChange(pb.ConfChangeRemoveNode, member.ID))
		}
	}
	next := m.group.nextID
	for _, node := range m.wanted {
		if m.group.memberOf(node) == 0 && len(m.group.members)+len(added) < MaxMembers {
			added = append(added, Member{ID: next, Node: node})
			changes = append(changes, singleChange(pb.ConfChangeAddLearnerNode, next))
			next++
		}
	}
	return changes, added
}

// voterChanges promotes the wanted learners and removes the unwanted voters, once all learners have
// caught up.
func (m *Machine) voterChanges() (changes []*pb.ConfChangeSingle) {
	for _, node := range m.wanted {
		id := m.group.memberOf(node)
		if m.group.votes(id) {
			continue
		}
		if !m.caughtUp(id) {
			return nil
		}
		changes = append(changes, singleChange(pb.ConfChangeAddNode, id))
	}
	for _, member := range m.group.members {
		if m.group.votes(member.ID) && !slices.Contains(m.wanted, member.Node) {
			changes = append(changes, singleChange(pb.ConfChangeRemoveNode, member.ID))
		}
	}
	return changes
}

func singleChange(kind pb.ConfChangeType, id uint64) *pb.ConfChangeSingle {
	return &pb.ConfChangeSingle{Type: kind.Enum(), NodeId: new(id)}
}

// caughtUp reports whether a member is within CatchUpEntries of this leader's log.
func (m *Machine) caughtUp(id uint64) bool {
	ready := false
	m.raft.WithProgress(func(of uint64, _ raftProgressType, progress tracker.Progress) {
		if of == id {
			ready = progress.State == tracker.StateReplicate &&
				progress.Match+uint64(m.config.CatchUpEntries) >= m.durable.log.last()
		}
	})
	return ready
}

// SetPeers sets the nodes that an observer asks for the leader: the voters, as far as the caller
// knows them.
func (m *Machine) SetPeers(nodes []wire.NodeID) {
	m.peers = slices.DeleteFunc(slices.Clone(nodes), func(node wire.NodeID) bool { return node == m.self })
}

// otherVoters returns the voters other than this node, sorted by raft ID.
func (m *Machine) otherVoters() []wire.NodeID {
	var nodes []wire.NodeID
	for _, member := range m.group.members {
		if member.Node != m.self && m.group.votes(member.ID) {
			nodes = append(nodes, member.Node)
		}
	}
	return nodes
}
