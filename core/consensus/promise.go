package consensus

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Promise is what a vote or an acknowledgement claims about its sender's disk (the Raft paper,
// figure 2: "updated on stable storage before responding"). It must hold across every crash of the
// sender.
type Promise struct {
	// Member is the sender's raft ID.
	Member uint64
	// Term is the sender's term. It never takes part in an earlier one again.
	Term uint64
	// Vote is the raft ID that the sender voted for in Term, or 0 if the message is not a vote.
	Vote uint64
	// Index is the last entry that the sender has from Term's leader, or 0 if the message
	// acknowledges none.
	Index uint64
}

// PromiseOf returns the promise in a message. It returns false if the message makes none or is
// malformed.
func PromiseOf(payload []byte) (Promise, bool) {
	if len(payload) == 0 || packetKind(payload[0]) != packetRaft {
		return Promise{}, false
	}
	p, err := decodePacket(payload)
	if err != nil || p.raft.GetReject() {
		return Promise{}, false
	}
	promise := Promise{Member: p.from, Term: p.raft.GetTerm()}
	switch p.raft.GetType() {
	case pb.MsgVoteResp:
		promise.Vote = p.to
	case pb.MsgAppResp:
		promise.Index = p.raft.GetIndex()
	default:
		return Promise{}, false
	}
	return promise, true
}

// Memory replays a machine's records as they become durable, to track what the machine would
// recover after a crash. Checkers use it to compare a node's messages with its disk.
type Memory struct {
	config  Config
	durable *durable
	// begun is set after the first checkpoint or observer record.
	begun bool
}

// NewMemory returns the Memory of an empty log.
func NewMemory(config Config) *Memory { return &Memory{config: config, durable: newDurable(0)} }

// Add replays the next record. It returns an error if the record is invalid.
func (m *Memory) Add(record []byte) error {
	if len(record) > 0 && record[0] == recordAppend && !m.begun {
		return nil // left over from the released part of the log
	}
	m.begun = true
	return m.durable.replayRecord(m.config, record)
}

// Last returns the index of the last entry of the log.
func (m *Memory) Last() uint64 { return m.durable.log.last() }

// Keeps reports whether the records honour a promise that their machine made. Promises made under a
// former raft ID no longer bind it, and a later leader may have replaced an entry.
func (m *Memory) Keeps(p Promise) bool {
	if m.durable.id != p.Member {
		return m.durable.highestID >= p.Member
	}
	hard := m.durable.log.hard
	if hard.GetTerm() != p.Term {
		return hard.GetTerm() > p.Term
	}
	return (p.Vote == 0 || hard.GetVote() == p.Vote) && m.Last() >= p.Index
}

// String returns a one-line summary.
func (m *Memory) String() string {
	hard := m.durable.log.hard
	return fmt.Sprintf("id=%d highest-id=%d term=%d vote=%d last=%d",
		m.durable.id, m.durable.highestID, hard.GetTerm(), hard.GetVote(), m.Last())
}
