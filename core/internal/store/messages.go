package store

import (
	"math"
	"slices"
	"time"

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
}

// memberLink is the state of the exchange with one member.
type memberLink struct {
	member wire.NodeID
	// heardAt is when the member was last heard or dialed again.
	heardAt time.Duration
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
	// buffer holds shard.EntryRoom spare bytes and then the parts. It is nil between messages.
	buffer []byte
	// heardAt is when the last part arrived.
	heardAt time.Duration
}

// linkTo returns the link to a member, valid until the next call.
func (s *Store) linkTo(member wire.NodeID) *memberLink {
	for i := range s.links.members {
		if s.links.members[i].member == member {
			return &s.links.members[i]
		}
	}
	s.links.members = append(s.links.members, memberLink{member: member, heardAt: s.at.Now})
	return &s.links.members[len(s.links.members)-1]
}

// send sends a message to another member of the shard. A primary that gets no answer opens
// another stream, because one that the network has cut takes long to recover.
func (s *Store) send(to wire.NodeID, message []byte) {
	s.links.frame = append(append(s.links.frame[:0], wholeMessage), message...)
	s.counters.Replication.OutputBytes += uint64(len(s.links.frame))
	if !s.Status.Primary {
		s.cluster.SendBack(to, wire.KindReplication, s.links.frame)
		return
	}
	if link := s.linkTo(to); s.at.Now >= link.heardAt+s.options.Replication.Lease {
		link.heardAt = s.at.Now
		s.cluster.Redial(to)
	}
	s.cluster.Send(to, wire.KindReplication, s.links.frame)
}

// BeginParts implements replication.PartSender.
func (h replicationHost) BeginParts(to wire.NodeID, size int) {
	s := h.store
	s.links.parted++
	s.sendPart(to, messageSize, s.links.parted, uint64(size), nil)
	link := s.linkTo(to)
	link.number, link.next, link.stream = s.links.parted, 0, s.cluster.StreamTo(to)
}

// SendPart implements replication.PartSender. Parts keep their order only within one stream.
func (h replicationHost) SendPart(to wire.NodeID, part []byte, last bool) bool {
	s, kind := h.store, partFollows
	link := s.linkTo(to)
	if link.stream != s.cluster.StreamTo(to) {
		return false
	}
	if last {
		kind = lastPart
	}
	s.sendPart(to, kind, link.number, link.next, part)
	link.next++
	return true
}

func (s *Store) sendPart(to wire.NodeID, kind byte, number, index uint64, part []byte) {
	s.links.frame = wire.AppendUvarint(wire.AppendUvarint(append(s.links.frame[:0], messagePart, kind), number), index)
	s.links.frame = append(s.links.frame, part...)
	s.counters.Replication.OutputBytes += uint64(len(s.links.frame))
	s.cluster.Send(to, wire.KindReplication, s.links.frame)
}

// Receive handles a message of another member of the shard. The error is a *wire.Error.
func (s *Store) Receive(envelope *wire.Envelope) error {
	own, _ := s.cluster.State().ShardOf(s.cluster.ID())
	if s.machine == nil || s.script.termDeferred || !slices.Contains(own.Members, envelope.Sender) {
		return nil // the sender or this node's machine has another configuration
	}
	if len(envelope.Payload) == 1 && envelope.Payload[0] == handoverRequest {
		// The replica sees from the configuration whether the handover happened.
		_ = s.machine.HandOver(envelope.Sender)
		return nil
	}
	s.counters.Replication.InputBytes += uint64(len(envelope.Payload))
	link := s.linkTo(envelope.Sender)
	if s.at.Now >= link.heardAt+s.options.Replication.Lease {
		s.cluster.CloseOtherStreams(envelope.Sender)
	}
	link.heardAt = s.at.Now
	var err error
	whole := len(envelope.Payload) > 0 && envelope.Payload[0] == wholeMessage
	if whole {
		err = s.machine.Receive(s.at.Now, envelope.Sender, envelope.Boot, envelope.Payload[1:])
	} else {
		if s.links.joined, err = s.links.partial.add(s.at.Now, envelope, own.Primary); s.links.joined == nil {
			return err
		}
		err = s.machine.ReceiveOwned(s.at.Now, envelope.Sender, envelope.Boot, s.links.joined[shard.EntryRoom:])
		s.links.joined = nil
	}
	if envelope.Sender == own.Primary {
		s.replicaReads.onPrimaryMessage(envelope.Stamp, !whole, s.machine)
	}
	if s.Status.QuorumReads && len(s.replies.Waiting()) > 0 {
		s.dirty.Replies, s.dirty.Cluster = true, true
	}
	s.Commits.advance()
	s.updateStatus()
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
func (s *Store) dropStalledMessage() {
	if s.links.partial.buffer != nil && s.at.Now-s.links.partial.heardAt > 2*s.DecisionTimeout() {
		s.links.partial.buffer = nil
	}
}
