package consensus

import (
	"fmt"
	"math"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
)

// NodeID identifies a node. It must not be zero.
type NodeID = wire.NodeID

// never is the deadline of a timer that is not running.
const never = time.Duration(math.MaxInt64)

// StateMachine is the replicated state. Its methods run inside the Machine's, usually Take, and
// must not call the Machine. They must be deterministic.
type StateMachine interface {
	// Apply applies a committed proposal, exactly once. The result, at most MaxResult bytes, is
	// returned to the proposer. Apply must not modify or retain data.
	Apply(index uint64, data []byte) (result []byte)
	// AppendState appends the encoded state, at most Config.MaxState bytes.
	AppendState(dst []byte) []byte
	// CheckState returns an error if Restore cannot accept data, which is untrusted.
	CheckState(data []byte) error
	// Restore replaces the state with one that AppendState wrote and CheckState accepted.
	Restore(data []byte)
}

// Machine is one node's part in the raft group: a voter, a learner, or an observer, which is
// outside the group but can still propose. It is not safe for concurrent use.
//
// All times are readings of the node's monotonic clock. A time earlier than a previous one is
// treated as equal to it. Most work is deferred to Take, so that concurrent proposals share one log
// record and one sync.
type Machine struct {
	config  Config
	self    wire.NodeID
	source  *random.Stream
	state   StateMachine
	now     time.Duration
	durable *durable
	group   *group
	// raft is nil for an observer.
	raft *raft.RawNode

	// appended and persisted are the positions of the last record written and the last one synced.
	// Invariant: persisted <= appended.
	appended, persisted uint64
	// parked holds the work that waits for records to become durable, oldest first.
	parked []parkedStep
	// diskFailed is set while no record can become durable.
	diskFailed bool
	// readmission is nil unless the node is restored from a backup.
	readmission *readmission
	// durableTo is the last log index known to be on this node's disk.
	durableTo uint64
	applied   uint64
	// confCommit is the last index that an earlier configuration may have committed.
	confCommit uint64
	// confPosition is the position of the record that makes the current members durable.
	confPosition uint64
	// idPosition is that of the record with the raft ID, if this boot has adopted one.
	idPosition uint64

	role   Role
	term   uint64
	leader uint64 // raft ID; 0 if unknown
	// leaderFrom is the first index of this leader's term. Configuration changes wait until
	// it is applied.
	leaderFrom     uint64
	election       election
	reach          reach
	wanted         []wire.NodeID // the voters requested by SetVoters
	transferTarget uint64        // raft ID of the last leadership transfer's target
	// answeredAt holds, by raft ID, when each member last responded to this leader or was added. A
	// member without an entry has not responded since leaderSince.
	answeredAt  map[uint64]time.Duration
	leaderSince time.Duration
	// changing is the index of this leader's last configuration change, or changeProposed until the
	// index is known.
	changing uint64

	// peers are the nodes that an observer asks for the leader.
	peers []wire.NodeID
	// hint is the leader as last reported by a voter.
	hint wire.NodeID
	// referrals has the proposers that this node has lately sent a hint.
	referrals []referral
	// knownCommit is an index known to be committed.
	knownCommit uint64
	peerCursor  int // index in peers of the node asked last

	proposals []proposal // this node's pending proposals
	inflight  inflightProposals

	leave     leave
	contacts  []Member // senders that are not members as far as this node knows
	transfers []transfer
	incoming  *incomingSnapshot
	// firstConflict is the lowest index at which a leader has contradicted durable.log since the
	// last Take, or 0. Raft may have truncated its log there, and only Take updates durable.log.
	firstConflict uint64

	// Output for the next Take.
	sends   []Send
	records []Record
	answers []Answer
	taken   bool

	refused                    [ErrorKinds]uint64
	highestTerm, highestCommit uint64 // as of the last Check
	// asserts is set if the StateMachine asks for assertions.
	asserts bool
}

// raftProgressType saves other files from importing raft for this type alone.
type raftProgressType = raft.ProgressType

// parkedStep is work that waits for a log record to become durable.
type parkedStep struct {
	position uint64
	since    time.Duration
	// responses are raft's. Those addressed to this node are stepped into raft; the others have
	// been encoded into sends.
	responses []*pb.Message
	sends     [][]Send // Invariant: parallel to responses; empty for a response to this node.
	// first is the first index written, or 0 if no entry was. last is the log's last index after
	// the write.
	first, last uint64
	snapshot    *pb.Snapshot
}

