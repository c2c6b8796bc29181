package core

import (
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// The members of a shard exchange the messages of package replication. A message that is longer
// than a frame of the bus goes in parts. If a part is lost, so is the message, and its sender
// repeats it.
//
//	whole   0 (1), message
//	size    1 (1), 3 (1), number of the message, its size in bytes
//	part    1 (1), 2 (1) if it is the last one, else 1, number of the message, index from 0, bytes
//	wish    2 (1): the sender wants to take the primary's place
//	busy    3 (1), in a datagram: see BusySignal
//
// Numbers are uvarints unless a width is given. The size precedes the parts, so that the receiver
// allocates once. Earlier releases send no size, and ignore it as a part that is out of sequence.
const (
	wholeMessage byte = iota
	messagePart
	handoverRequest
	memberBusy
)

const (
	partFollows byte = iota + 1
	lastPart
	messageSize
)

// memberLinks owns the framing of the messages between the members of a shard.
type memberLinks struct {
	members []memberLink
	// parted counts the messages that the node has sent in parts.
	parted uint64
	// frame is reused for the payload of each frame.
	frame []byte
	// partial is the message that the primary is sending in parts.
	partial partialMessage
	// joined is the buffer of such a message while the replication machine handles it.
	joined []byte
	busy   busyCache

	at      *step.Current
	cluster *membership.Node
	options *Options
	repl    *replicationState
}

// memberLink is the state of the exchange with one member.
type memberLink struct {
	member wire.NodeID
	// heardAt is when the member was last heard or dialed again.
	heardAt time.Duration
	// number is that of the message being sent in parts, and next the index of its next part.
	number, next uint64
	// stream carries the parts.
	stream StreamID
}

// partialMessage is the beginning of a message that arrives in parts.
type partialMessage struct {
	from         wire.NodeID
	boot         uint64
	number, next uint64
	// buffer holds shard.EntryRoom spare bytes and then the parts. It is nil between messages.
	buffer []byte
	// heardAt is when the last part arrived.
	heardAt time.Duration
}

// to returns the link to a member, valid until the next call.
func (l *memberLinks) to(member wire.NodeID) *memberLink {
	for i := range l.members {
		if l.members[i].member == member {
			return &l.members[i]
		}
	}
	l.members = append(l.members, memberLink{member: member, heardAt: l.at.Now})
	return &l.members[len(l.members)-1]
}

// send sends a message to another member of the shard. A primary that gets no answer opens
// another stream, because one that the network has cut takes long to recover.
func (l *memberLinks) send(to wire.NodeID, message []byte) {
	l.frame = append(append(l.frame[:0], wholeMessage), message...)
	if !l.repl.isPrimary {
		l.cluster.SendBack(to, wire.KindReplication, l.frame)
		return
	}
	if link := l.to(to); l.at.Now >= link.heardAt+l.options.Replication.Lease {
		link.heardAt = l.at.Now
		l.cluster.Redial(to)
	}
	l.cluster.Send(to, wire.KindReplication, l.frame)
}

// BeginParts implements replication.PartSender.
func (h replicationHost) BeginParts(to wire.NodeID, size int) {
	n := h.node
	n.links.parted++
	n.links.sendPart(to, messageSize, n.links.parted, uint64(size), nil)
	link := n.links.to(to)
	link.number, link.next, link.stream = n.links.parted, 0, n.cluster.StreamTo(to)
}

// SendPart implements replication.PartSender. Parts keep their order only within one stream.
func (h replicationHost) SendPart(to wire.NodeID, part []byte, last bool) bool {
	n, kind := h.node, partFollows
	link := n.links.to(to)
	if link.stream != n.cluster.StreamTo(to) {
		return false
	}
	if last {
		kind = lastPart
	}
	n.links.sendPart(to, kind, link.number, link.next, part)
	link.next++
	return true
}

func (l *memberLinks) sendPart(to wire.NodeID, kind byte, number, index uint64, part []byte) {
	l.frame = wire.AppendUvarint(wire.AppendUvarint(append(l.frame[:0], messagePart, kind), number), index)
	l.frame = append(l.frame, part...)
	l.cluster.Send(to, wire.KindReplication, l.frame)
}

// receiveFromMember handles a message of another member of the shard. The error is a *wire.Error.
func (n *Node) receiveFromMember(envelope *wire.Envelope) error {
	own, _ := n.State().ShardOf(n.ID())
	if n.repl.machine == nil || n.repl.configDeferred || !n.repl.isPrimary && n.scripts.suspended() || !slices.Contains(own.Members, envelope.Sender) {
		return nil // the sender has another configuration, or the data must not change now
	}
	if len(envelope.Payload) == 1 && envelope.Payload[0] == handoverRequest {
		// The replica sees from the configuration whether the handover happened.
		_ = n.repl.machine.HandOver(envelope.Sender)
		return nil
	}
	link := n.links.to(envelope.Sender)
	if n.at.Now >= link.heardAt+n.options.Replication.Lease {
		n.cluster.CloseOtherStreams(envelope.Sender)
	}
	link.heardAt = n.at.Now
	var err error
	if payload := envelope.Payload; len(payload) > 0 && payload[0] == wholeMessage {
		err = n.repl.machine.Receive(n.at.Now, envelope.Sender, envelope.Boot, payload[1:])
	} else {
		if n.links.joined, err = n.links.partial.add(n.at.Now, envelope, own.Primary); n.links.joined == nil {
			return err
		}
		err = n.repl.machine.ReceiveOwned(n.at.Now, envelope.Sender, envelope.Boot, n.links.joined[shard.EntryRoom:])
		n.links.joined = nil
	}
	if envelope.Sender == own.Primary {
		n.replicaReads.onPrimaryMessage(envelope.Stamp, n.repl.machine)
	}
	if n.repl.quorumReads && len(n.out.Waiting()) > 0 {
		n.dirty.replies, n.dirty.cluster = true, true
	}
	n.repl.checkCommit()
	n.updatePrimaryStatus()
	return err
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
		if size := int(min(index, math.MaxInt32-shard.EntryRoom)) + shard.EntryRoom; cap(p.buffer) != size {
			p.buffer = make([]byte, 0, size)
		}
		p.buffer = p.buffer[:shard.EntryRoom]
	} else if newer {
		return nil, nil
	}
	if kind == messageSize || p.number != number || p.next != index {
		return nil, nil
	}
	p.next, p.buffer, p.heardAt = index+1, append(p.buffer, part...), now
	if kind != lastPart {
		return nil, nil
	}
	whole := p.buffer
	p.buffer = nil
	return whole, nil
}

// dropStalledMessage frees a partial message whose sender has died or given up.
func (l *memberLinks) dropStalledMessage() {
	if l.partial.buffer != nil && l.at.Now-l.partial.heardAt > 2*l.repl.decisionTimeout() {
		l.partial.buffer = nil
	}
}
