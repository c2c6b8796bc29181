package replication

import (
	"bytes"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// A message with a large entry or page goes in parts, because the whole would overflow the
// stream's queue and hold up the beacons. The primary sends a burst of parts and then a beacon. The
// stream keeps its order, so the replica's answer to that beacon shows that the burst has left the
// network, and the primary sends the next one:
//
//	primary   parts, beacon 1, parts, beacon 2        parts, beacon 3        ...
//	replica                               answer 1 ─┘            answer 2 ─┘
//
// This flow control needs no acknowledgement of its own, so it works with replicas of every
// release. If a part is lost, so is the message, and the primary sends it again like any other.
//
// On a slow link even a shorter message can hold up the beacons for a lease. Every long message
// then goes in parts, and a beacon follows each.

// PartSender is a Node that can send a message in parts. The receiver joins them and passes the
// message to ReceiveOwned. Any other Node is given every message whole.
type PartSender interface {
	// BeginParts starts a message of size bytes to a member, and abandons an unfinished one.
	BeginParts(to wire.NodeID, size int)
	// SendPart sends the next bytes of that message, which are borrowed for the call. It reports
	// false if earlier parts may have been lost, so that the message must start again.
	SendPart(to wire.NodeID, part []byte, last bool) bool
}

// largeBytes is the size above which the data of a message go in parts. A message with that much
// data still fits into one frame of the bus.
const largeBytes = 1<<20 - 1<<10

// partedMessage is a message that the primary is sending in parts.
type partedMessage struct {
	// pieces are the message's bytes, in order. They do not change while it is being sent.
	pieces [][]byte
	size   int
	// partBytes and burstBytes are the sizes of a part and of a burst.
	partBytes, burstBytes int
	// sent counts the bytes sent so far. The next one is at offset in pieces[piece].
	sent, piece, offset int
	// restarted is set once the message has lost its stream.
	restarted bool
}

// sendData sends a replica a message with entries or a page, whose data are frame.data followed by
// more. Only frame.data is borrowed. A large message continues in sendParts.
func (m *Machine) sendData(f *follower, frame *message, more [][]byte) {
	if f.parted != nil {
		m.panicf("a message to member %s would overtake one that is being sent in parts", short(f.id))
	}
	size := len(frame.data) + totalBytes(more)
	isLarge := size > m.log.largeBytes()
	isSlow := f.resend.slowLink && m.isLong(uint64(size))
	if !isLarge && !isSlow && len(more) == 0 && !m.Points.Take(marks.MessageInParts) {
		m.send(f.id, frame)
		return
	}
	if m.asserts() {
		m.assertSend(f.id, frame)
	}
	frame.epoch = m.shard.Epoch
	pieces := append([][]byte{frame.append(nil)}, more...)
	if _, ok := m.node.(PartSender); !ok {
		m.node.Send(f.id, bytes.Join(pieces, nil))
		return
	}
	p := &partedMessage{pieces: pieces, size: totalBytes(pieces)}
	p.partBytes = min(m.options.Frame, largeBytes)
	p.burstBytes = max(m.options.Window/4, 1)
	if !isLarge && !isSlow { // marks.MessageInParts splits it into three bursts
		p.partBytes = p.size/3 + 1
		p.burstBytes = p.size/3 + 1
	}
	f.parted = p
}

// sendParts sends the bursts for which there is room, and reports whether the message is complete.
// At most two bursts are unanswered at a time.
func (m *Machine) sendParts(f *follower) (complete bool) {
	sender, p := m.node.(PartSender), f.parted
	for p.sent < p.size && (f.bursts[0] == 0 || f.confirmed >= f.bursts[0]) {
		for end := min(p.sent+p.burstBytes, p.size); p.sent < end; {
			if p.sent == 0 {
				m.beginParts(f, sender)
			}
			if part := p.next(); !sender.SendPart(f.id, part, p.sent == p.size) {
				p.sent = 0
				p.piece = 0
				p.offset = 0
				p.restarted = true
				f.resend.slowLink = true
				break
			}
			// The first part may be only a header, whose arrival says nothing about full-sized packets.
			if f.resend.slowLink && p.sent >= p.partBytes && p.sent < end {
				m.send(f.id, &message{kind: messageBeacon, stamp: m.primary.stamp, committed: m.commitNotice()})
			}
		}
		m.primary.stamp++ // so that no earlier message has this stamp
		f.bursts = [2]time.Duration{f.bursts[1], m.primary.stamp}
		m.send(f.id, &message{kind: messageBeacon, stamp: m.primary.stamp, committed: m.commitNotice()})
	}
	if p.sent < p.size {
		return false
	}
	m.awaitAck(f)
	f.parted = nil
	return true
}

func (m *Machine) beginParts(f *follower, sender PartSender) {
	if f.parted.restarted {
		m.primary.stamp++ // so that no beacon before the first part has this stamp
		f.resend.repeatedAt = m.primary.stamp
	}
	sender.BeginParts(f.id, f.parted.size)
}

// receivesParts reports whether parts explain why a replica acknowledges no entry. After a repetition
// they do so only once some data have arrived. With a wrong MTU, each new stream carries a beacon and
// then stops, so the replica is never silent and the message starts again without end.
func (f *follower) receivesParts() bool { return f.awaitsParts() && f.confirmed >= f.resend.repeatedAt }

// awaitsParts reports whether parts are still to be sent or on their way.
func (f *follower) awaitsParts() bool {
	return f.parted != nil || (f.bursts[1] != 0 && f.confirmed < f.bursts[1])
}

// next returns the next part and counts it as sent.
func (p *partedMessage) next() []byte {
	for p.offset == len(p.pieces[p.piece]) {
		p.piece++
		p.offset = 0
	}
	part := p.pieces[p.piece][p.offset:]
	part = part[:min(len(part), p.partBytes)]
	p.sent += len(part)
	p.offset += len(part)
	return part
}

// ReceiveOwned is Receive for a payload that the machine may keep, so that it need not copy a large
// entry. Only Node.Keep may change the payload, and only the bytes before the entry's data.
func (m *Machine) ReceiveOwned(now time.Duration, from wire.NodeID, boot uint64, payload []byte) error {
	m.log.owns = true
	defer func() { m.log.owns = false }()
	return m.Receive(now, from, boot, payload)
}

// AppendOwned is Append for data in several pieces, which the machine may keep. The caller must not
// change them afterwards.
func (m *Machine) AppendOwned(now time.Duration, pieces [][]byte, mutations uint64) Position {
	if totalBytes(pieces) <= m.log.largeBytes() {
		return m.Append(now, bytes.Join(pieces, nil), mutations)
	}
	m.log.pieces = slices.Clone(pieces)
	defer func() { m.log.pieces = nil }()
	return m.Append(now, nil, mutations)
}

// Unapplied returns the total size of the large entries that are not applied yet.
func (m *Machine) Unapplied() (size uint64) {
	for _, large := range m.log.large {
		if large.number > m.applied.Number {
			size += large.size
		}
	}
	return size
}

func totalBytes(pieces [][]byte) (total int) {
	for _, piece := range pieces {
		total += len(piece)
	}
	return total
}
