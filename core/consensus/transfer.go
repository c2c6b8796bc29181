package consensus

import (
	"bytes"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// A snapshot can exceed the message size limit, so the leader sends it in chunks, one at a time.
// Each ack requests the next offset:
//
//	leader   chunk 0 ───►       chunk 1 ───►   (lost)   chunk 1 ───►      ReportSnapshot
//	receiver        ◄─── ack c1        ×                       ◄─── ack total
//
// Either side may lose its state. A restarted receiver requests offset 0. The leader resends a
// chunk after a timeout and gives up after snapshotTries, and raft then starts over with a newer
// snapshot.

// transfer is a snapshot being sent to a member.
type transfer struct {
	to       uint64
	term     uint64
	index    uint64
	body     []byte // see appendSnapshot
	offset   uint64 // of the chunk in flight
	resendAt time.Duration
	tries    int // how often that chunk has been sent
}

// incomingSnapshot is a snapshot being received.
type incomingSnapshot struct {
	from, term, index, total uint64
	body                     []byte
}

func (m *Machine) startTransfer(message *pb.Message) {
	m.endTransfer(message.GetTo())
	m.transfers = append(m.transfers, transfer{
		to: message.GetTo(), term: message.GetTerm(), index: message.GetSnapshot().GetMetadata().GetIndex(),
		body: appendSnapshot(nil, message.GetSnapshot()),
	})
	m.sendChunk(&m.transfers[len(m.transfers)-1])
}

func (m *Machine) endTransfer(to uint64) {
	m.transfers = slices.DeleteFunc(m.transfers, func(t transfer) bool { return t.to == to })
}

// endStaleTransfer ends a transfer whose receiver has already reached the snapshot's index. The log
// may have been compacted further by now, so it makes raft probe the receiver again.
func (m *Machine) endStaleTransfer(answer *pb.Message) {
	arrived := func(t transfer) bool {
		return t.to == answer.GetFrom() && !answer.GetReject() && answer.GetTerm() == t.term &&
			answer.GetIndex() >= t.index
	}
	if slices.ContainsFunc(m.transfers, arrived) {
		m.endTransfer(answer.GetFrom())
		m.raft.ReportSnapshot(answer.GetFrom(), raft.SnapshotFinish)
	}
}

func (m *Machine) sendChunk(t *transfer) {
	t.tries++
	t.resendAt = m.now + m.config.ElectionTimeout
	if to, ok := m.addressOf(t.to); ok {
		chunk := t.body[t.offset:min(uint64(len(t.body)), t.offset+uint64(m.config.ChunkBytes))]
		m.send(to, packet{
			kind: packetChunk, from: m.durable.id, to: t.to, term: t.term, index: t.index,
			total: uint64(len(t.body)), offset: t.offset, data: chunk,
		}, true)
	}
}

// advanceTransfers resends unacknowledged chunks and aborts transfers that have run out of tries.
func (m *Machine) advanceTransfers() {
	for i := 0; i < len(m.transfers); {
		t := &m.transfers[i]
		if m.now >= t.resendAt {
			if t.tries >= snapshotTries {
				to := t.to
				m.transfers = slices.Delete(m.transfers, i, i+1)
				m.raft.ReportSnapshot(to, raft.SnapshotFailure)
				continue
			}
			m.sendChunk(t)
		}
		i++
	}
}

func (m *Machine) handleChunkAck(p *packet) {
	i := slices.IndexFunc(m.transfers, func(t transfer) bool { return t.to == p.from && t.index == p.index })
	if i < 0 || p.offset > uint64(len(m.transfers[i].body)) || p.offset == m.transfers[i].offset {
		return // for another transfer, or a duplicate request for the chunk in flight
	}
	t := &m.transfers[i]
	if p.offset == uint64(len(t.body)) {
		m.endTransfer(p.from)
		m.raft.ReportSnapshot(p.from, raft.SnapshotFinish)
		return
	}
	t.offset = p.offset
	t.tries = 0
	m.sendChunk(t)
}

// validateChunk validates a chunk and, if it is the last one, the whole snapshot.
func (m *Machine) validateChunk(p *packet) (ErrorKind, bool) {
	end := p.offset + uint64(len(p.data))
	switch {
	case p.term == 0 || p.index == 0:
		return BadTerm, false
	case p.total > uint64(m.config.maxSnapshot()) || len(p.data) == 0 || end > p.total:
		return BadChunk, false
	case end < p.total || !m.isNextChunk(p):
		return 0, true
	}
	var before []byte
	if m.incoming != nil {
		before = m.incoming.body
	}
	snapshot, err := m.openSnapshot(append(slices.Clone(before[:p.offset]), p.data...), p)
	switch {
	case err != nil:
		return BadState, false
	case !inConf(snapshot.GetMetadata().GetConfState(), p.to):
		return BadConfiguration, false
	}
	return 0, true
}

// includes reports whether a chunk belongs to the snapshot, which may be nil.
func (a *incomingSnapshot) includes(p *packet) bool {
	if a == nil {
		return false
	}
	return a.from == p.from && a.term == p.term && a.index == p.index && a.total == p.total
}

// isNextChunk reports whether a chunk starts a snapshot or continues the incoming one.
func (m *Machine) isNextChunk(p *packet) bool {
	if p.offset == 0 {
		return true
	}
	a := m.incoming
	return p.to == m.durable.id && a.includes(p) && uint64(len(a.body)) == p.offset
}

// openSnapshot decodes a complete snapshot and validates both the group and the state machine's
// state.
func (m *Machine) openSnapshot(body []byte, p *packet) (*pb.Snapshot, error) {
	r := wire.NewReader(body)
	snapshot := readSnapshot(&r, m.config.maxSnapshot())
	if err := r.Finish(); err != nil {
		return nil, err
	}
	meta := snapshot.GetMetadata()
	if meta.GetIndex() != p.index || meta.GetTerm() == 0 || meta.GetTerm() > p.term {
		return nil, &Error{Kind: BadIndex}
	}
	_, state, err := readBody(snapshot, m.config.MaxState)
	if err != nil {
		return nil, err
	}
	return snapshot, m.state.CheckState(state)
}

// handleChunk appends a chunk to the incoming snapshot and requests the next one. It passes a
// complete snapshot to raft.
func (m *Machine) handleChunk(from wire.NodeID, p *packet) {
	if !m.isNextChunk(p) {
		m.sendChunkAck(from, p)
		return
	}
	if p.offset == 0 {
		m.incoming = &incomingSnapshot{from: p.from, term: p.term, index: p.index, total: p.total}
	}
	a := m.incoming
	a.body = append(a.body, p.data...)
	m.sendChunkAck(from, p)
	if uint64(len(a.body)) < a.total {
		return
	}
	m.incoming = nil
	snapshot, err := m.openSnapshot(bytes.Clone(a.body), p)
	m.must(err) // validateChunk has accepted it
	m.stepRaft(from, &pb.Message{
		Type: pb.MsgSnap.Enum(), From: new(p.from), To: new(p.to), Term: new(p.term), Snapshot: snapshot,
	})
}

// sendChunkAck requests the next offset of a snapshot from the leader.
func (m *Machine) sendChunkAck(from wire.NodeID, p *packet) {
	next := uint64(0)
	if a := m.incoming; a.includes(p) {
		next = uint64(len(a.body))
	}
	if m.hasDurableID() {
		m.send(from, packet{kind: packetChunkAck, from: p.to, to: p.from, index: p.index, offset: next}, true)
	}
}
