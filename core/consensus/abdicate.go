package consensus

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// One heartbeat in each election timeout keeps a leader in office, but a stream hardly moves at such
// a rate of loss. A leader with a bad network card would thus hold up every change, including the
// failover that replaces its own node. So a leader abdicates if all other voters miss many of its
// heartbeats, or if they all answer those and yet acknowledge no entry. It transfers its leadership,
// and in case that gets lost too, it sends no more heartbeats.

// These times are in election timeouts.
const (
	// A leader judges the heartbeats of judgedTimeouts together. A voter may miss a quarter of them.
	judgedTimeouts = 2
	// stuckTimeouts is how long the other voters may take to store an entry.
	stuckTimeouts = 4
	// abdicationTimeouts is the least time between two abdications of a node, because on a bad
	// network each leader would abdicate.
	abdicationTimeouts = 60
)

// reach is a leader's record of the responses to its latest heartbeats.
type reach struct {
	term uint64
	// heartbeats are those since the last judgement.
	heartbeats heartbeatCount
	// missed is the number of heartbeats less that of responses, for each voter.
	missed map[wire.NodeID]int
	// stuck counts the heartbeats for which the leader has had an entry after applied.
	stuck   heartbeatCount
	applied uint64
	// abdicatedTerm is the last term that the node gave up. Until suspectUntil it gives up no other,
	// and lets the other voters campaign first.
	abdicatedTerm uint64
	suspectUntil  time.Duration
}

// A heartbeatCount counts a leader's heartbeats since a time.
type heartbeatCount struct {
	count int
	since time.Duration
}

// spans reports whether some heartbeats cover that many election timeouts. A starved leader sends fewer than
// are due, so the time counts too, but one long pause is not enough.
func (m *Machine) spans(h heartbeatCount, timeouts int) bool {
	perTimeout := int(m.config.ElectionTimeout / m.config.HeartbeatInterval)
	hasLasted := m.now > h.since+time.Duration(timeouts)*m.config.ElectionTimeout
	return h.count >= timeouts*perTimeout || (h.count >= perTimeout && hasLasted)
}

// watchReach runs before each heartbeat of a leader.
func (m *Machine) watchReach() {
	r := &m.reach
	r.heartbeats.count++
	r.stuck.count++
	if r.term != m.term || r.applied != m.applied || m.durable.log.last() <= m.applied {
		r.stuck = heartbeatCount{since: m.now}
		r.applied = m.applied
	}
	if r.term == m.term && !m.spans(r.heartbeats, judgedTimeouts) {
		return
	}
	others := m.otherVoters()
	isReached := func(node wire.NodeID) bool { return r.missed[node] <= r.heartbeats.count/4 }
	isMissed := func(node wire.NodeID) bool { return !isReached(node) }
	losesDatagrams := !slices.ContainsFunc(others, isReached)
	losesStreams := m.spans(r.stuck, stuckTimeouts) && !slices.ContainsFunc(others, isMissed)
	isReplaceable := len(others) > 1 && m.now >= r.suspectUntil
	switch {
	case r.term != m.term || !isReplaceable:
	case losesStreams && m.durableTo <= m.applied:
		m.urgeCampaign(others[0])
	case losesDatagrams || losesStreams:
		r.abdicatedTerm = m.term
		r.suspectUntil = m.now + abdicationTimeouts*m.config.ElectionTimeout
	}
	r.term = m.term
	r.heartbeats = heartbeatCount{since: m.now}
	clear(r.missed)
}

// urgeCampaign tells a voter to campaign although it may lack entries. A leader whose own disk is slow
// does that instead of abdicating, because all disks may be slow. The voter then ignores it, and the
// group keeps a leader.
func (m *Machine) urgeCampaign(voter wire.NodeID) {
	to := m.group.memberOf(voter)
	m.sends = m.appendRaftSend(m.sends, &pb.Message{Type: pb.MsgTimeoutNow.Enum(), From: &m.durable.id, To: &to, Term: &m.term})
}

// urgeAnotherVoter runs in place of an abdicating leader's heartbeat, because the target of its transfer may
// have failed. Raft tries the next one only after an election timeout, when the voters have forgotten the
// leader and no longer obey it. Until it steps down, the leader also denies them its vote.
func (m *Machine) urgeAnotherVoter() {
	var best wire.NodeID
	latest := m.now - m.config.ElectionTimeout
	for _, node := range m.otherVoters() {
		id := m.group.memberOf(node)
		if id != m.transferTarget && m.caughtUp(id) && m.answeredAt[id] > latest {
			best = node
			latest = m.answeredAt[id]
		}
	}
	if !best.IsZero() {
		m.urgeCampaign(best)
	}
}

func (m *Machine) abdicates() bool { return m.role == Leader && m.reach.abdicatedTerm == m.term }

// campaignDelay draws how long after the election timeout the node campaigns.
func (m *Machine) campaignDelay() time.Duration {
	jitter := m.source.Duration(0, m.config.ElectionTimeout-1)
	if m.now < m.reach.suspectUntil {
		return m.config.ElectionTimeout + jitter
	}
	return jitter
}
