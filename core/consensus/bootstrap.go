package consensus

import (
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// FoundingRecord returns the first log record of node self in a new group with the given voters and
// state, or nil if self is not a voter. Each voter's log starts with its own record.
func FoundingRecord(config Config, voters []wire.NodeID, self wire.NodeID, state StateMachine) []byte {
	if !slices.Contains(voters, self) {
		return nil
	}
	d, _ := initialState(config, voters, self, state)
	return d.checkpointRecord()
}

// initialState returns one voter's view of a new group. The voters get raft IDs 1, 2, … in order,
// and state is the snapshot at index 1.
func initialState(config Config, voters []wire.NodeID, self wire.NodeID, state StateMachine) (*durable, *group) {
	if len(voters) > MaxVoters {
		panic(fmt.Sprintf("consensus: %d voters exceed the limit of %d", len(voters), MaxVoters))
	}
	conf := &pb.ConfState{AutoLeave: new(false)}
	members := make([]Member, len(voters))
	for i, node := range voters {
		members[i] = Member{ID: uint64(i + 1), Node: node}
		conf.Voters = append(conf.Voters, members[i].ID)
	}
	g := newGroup()
	g.nextID = 1
	g.change(conf, members)
	d := newDurable(config.Generation)
	d.id = g.memberOf(self)
	d.highestID = d.id
	d.log.hard = &pb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(1))}
	d.log.install(&pb.Snapshot{
		Metadata: &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: conf},
		Data:     appendBody(nil, g, state),
	})
	return d, g
}

// ObserverRecord returns the first log record of a former member whose highest raft ID was
// highestID, for passing to New.
func ObserverRecord(generation, highestID uint64) []byte {
	d := newDurable(generation)
	d.highestID = highestID
	return d.observerRecord()
}

// HighestID returns the highest raft ID that this node has ever had in the group, or 0.
func (m *Machine) HighestID() uint64 { return m.durable.highestID }

// soleVoter reports whether this node is the only voter.
func (m *Machine) soleVoter() bool {
	voters := m.group.conf.GetVoters()
	return m.durable.id != 0 && len(voters) == 1 && voters[0] == m.durable.id && !m.group.joint()
}

// Compact rewrites everything that the machine needs as one record, so that earlier records can be
// released. A member also does this periodically by itself. An observer does not, and without
// Compact its one small record would pin the log forever.
func (m *Machine) Compact() {
	m.beginCall(m.now)
	switch {
	case m.raft == nil:
		m.writeBase(m.durable.observerRecord())
	case m.applied > m.durable.log.snapshotIndex():
		m.checkpoint()
	default:
		m.writeBase(m.durable.checkpointRecord())
	}
}

// Progress is a comparable summary of a machine, for detecting changes.
type Progress struct {
	Role                                        Role
	ID, Term, Leader, Applied, Last, DurableLog uint64
}

// Progress returns the machine's current Progress. It is cheap.
func (m *Machine) Progress() Progress {
	return Progress{m.role, m.durable.id, m.term, m.leader, m.applied, m.durable.log.last(), m.durableTo}
}
