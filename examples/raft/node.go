package main

import (
	"errors"
	"fmt"
	"io"
	"log" //nolint:depguard // raft.DefaultLogger takes its Logger
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
	"github.com/ember-cluster/ember/sim/message"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/transport"
)

const (
	heartbeat       = 100 * time.Millisecond
	electionTimeout = 10 * heartbeat
)

// A node replicates a counter with etcd's raft. Each input increments the counter, and completes
// with the new value when this node has applied it.
type node struct {
	*history.Client[string, int]
	host  *sim.Host
	peers []transport.Address // by raft ID, from 1
	hasty bool                // sends before it syncs, which is the bug

	port   *message.Port
	log    *storage.Log
	memory *raft.MemoryStorage
	raft   *raft.RawNode

	tickAt, forgetAt, campaignAt time.Duration

	count int
	// waiting has the unanswered operations, by their entry's data. It stands for the node's
	// clients, so it outlasts a crash.
	waiting map[string]*history.Operation[string, int]
}

// start recovers the node from its log. Each record is a raftpb.Message with entries, and with the
// hard state in Term, Vote and Commit.
func (n *node) start(id uint64) (err error) {
	n.port, n.memory = message.Listen(n.host, n.peers[id-1].Port()), raft.NewMemoryStorage()
	first := &raftpb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &raftpb.ConfState{}}
	for i := range n.peers {
		first.ConfState.Voters = append(first.ConfState.Voters, uint64(i+1))
	}
	if err := n.memory.ApplySnapshot(&raftpb.Snapshot{Metadata: first}); err != nil {
		return err
	}
	n.log, err = storage.OpenLog(n.host.Disk(), storage.LogOptions{Name: "raft", Recover: func(_ uint64, data []byte) error {
		record := &raftpb.Message{}
		return errors.Join(proto.Unmarshal(data, record), n.remember(record))
	}})
	if err != nil {
		return err
	}
	n.resetElectionTimer()
	n.raft, err = raft.NewRawNode(&raft.Config{
		ID: id, Storage: n.memory, HeartbeatTick: 1, ElectionTick: int(electionTimeout / heartbeat), PreVote: true, CheckQuorum: true,
		MaxSizePerMsg: 64 << 10, MaxInflightMsgs: 16, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	return err
}

func (n *node) remember(record *raftpb.Message) error {
	if record.Term != nil {
		// never fails
		_ = n.memory.SetHardState(&raftpb.HardState{Term: record.Term, Vote: record.Vote, Commit: record.Commit})
	}
	return n.memory.Append(record.Entries)
}

// NextDeadline implements sim.Process.
func (n *node) NextDeadline() time.Duration { return n.tickAt }

// Handle implements sim.Process.
func (n *node) Handle(e sim.Event) {
	n.port.Handle(e, n.receive)
	switch e.Kind {
	case sim.EventDeadline:
		n.tickAt = n.host.Now() + heartbeat
		n.tick()
	case sim.EventInput:
		operation, tag := n.Call("increment"), fmt.Sprint(n.host.Name(), "/", n.Operations())
		if n.raft.Propose([]byte(tag)) == nil {
			n.waiting[tag] = operation
		} else {
			operation.Refuse()
		}
	}
	for n.raft.HasReady() {
		if err := n.process(n.raft.Ready()); err != nil {
			n.host.Crash(err.Error())
			return
		}
	}
}

// tick never calls Tick on a follower, because raft draws that election timeout from crypto/rand.
func (n *node) tick() {
	switch now := n.host.Now(); {
	case n.raft.BasicStatus().RaftState == raft.StateLeader:
		n.raft.Tick() // heartbeats and CheckQuorum
		n.resetElectionTimer()
	case now >= n.campaignAt:
		n.resetElectionTimer()
		_ = n.raft.Campaign()
	case now >= n.forgetAt:
		_ = n.raft.ForgetLeader() // with CheckQuorum, a node votes only once it has no leader
	}
}

func (n *node) resetElectionTimer() {
	n.forgetAt = n.host.Now() + electionTimeout
	n.campaignAt = n.forgetAt + n.host.Random("election").Duration(0, electionTimeout)
}

func (n *node) receive(_ transport.Address, data []byte) {
	m := &raftpb.Message{}
	if proto.Unmarshal(data, m) != nil || n.raft.Step(m) != nil {
		return
	}
	switch status := n.raft.BasicStatus(); m.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat:
		if status.Lead == m.GetFrom() {
			n.resetElectionTimer()
		}
	case raftpb.MsgVote:
		if status.GetVote() == m.GetFrom() {
			n.resetElectionTimer()
		}
	}
}

// process syncs raft's state, then sends its messages, and applies the committed entries.
func (n *node) process(ready raft.Ready) error {
	if n.hasty {
		n.send(ready.Messages)
	}
	if err := n.save(ready); err != nil {
		return err
	}
	if !n.hasty {
		n.send(ready.Messages)
	}
	for _, entry := range ready.CommittedEntries {
		if len(entry.Data) == 0 {
			continue // a new leader's first entry
		}
		n.count++
		if operation := n.waiting[string(entry.Data)]; operation != nil {
			operation.Return(n.count)
			delete(n.waiting, string(entry.Data))
		}
	}
	n.raft.Advance(ready)
	return nil
}

func (n *node) save(ready raft.Ready) error {
	record := &raftpb.Message{Entries: ready.Entries}
	if state := ready.HardState; !raft.IsEmptyHardState(state) {
		record.Term, record.Vote, record.Commit = state.Term, state.Vote, state.Commit
	} else if len(ready.Entries) == 0 {
		return nil
	}
	data, err := proto.Marshal(record)
	if err == nil {
		_, err = n.log.Append(data)
	}
	if err == nil {
		_, err = n.log.Sync()
	}
	return errors.Join(err, n.remember(record))
}

func (n *node) send(messages []*raftpb.Message) {
	for _, m := range messages {
		data, _ := proto.Marshal(m) // raft's own messages are valid
		n.port.Send(n.peers[m.GetTo()-1], data)
	}
}
