package consensus

import (
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// Resign transfers the leadership of a node that stops or is at fault, so that the group need not wait
// for an election timeout. It reports whether the node should stay and call it again. It should not
// if it is no leader, or if the live voters have no majority without it.
func (m *Machine) Resign(now time.Duration, live func(wire.NodeID) bool) bool {
	m.beginCall(now)
	remains := func(node wire.NodeID) bool { return node != m.self && live(node) }
	if (m.role != Leader && m.role != Candidate) || !m.Quorum(remains) {
		return false
	}
	if node, ok := m.group.node(m.raft.BasicStatus().LeadTransferee); m.role == Candidate || (ok && live(node)) {
		return true
	}
	best := uint64(0)
	for _, node := range m.otherVoters() {
		id := m.group.memberOf(node)
		if live(node) && m.caughtUp(id) && (best == 0 || m.answeredAt[id] > m.answeredAt[best]) {
			best = id
		}
	}
	if best != 0 {
		m.transferTarget = best
		m.raft.TransferLeader(best)
		m.election.tickAt = m.now // so that the caller takes the messages at once
	}
	return true
}

// SetDiskFailed sets whether the node's log has failed. The node then behaves at once as it does
// when its disk has stalled: it gives up the leadership and does not campaign.
func (m *Machine) SetDiskFailed(failed bool) {
	m.diskFailed = failed
	if failed && m.role == Leader {
		m.election.tickAt = m.now
	}
}
