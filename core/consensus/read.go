package consensus

import (
	"encoding/binary"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/ember-cluster/ember/core/wire"
)

// read is a pending ReadIndex request of this node.
type read struct {
	number     uint64
	retryAt    time.Duration
	deadline   time.Duration
	redirected bool
	answered   bool   // the leader has sent index; waiting for it to be applied
	index      uint64 // valid if answered is set
}

// Read is the result of a ReadIndex request.
type Read struct {
	Number uint64
	// Known is set if everything committed before the ReadIndex call is at or below Index. A member
	// has applied Index; an observer must check for itself that its state is that recent. Known is
	// false if no leader replied in time.
	Known bool
	Index uint64
}

// confirmation is a read for which a leader is confirming its leadership with a quorum.
type confirmation struct {
	number uint64 // the number passed to raft; 0 until then
	node   wire.NodeID
	read   uint64 // the requesting node's number
}

// ReadIndex requests an index that covers everything committed before the call (the Raft
// dissertation, section 6.4). A later Take returns a Read with the same number.
//
// Deprecated: Ember does not use linearizable reads of the configuration. To order a read after all
// committed entries, propose a command that changes nothing.
func (m *Machine) ReadIndex(now time.Duration, number uint64) error {
	m.beginCall(now)
	switch {
	case len(m.reads) >= m.config.MaxPending:
		return ErrBusy
	case m.findRead(number) >= 0:
		return ErrUnderWay
	}
	m.reads = append(m.reads, read{number: number, deadline: m.now + m.config.ProposalTimeout})
	m.attemptRead(&m.reads[len(m.reads)-1])
	return nil
}

func (m *Machine) findRead(number uint64) int {
	return slices.IndexFunc(m.reads, func(r read) bool { return r.number == number })
}

func (m *Machine) attemptRead(r *read) {
	r.retryAt = m.now + m.retryInterval()
	if m.role == Leader {
		m.handleRead(m.self, r.number)
		return
	}
	if to, ok := m.forwardTarget(); ok {
		m.send(to, packet{kind: packetRead, number: r.number}, false)
	}
}

func (m *Machine) advanceReads() {
	for i := 0; i < len(m.reads); {
		r := &m.reads[i]
		if m.now >= r.deadline {
			m.done = append(m.done, Read{Number: r.number})
			m.reads = slices.Delete(m.reads, i, i+1)
			continue
		}
		if m.now >= r.retryAt {
			r.retryAt = m.now + m.retryInterval()
			if !r.answered {
				m.forgetHint()
				r.redirected = false
				m.attemptRead(r)
			}
		}
		i++
	}
}

// handleRead queues a read for confirmation on a leader. Other nodes reply with a hint.
func (m *Machine) handleRead(from wire.NodeID, number uint64) {
	if m.role != Leader {
		m.sendHint(from)
		return
	}
	asked := func(c confirmation) bool { return c.node == from && c.read == number }
	if len(m.confirmations) < m.config.MaxPending && !slices.ContainsFunc(m.confirmations, asked) {
		m.confirmations = append(m.confirmations, confirmation{node: from, read: number})
	}
}

// confirmReads passes the queued reads to raft, once this leader has applied an entry of its own
// term. It reports whether there were any.
func (m *Machine) confirmReads() bool {
	if m.role != Leader || m.leaderFrom == 0 || m.applied < m.leaderFrom {
		return false
	}
	given := false
	for i := range m.confirmations {
		if c := &m.confirmations[i]; c.number == 0 {
			m.lastRead++
			c.number = m.lastRead
			m.raft.ReadIndex(binary.LittleEndian.AppendUint64(nil, c.number))
			given = true
		}
	}
	return given
}

func (m *Machine) readConfirmed(state raft.ReadState) {
	number := binary.LittleEndian.Uint64(state.RequestCtx)
	i := slices.IndexFunc(m.confirmations, func(c confirmation) bool { return c.number == number })
	if i < 0 {
		return // from an earlier term
	}
	c := m.confirmations[i]
	m.confirmations = slices.Delete(m.confirmations, i, i+1)
	if c.node != m.self {
		m.send(c.node, packet{kind: packetReadAnswer, number: c.read, index: state.Index}, false)
		return
	}
	m.handleReadAnswer(&packet{number: c.read, index: state.Index})
}

func (m *Machine) handleReadAnswer(p *packet) {
	m.knownCommit = max(m.knownCommit, p.index)
	if i := m.findRead(p.number); i >= 0 && !m.reads[i].answered {
		m.reads[i].answered = true
		m.reads[i].index = p.index
		m.finishReads()
	}
}

// finishReads returns the reads whose index has been applied. An observer applies nothing, so it
// does not wait.
func (m *Machine) finishReads() {
	m.reads = slices.DeleteFunc(m.reads, func(r read) bool {
		finished := r.answered && (m.observing() || m.applied >= r.index)
		if finished {
			m.done = append(m.done, Read{Number: r.number, Known: true, Index: r.index})
		}
		return finished
	})
}