// Bootstrap returns the machine of a new group whose only voter is this node. The caller must make
// the first record durable before any other node learns of the group.
func Bootstrap(config Config, now time.Duration, self wire.NodeID, state StateMachine, source *random.Stream) *Machine {
	d, g := initialState(config, []wire.NodeID{self}, self, state)
	m := newMachine(config, now, self, state, source, d)
	m.group = g
	m.writeBase(m.durable.checkpointRecord())
	m.applied = 1
	m.startRaft()
	m.leadIfAlone()
	return m
}

// New returns the machine of a node whose log holds the given records, which are empty if it was
// never in a group. It brings the state machine to the latest state known to be committed. Records
// of a generation before config's are ignored. New returns an error for an invalid record or a
// later generation.
//
// It panics if config is invalid.
func New(config Config, now time.Duration, self wire.NodeID, state StateMachine, source *random.Stream, records [][]byte) (*Machine, error) {
	d, err := replay(config, records)
	if err != nil {
		return nil, err
	}
	m := newMachine(config, now, self, state, source, d)
	if d.id == 0 {
		return m, nil
	}
	if d.log.snapshotIndex() > 0 {
		if err := m.restore(d.log.snapshot); err != nil {
			return nil, fmt.Errorf("consensus: checkpoint of index %d: %w", d.log.snapshotIndex(), err)
		}
	}
	m.durableTo = d.log.last()
	if m.soleVoter() {
		d.commitAll()
	}
	m.startRaft()
	m.leadIfAlone()
	return m, nil
}

// Resume starts the timers of a newly created machine at now.
func (m *Machine) Resume(now time.Duration) {
	m.beginCall(now)
	m.resetElectionTimer()
	m.leadIfAlone()
}

// leadIfAlone makes a sole voter campaign immediately, because no other node can be the leader.
func (m *Machine) leadIfAlone() {
	if m.soleVoter() {
		m.election.campaignAt = m.now
	}
}

func newMachine(config Config, now time.Duration, self wire.NodeID, state StateMachine, source *random.Stream, d *durable) *Machine {
	if err := config.Validate(); err != nil {
		panic(err.Error())
	}
	return &Machine{
		config: config, self: self, source: source, state: state, now: now, durable: d, group: newGroup(),
		inflight: inflightProposals{byID: map[ProposalID]*inflightProposal{}}, election: election{campaignAt: never, forgetAt: never, tickAt: never},
		leave: leave{askAt: never}, reach: reach{missed: map[wire.NodeID]int{}}, asserts: assertsFor(state),
	}
}

// startRaft creates the raft node from the durable state.
func (m *Machine) startRaft() {
	node, err := raft.NewRawNode(&raft.Config{
		ID:                        m.durable.id,
		ElectionTick:              int(m.config.ElectionTimeout / m.config.HeartbeatInterval),
		HeartbeatTick:             1,
		Storage:                   m.durable.log,
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             uint64(m.config.MaxAppend),
		MaxCommittedSizePerReady:  math.MaxUint64,
		MaxUncommittedEntriesSize: uint64(m.config.MaxUncommitted),
		MaxInflightMsgs:           m.config.MaxInFlight,
		CheckQuorum:               true,
		PreVote:                   true,
		Logger:                    tracer{m},
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
	})
	if err != nil {
		panic("consensus: raft: " + err.Error())
	}
	m.raft = node
	m.syncRaftState()
	m.resetElectionTimer()
}

// restore resets the group and the state machine to a snapshot.
func (m *Machine) restore(snapshot *pb.Snapshot) error {
	g, state, err := readBody(snapshot, m.config.MaxState)
	if err != nil {
		return err
	}
	if err := m.state.CheckState(state); err != nil {
		return err
	}
	m.group = g
	m.applied = snapshot.GetMetadata().GetIndex()
	m.confCommit = m.applied
	m.state.Restore(state)
	return nil
}

// Take processes the calls made since the last Take and returns their output. The caller owns the
// returned slices and their bytes.
func (m *Machine) Take() Output {
	m.beginCall(m.now)
	m.processReady()
	m.firstConflict = 0
	if m.asserts {
		m.assertTaken()
	}
	m.taken = true
	return Output{Records: m.records, Sends: m.sends, Answers: m.answers}
}

// Output is the work that a machine hands to its caller.
type Output struct {
	// Records must be appended to the node's log in order and synced. The caller then calls
	// Persisted.
	Records []Record
	// Sends may be sent immediately. Messages that depend on a sync are returned only after
	// Persisted.
	Sends   []Send
	Answers []Answer
}

