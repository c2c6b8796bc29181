package shard

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/wire"
)

// The members of a shard exchange the messages of package replication. A message that is longer
// than a frame of the bus goes in parts. If a part is lost, so is the message, and its sender
// repeats it.
//
//	whole   0 (1), message
//	size    1 (1), 3 (1), number of the message, its size in bytes
//	part    1 (1), 2 (1) if it is the last one, else 1, number of the message, index from 0, bytes
//	request 2 (1): the sender asks the primary to hand over to it
//	3 to 7  the messages of package shardhost
//
// Numbers are uvarints unless a width is given. The size precedes the parts, so that the receiver
// allocates once.
const (
	wholeMessage byte = iota
	messagePart
	handoverRequest
)

const (
	partFollows byte = iota + 1
	lastPart
	messageSize
)

// Links owns the framing of the messages between the members of a shard.
type Links struct {
	members []memberLink
	// parted counts the messages that the node has sent in parts.
	parted uint64
	// frame is reused for the payload of each frame.
	frame []byte
	// partial is the message that the primary is sending in parts.
	partial partialMessage
	// joined is the buffer of such a message while the replication machine handles it.
	joined []byte

	*member
	counters *env.Counters
}

// memberLink is the state of the message that the node sends to one member in parts.
type memberLink struct {
	member wire.NodeID
	// number is that of the message being sent in parts, and next the index of its next part.
	number, next uint64
	// stream carries the parts.
	stream step.StreamID
}

// partialMessage is the beginning of a message that arrives in parts.
type partialMessage struct {
	from         wire.NodeID
	boot         uint64
	number, next uint64
	// buffer holds datalog.EntryRoom spare bytes and then the parts. It is nil between messages.
	buffer []byte
	// heardAt is when the last part arrived.
	heardAt time.Duration
}

// linkTo returns the link to a member, valid until the next call.
func (l *Links) linkTo(member wire.NodeID) *memberLink {
	for i := range l.members {
		if l.members[i].member == member {
			return &l.members[i]
		}
	}
	l.members = append(l.members, memberLink{member: member})
	return &l.members[len(l.members)-1]
}

// Send implements replication.Node.
func (l *Links) Send(to wire.NodeID, message []byte) {
	l.frame = append(append(l.frame[:0], wholeMessage), message...)
	l.counters.Replication.OutputBytes += uint64(len(l.frame))
	l.Duties.Send(to, l.frame, l.Status.Primary)
}

// BeginParts implements replication.PartSender.
func (l *Links) BeginParts(to wire.NodeID, size int) {
	l.parted++
	l.sendPart(to, messageSize, l.parted, uint64(size), nil)
	link := l.linkTo(to)
	link.stream = l.cluster.StreamTo(to)
	link.number = l.parted
	link.next = 0
}

// SendPart implements replication.PartSender. Parts keep their order only within one stream.
func (l *Links) SendPart(to wire.NodeID, part []byte, last bool) bool {
	link := l.linkTo(to)
	if link.stream != l.cluster.StreamTo(to) {
		return false
	}
	kind := partFollows
	if last {
		kind = lastPart
	}
	l.sendPart(to, kind, link.number, link.next, part)
	link.next++
	return true
}

func (l *Links) sendPart(to wire.NodeID, kind byte, number, index uint64, part []byte) {
	l.frame = wire.AppendUvarint(wire.AppendUvarint(append(l.frame[:0], messagePart, kind), number), index)
	l.frame = append(l.frame, part...)
	l.counters.Replication.OutputBytes += uint64(len(l.frame))
	l.cluster.Send(to, wire.KindReplication, l.frame)
}

// deliver passes a frame of another member to the replication machine, if it completes a message.
// primary is the shard's primary. The error is a *wire.Error.
func (l *Links) deliver(envelope *wire.Envelope, primary wire.NodeID) (delivered bool, err error) {
	l.counters.Replication.InputBytes += uint64(len(envelope.Payload))
	l.Duties.OnReceived(envelope.Sender)
	if isWhole(envelope) {
		return true, l.machine.Receive(l.at.Now, envelope.Sender, envelope.Boot, envelope.Payload[1:])
	}
	l.joined, err = l.partial.add(l.at.Now, envelope, primary)
	if l.joined == nil {
		return false, err
	}
	err = l.machine.ReceiveOwned(l.at.Now, envelope.Sender, envelope.Boot, l.joined[datalog.EntryRoom:])
	l.joined = nil
	return true, err
}

func isWhole(envelope *wire.Envelope) bool {
	return len(envelope.Payload) > 0 && envelope.Payload[0] == wholeMessage
}

// add takes a part or a size, and returns the buffer if that completes a message. It ignores
// senders other than the primary. The error is a *wire.Error.
func (p *partialMessage) add(now time.Duration, envelope *wire.Envelope, primary wire.NodeID) ([]byte, error) {
	reader := wire.NewReader(envelope.Payload)
	reader.Uint8()
	kind, number, index := reader.Uint8(), reader.Uvarint(), reader.Uvarint()
	part := reader.Bytes(reader.Len())
	if err := reader.Err(); err != nil || envelope.Sender != primary {
		return nil, err
	}
	newer := p.buffer == nil || p.from != primary || p.boot != envelope.Boot || p.number < number
	if newer && (kind == messageSize || index == 0) {
		*p = partialMessage{from: primary, boot: envelope.Boot, number: number, buffer: p.buffer, heardAt: now}
		// A message that starts again reuses its buffer. Beyond 2 GiB the buffer grows as needed.
		if size := int(min(index, math.MaxInt32-datalog.EntryRoom)) + datalog.EntryRoom; cap(p.buffer) != size {
			p.buffer = make([]byte, 0, size)
		}
		p.buffer = p.buffer[:datalog.EntryRoom]
	} else if newer {
		return nil, nil
	}
	if kind == messageSize || p.number != number || p.next != index {
		return nil, nil
	}
	p.next = index + 1
	p.buffer = append(p.buffer, part...)
	p.heardAt = now
	if kind != lastPart {
		return nil, nil
	}
	whole := p.buffer
	p.buffer = nil
	return whole, nil
}

// dropStalledMessage frees a partial message whose sender has died or given up.
func (l *Links) dropStalledMessage() {
	if l.partial.buffer != nil && l.at.Now-l.partial.heardAt > 2*l.DecisionTimeout() {
		l.partial.buffer = nil
	}
}
