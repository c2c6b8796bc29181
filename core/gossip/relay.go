package gossip

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
)

// relay is a ping sent on behalf of another member (SWIM's ping-req). The helper forwards the ack
// to the requester whenever it arrives. If none has arrived after 80% of the probe timeout, it
// sends a nack (Lifeguard, section IV.A), early enough to beat the requester's own timeout.
type relay struct {
	requester slot // Invariant: none if and only if the relay has ended.
	target    slot
	sequence  uint32        // the requester's sequence number
	nack      time.Duration // when the nack is due; never once it has been sent
	expiry    time.Duration
}

// relays is the queue of running relays, oldest first. The relay at index i pings with sequence
// number first+2i. The number locates the relay when the ack arrives, and it is odd, so it never
// matches one of this machine's own probes.
type relays struct {
	queue []relay // Invariant: at most MaxRelays entries, sorted by expiry.
	first uint32  // Invariant: odd.
	// noNack is the number of relays at the front of the queue that no longer need a nack.
	noNack int
}

// maxRelaysPerMember keeps one requester from filling the queue. A correct member runs one probe at
// a time, so it has several relays only until the older ones expire.
const maxRelaysPerMember = 4

// handlePingReq pings the target for the sender, if there is room.
func (m *Machine) handlePingReq(sender slot, msg *message) {
	target, known := m.members.lookup(msg.target)
	if !known {
		return // the sender's configuration is newer or older than this node's
	}
	m.expireRelays()
	requester := &m.members.slots[sender]
	if len(m.relays.queue) >= m.config.MaxRelays || requester.relays >= maxRelaysPerMember {
		m.marks.Hit(marks.RelayRefused)
		return
	}
	r := relay{
		requester: sender, target: target, sequence: msg.sequence, nack: never, expiry: m.now + m.config.ProbeInterval,
	}
	if m.config.LHAProbe {
		r.nack = m.now + m.config.ProbeTimeout*4/5
	}
	requester.relays++
	m.relays.queue = append(m.relays.queue, r)
	m.send(target, message{kind: ping, sequence: m.relays.first + 2*uint32(len(m.relays.queue)-1)})
}

// relayAck forwards an ack to the member that requested the ping.
func (m *Machine) relayAck(sender slot, sequence uint32) {
	i := uint64((sequence - m.relays.first) / 2) // wraps to a large number if the relay has expired
	if i >= uint64(len(m.relays.queue)) {
		return
	}
	r := &m.relays.queue[i]
	if r.requester == none || r.target != sender {
		return
	}
	m.send(r.requester, message{kind: ack, sequence: r.sequence})
	m.endRelay(r)
}

func (m *Machine) endRelay(r *relay) {
	m.members.slots[r.requester].relays--
	r.requester = none
	r.nack = never
}

// nackDeadline returns when the next nack is due. Relays end in any order, so it first skips those
// that need no nack, each only once.
func (m *Machine) nackDeadline() time.Duration {
	q := &m.relays
	for q.noNack < len(q.queue) && q.queue[q.noNack].nack == never {
		q.noNack++
	}
	if q.noNack == len(q.queue) {
		return never
	}
	return q.queue[q.noNack].nack
}

// sendNacks sends the nacks that are due. All relays have the same timeout, so the oldest is due
// first.
func (m *Machine) sendNacks() {
	for m.nackDeadline() <= m.now {
		r := &m.relays.queue[m.relays.noNack]
		r.nack = never
		m.marks.Hit(marks.NackSent)
		m.send(r.requester, message{kind: nack, sequence: r.sequence})
	}
}

// expireRelays drops ended and expired relays from the front of the queue.
func (m *Machine) expireRelays() {
	q := &m.relays
	expired := 0
	for expired < len(q.queue) && (q.queue[expired].requester == none || q.queue[expired].expiry <= m.now) {
		if q.queue[expired].requester != none {
			m.marks.Hit(marks.RelayExpired)
			m.endRelay(&q.queue[expired])
		}
		expired++
	}
	q.queue = slices.Delete(q.queue, 0, expired)
	q.first += 2 * uint32(expired)
	q.noNack = max(q.noNack-expired, 0)
}