// Send is a message for the caller to deliver to a node.
type Send struct {
	To      wire.NodeID
	Payload []byte // at most wire.MaxFrame-wire.Overhead bytes
	// Reliable requests a stream. Small messages whose loss is harmless use datagrams.
	Reliable bool
	// Outcome is set if the message reports the result of the receiver's proposal. The caller may
	// want to apply the new state before sending it.
	Outcome bool
}

// beginCall advances the clock and discards any output that Take has already returned.
func (m *Machine) beginCall(now time.Duration) {
	m.now = max(m.now, now)
	if m.taken {
		m.taken = false
		m.sends = nil
		m.records = nil
		m.answers = nil
	}
}

// Persisted reports that all records up to position are durable. It panics if there is no such
// record.
func (m *Machine) Persisted(now time.Duration, position uint64) {
	m.beginCall(now)
	if position > m.appended {
		panic(fmt.Sprintf("consensus: Persisted(%d), but only %d records were written", position, m.appended))
	}
	m.persisted = max(m.persisted, position)
}

// Advance runs the timers that are due. Call it when NextDeadline is reached; an early call does
// nothing.
func (m *Machine) Advance(now time.Duration) {
	m.beginCall(now)
	m.advanceElection()
	m.advanceLeave()
	m.advanceTransfers()
	m.advanceProposals()
}

// NextDeadline returns when Advance should next be called. The largest Duration means never.
func (m *Machine) NextDeadline() time.Duration {
	next := min(m.election.tickAt, m.election.forgetAt, m.election.campaignAt, m.leave.askAt)
	for i := range m.transfers {
		next = min(next, m.transfers[i].resendAt)
	}
	for i := range m.proposals {
		next = min(next, m.proposals[i].retryAt, m.proposals[i].deadline)
	}
	return next
}

// write adds a record to the output.
func (m *Machine) write(record []byte, restart bool) {
	m.appended++
	m.records = append(m.records, Record{Position: m.appended, Bytes: record, Restart: restart})
}

// writeBase writes a record that supersedes all earlier ones.
func (m *Machine) writeBase(record []byte) { m.write(record, true) }

// retire turns a removed member into an observer. Its raft ID is never used again.
func (m *Machine) retire() {
	highestID := m.durable.highestID
	m.durable = newDurable(m.config.Generation)
	m.durable.highestID = highestID
	m.leaveRaft()
	m.writeBase(m.durable.observerRecord())
}

// adopt starts over with an empty log under a new raft ID that the leader has assigned.
func (m *Machine) adopt(id uint64) {
	m.assert(id > m.durable.highestID, "raft ID %d is above %d, so this node has promised nothing under it", id, m.durable.highestID)
	m.leaveRaft()
	m.durable = newDurable(m.config.Generation)
	m.durable.id = id
	m.durable.highestID = id
	m.durable.log.hard = &pb.HardState{Term: new(uint64(0)), Vote: new(uint64(0)), Commit: new(uint64(0))}
	m.writeBase(m.durable.checkpointRecord())
	m.idPosition = m.appended
	m.startRaft()
}

// hasDurableID reports whether the node may answer under its raft ID. A leader that has had such an
// answer addresses the node only by that ID, and so could not reach one that has forgotten it in a
// crash. An answer that is not parked is dropped until then, and the leader asks again.
func (m *Machine) hasDurableID() bool { return m.persisted >= m.idPosition }

// leaveRaft discards all volatile state of the current membership.
func (m *Machine) leaveRaft() {
	m.raft = nil
	m.parked = nil
	m.incoming = nil
	m.knownCommit = max(m.knownCommit, m.applied)
	if hint, ok := m.group.node(m.leader); ok && hint != m.self {
		m.hint = hint
	}
	m.peers = m.peersAfterLeaving()
	m.group = newGroup()
	m.applied = 0
	m.confCommit = 0
	m.durableTo = 0
	m.contacts = nil
	m.leave = leave{askAt: never}
	m.confPosition = 0
	m.role = Observer
	m.term = 0
	m.leader = 0
	m.highestTerm = 0
	m.highestCommit = 0
	m.election = election{campaignAt: never, forgetAt: never, tickAt: never}
	m.resetLeadership()
}

// resetLeadership discards the state that belongs to one term as the leader.
func (m *Machine) resetLeadership() {
	m.leaderFrom = 0
	m.changing = 0
	m.transfers = nil
	m.dropInflight()
	m.answeredAt = nil
	m.leaderSince = m.now
}
