package replication

import (
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A primary whose two logs have failed may restart without entries and claim to have them all. If
// it had added a replica meanwhile, it could then overwrite the only copy of those entries.
func TestNoMemberJoinsWhileThePrimaryCannotAcknowledge(t *testing.T) {
	self := wire.NodeID{1}
	m := &Machine{
		start: Start{Self: self}, options: DefaultOptions(), shard: topology.Shard{InSync: []wire.NodeID{self}},
		primary: &primaryState{others: []*follower{{id: wire.NodeID{2}, awaited: true, confirmed: 1}}},
	}
	for _, canAck := range []bool{false, true} {
		m.Observe(Observation{AcksSuspended: !canAck})
		if _, joining := m.wanted(); (len(joining) == 1) != canAck {
			t.Errorf("can acknowledge: %t, joining: %v", canAck, joining)
		}
	}
}

// A member may leave the shard, discard its data and return between two configurations that the
// primary applies. Its earlier acknowledgements must not let it join.
func TestAMemberJoinsOnlyAfterAnsweringInTheCurrentRevision(t *testing.T) {
	self, f := wire.NodeID{1}, &follower{id: wire.NodeID{2}, awaited: true, confirmed: 7}
	m := &Machine{
		start: Start{Self: self}, options: DefaultOptions(), primary: &primaryState{stamp: 7, others: []*follower{f}},
		shard: topology.Shard{Revision: 3, Members: []wire.NodeID{self, f.id}, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
	}
	m.onRevised(1)
	for ; f.confirmed <= 8; f.confirmed++ {
		if _, joining := m.wanted(); (len(joining) == 1) != (f.confirmed == 8) {
			t.Errorf("answered stamp %d, joining: %v", f.confirmed, joining)
		}
	}
}

// A sole member below the minimum commits nothing, but tells a migration that its entries are
// durable. A failover to a member that has joined without them would lose the migrated keys.
func TestAMemberJoinsOnlyWithTheEntriesOfASoleMember(t *testing.T) {
	self, f := wire.NodeID{1}, &follower{id: wire.NodeID{2}, phase: followerStreaming, matched: true, steady: steadyBeats, confirmed: 1}
	m := &Machine{
		start: Start{Self: self}, options: DefaultOptions(),
		shard:   topology.Shard{Epoch: 1, Revision: 1, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
		primary: &primaryState{phase: primaryServing, others: []*follower{f}},
	}
	m.options.Minimum = 2
	m.Append(0, []byte("migrated"), 1)
	m.beat()
	m.Append(0, []byte("later"), 1)
	for m.beat(); f.durable <= 1; f.durable++ {
		if _, joining := m.wanted(); (len(joining) == 1) != (f.durable == 1) {
			t.Errorf("acknowledged entry %d, joining: %v", f.durable, joining)
		}
	}
}

// Clients may have seen entries beyond the commit point: those that a new primary has inherited,
// and those of a sole member.
func TestAMemberJoinsOnlyWithEveryEntryThatMayBeCommitted(t *testing.T) {
	for name, primary := range map[string]*primaryState{"inherited": {tail: 5}, "sole member's": {soleUntil: 5}} {
		m := &Machine{options: DefaultOptions(), committed: 3, primary: primary}
		for durable := uint64(4); durable <= 5; durable++ {
			f := &follower{id: wire.NodeID{2}, awaited: true, confirmed: 1, durable: durable, synced: durable}
			if got := m.canJoin(f); got != (durable == 5) {
				t.Errorf("with %d of 5 %s entries, it may join: %t", durable, name, got)
			}
		}
	}
}

// No message would release a read that waited for a joining member that has left the shard.
func TestAReadDoesNotWaitForAMemberThatHasLeft(t *testing.T) {
	m := &Machine{
		now: 7, shard: topology.Shard{InSync: []wire.NodeID{{1}}},
		primary: &primaryState{stamp: 7, adding: []topology.InSyncReplica{{Node: wire.NodeID{2}}}},
	}
	if !m.Confirms(m.Confirm()) {
		t.Error("the read is not confirmed")
	}
}

// The answer of a member that cannot join must not commit a write that the primary has not logged,
// because the primary would restart without it and claim to have lost nothing.
func TestAMemberThatCannotJoinCommitsNothing(t *testing.T) {
	self, f := wire.NodeID{1}, &follower{id: wire.NodeID{2}, phase: followerStreaming, matched: true, steady: steadyBeats, awaited: true}
	m := &Machine{
		start: Start{Self: self}, options: DefaultOptions(),
		shard:   topology.Shard{Epoch: 1, Revision: 1, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
		primary: &primaryState{phase: primaryServing, others: []*follower{f}},
	}
	m.Observe(Observation{AcksSuspended: true})
	m.Append(0, []byte("unlogged"), 1)
	f.match, f.durable = 1, 1
	if m.commit(); m.Committed() > 0 {
		t.Error("the write is committed")
	}
	if m.beat(); m.NeedsAcks() {
		t.Error("the primary still waits for the member")
	}
}

// proposalRecorder is a Node that records proposals, and never learns their outcome.
type proposalRecorder struct {
	Node
	changes []topology.Command
}

func (n *proposalRecorder) Propose(change topology.Command, _ func(topology.Result, error)) error {
	n.changes = append(n.changes, change)
	return nil
}

// Commits wait for a member for as long as a proposal to add it may commit. If that member stays
// away, only a later change of the revision ends the wait.
func TestAJoinWithAnUnknownOutcomeIsFenced(t *testing.T) {
	self, absent := wire.NodeID{1}, wire.NodeID{2}
	for _, adding := range [][]topology.InSyncReplica{nil, {{Node: absent, Boot: 1}}} {
		node := &proposalRecorder{}
		m := &Machine{
			node: node, start: Start{Self: self, Boot: 1}, options: DefaultOptions(),
			shard:   topology.Shard{Revision: 1, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
			primary: &primaryState{phase: primaryServing, quorumSeen: true, adding: adding, others: []*follower{{id: absent}}},
		}
		if m.reviewInSync(); len(node.changes) != len(adding) {
			t.Errorf("with %d joins in doubt, the primary proposes %v", len(adding), node.changes)
		}
	}
}

// A lagging replica that had reached the inherited commit point would serve a slot whose migrated keys
// lie beyond it.
func TestNewPrimaryAnnouncesNoCommitPointBeforeItsTail(t *testing.T) {
	for committed, want := range map[uint64]uint64{3: 0, 5: 5} {
		m := &Machine{committed: committed, written: NoDisk, primary: &primaryState{tail: 5}}
		if got := m.commitNotice(); got != want {
			t.Errorf("with %d of 5 inherited entries committed, it announces %d", committed, got)
		}
	}
}

// Each check of the quorum raises the revision, after which the spare must answer again.
func TestSpareReplacesASilentReplicaThatTheMinimumKeeps(t *testing.T) {
	m, replicas := primaryWithReplicas(t, 2)
	node := &proposalRecorder{}
	m.node = node
	m.options.Minimum = 2
	m.shard.InSync = m.shard.InSync[:2]
	dead, spare := replicas[0], replicas[1]
	miss(dead, health.WindowBeats)
	spare.awaited = true
	m.reviewInSync()
	want := []topology.InSyncReplica{m.self(), {Node: spare.id, Boot: spare.boot}}
	if got := node.changes[0].(topology.Reconfigure).InSync; !slices.Equal(got, want) {
		t.Errorf("the primary proposes %v, want %v", inSyncNames(got), inSyncNames(want))
	}
}
