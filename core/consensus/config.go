package consensus

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// Limits that are independent of the Config.
const (
	// MaxMembers is the maximum number of members, including learners.
	MaxMembers = 64
	// MaxResult is the maximum size in bytes of a StateMachine's result.
	MaxResult = 4 << 10
	// Window is the deduplication window, in log indexes. A proposal can be applied only this far
	// after its base and is remembered for as long afterwards, so no retry is applied twice,
	// however late it arrives.
	Window = 4096
	// MaxIndex is the limit on indexes, terms and raft IDs. It is far above what a group can reach
	// and far below overflow.
	MaxIndex = 1 << 62

	// maxPayload is the maximum size of a message.
	maxPayload = wire.MaxFrame - wire.Overhead
	// messageOverhead is the room reserved for everything in a message except entries or snapshot
	// data.
	messageOverhead = 16 << 10
	// maxEntriesInRecord limits what a log record can make its reader allocate. The record's size
	// limits it further.
	maxEntriesInRecord = 1 << 24
	// maxRaftGroupBytes is the maximum encoded size of a group, without the state machine's state.
	maxRaftGroupBytes = 1<<10 + MaxMembers*64 + Window*(16+10+2+MaxResult)
	// snapshotTries is how often a snapshot chunk is sent before the transfer is aborted and starts
	// over.
	snapshotTries = 8
)

// Config configures a Machine. All nodes of a group should use the same Config.
type Config struct {
	// Generation increases when an operator rebuilds a group that has permanently lost its quorum.
	// Messages from another generation are rejected.
	Generation uint64

	// HeartbeatInterval is the time between a leader's heartbeats.
	HeartbeatInterval time.Duration
	// ElectionTimeout is the base election timeout. A follower that hears nothing from the leader
	// for this long forgets it, and campaigns after a random delay of up to the same length. A
	// leader that hears from no quorum for this long steps down. It must be a multiple of
	// HeartbeatInterval, and at least twice as long.
	ElectionTimeout time.Duration
	// ProposalTimeout is how long a proposal is retried before its outcome is reported as
	// unknown.
	ProposalTimeout time.Duration

	// MaxProposal and MaxState are the maximum sizes in bytes of a proposal and of the state
	// machine's state.
	MaxProposal, MaxState int
	// MaxPending limits a node's pending proposals. On a leader it also limits those of other nodes.
	MaxPending int
	// MaxUncommitted limits the total bytes of a node's own pending proposals, and of the
	// uncommitted entries in a leader's log.
	MaxUncommitted int
	// MaxAppend limits the bytes of entries in one message, unless a single entry is larger.
	MaxAppend int
	// MaxInFlight limits the unacknowledged append messages to one member.
	MaxInFlight int
	// ChunkBytes is the size of the chunks in which a snapshot is sent.
	ChunkBytes int

	// CheckpointEntries is the number of entries applied between checkpoints. A checkpoint writes
	// the whole state and drops the log before it.
	CheckpointEntries int
	// KeepEntries is the number of applied entries kept in memory for members that lag slightly.
	KeepEntries int
	// CatchUpEntries is the most entries that a learner may lag by when it is promoted to voter.
	CatchUpEntries int

	// Trace, if not nil, receives raft's log lines about elections and similar events.
	Trace func(line string)
}

// DefaultConfig returns a Config for members that are a few milliseconds apart.
func DefaultConfig() Config {
	return Config{
		HeartbeatInterval: 100 * time.Millisecond,
		ElectionTimeout:   time.Second,
		ProposalTimeout:   10 * time.Second,
		MaxProposal:       256 << 10,
		MaxState:          16 << 20,
		MaxPending:        1024,
		MaxUncommitted:    4 << 20,
		MaxAppend:         256 << 10,
		MaxInFlight:       64,
		ChunkBytes:        256 << 10,
		CheckpointEntries: 2048,
		KeepEntries:       1024,
		CatchUpEntries:    64,
	}
}

// Validate returns an error naming the first parameter that is out of range.
func (c Config) Validate() error {
	for _, p := range []struct {
		name            string
		value, low, top int64
	}{
		{"HeartbeatInterval", int64(c.HeartbeatInterval), int64(time.Millisecond), int64(time.Hour)},
		{"ElectionTimeout", int64(c.ElectionTimeout), 2 * int64(c.HeartbeatInterval), int64(time.Hour)},
		{"ProposalTimeout", int64(c.ProposalTimeout), int64(c.ElectionTimeout), int64(time.Hour)},
		{"MaxProposal", int64(c.MaxProposal), 1, maxPayload - messageOverhead},
		{"MaxState", int64(c.MaxState), 1, 1 << 29},
		{"MaxPending", int64(c.MaxPending), 1, 1 << 20},
		{"MaxUncommitted", int64(c.MaxUncommitted), int64(c.MaxProposal), 1 << 30},
		{"MaxAppend", int64(c.MaxAppend), 1, maxPayload - messageOverhead},
		{"MaxInFlight", int64(c.MaxInFlight), 1, 1 << 16},
		{"ChunkBytes", int64(c.ChunkBytes), 1, maxPayload - messageOverhead},
		{"CheckpointEntries", int64(c.CheckpointEntries), 1, 1 << 20},
		{"KeepEntries", int64(c.KeepEntries), 0, 1 << 20},
		{"CatchUpEntries", int64(c.CatchUpEntries), 0, 1 << 20},
	} {
		if p.value < p.low || p.value > p.top {
			return fmt.Errorf("consensus: %s is %d, not between %d and %d", p.name, p.value, p.low, p.top)
		}
	}
	if c.ElectionTimeout%c.HeartbeatInterval != 0 {
		return fmt.Errorf("consensus: ElectionTimeout %v is not a multiple of HeartbeatInterval %v",
			c.ElectionTimeout, c.HeartbeatInterval)
	}
	return nil
}

// maxSnapshot returns the maximum size of a snapshot under this configuration.
func (c Config) maxSnapshot() int { return messageOverhead + maxRaftGroupBytes + c.MaxState }
