package core

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// A message of package replication can be longer than a frame of the bus, for an entry has all that a Step has done. Then it goes in parts, one behind the
// other. If one of them is lost, so is the message, which its sender repeats.
//
//	whole   0 (1), message
//	wish    2 (1): the sender wants to take the primary's place
//	part    1 (1), 2 (1) if it is the last one, else 1, number of the message, number of the part from 0, bytes
//
// Numbers are uvarints unless a width is given.
const (
	wholeMessage byte = iota
	messagePart
	successionWish
)

const (
	partFollows byte = iota + 1
	lastPart
)

// memberRoom is how many bytes of a message fit into a frame.
const memberRoom = wire.MaxFrame - wire.Overhead - 2 - 2*10

// partialMessage is the beginning of a message of a member.
type partialMessage struct {
	from         wire.NodeID
	boot         uint64
	number, next uint64
	bytes        []byte
}

// dialed is when a member was heard last, or a stream to it was opened anew since.
type dialed struct {
	member wire.NodeID
	at     time.Duration
}

// dialedAt returns when that was, to be changed.
func (n *Node) dialedAt(member wire.NodeID) *time.Duration {
	for i := range n.dialed {
		if n.dialed[i].member == member {
			return &n.dialed[i].at
		}
	}
	n.dialed = append(n.dialed, dialed{member, n.at.Now})
	return &n.dialed[len(n.dialed)-1].at
}

// sendToMember sends a message to another member of the shard. A stream that the network has cut takes long to find its way again, so a primary that is not
// answered opens another one.
func (n *Node) sendToMember(to wire.NodeID, message []byte) {
	if !n.office {
		n.cluster.SendBack(to, wire.KindReplication, append([]byte{wholeMessage}, message...))
		return
	}
	if at := n.dialedAt(to); n.at.Now >= *at+n.options.Replication.Lease {
		*at = n.at.Now
		n.cluster.Redial(to)
	}
	if len(message) <= memberRoom {
		n.letter = append(append(n.letter[:0], wholeMessage), message...)
		n.cluster.Send(to, wire.KindReplication, n.letter)
		return
	}
	n.parted++
	for part := uint64(0); len(message) > 0; part++ {
		size, kind := min(len(message), memberRoom), partFollows
		if size == len(message) {
			kind = lastPart
		}
		frame := wire.AppendUvarint(wire.AppendUvarint([]byte{messagePart, kind}, n.parted), part)
		n.cluster.Send(to, wire.KindReplication, append(frame, message[:size]...))
		message = message[size:]
	}
}

// receiveFromMember handles a message of another member of the shard. The error is a *wire.Error.
func (n *Node) receiveFromMember(envelope *wire.Envelope) error {
	own, _ := n.State().ShardOf(n.ID())
	if n.copies == nil || n.followsLate || !n.office && n.standsStill() || !slices.Contains(own.Members, envelope.Sender) {
		return nil // it knows of another configuration
	}
	if len(envelope.Payload) == 1 && envelope.Payload[0] == successionWish {
		_ = n.copies.HandOver(envelope.Sender) // whoever has asked for it sees whether it comes about
		return nil
	}
	if at := n.dialedAt(envelope.Sender); n.at.Now >= *at+n.options.Replication.Lease {
		n.cluster.KeepHeard(envelope.Sender)
	}
	*n.dialedAt(envelope.Sender) = n.at.Now
	message, err := n.takePart(envelope)
	if err != nil || message == nil {
		return err
	}
	err = n.copies.Receive(n.at.Now, envelope.Sender, envelope.Boot, message)
	if envelope.Sender == own.Primary {
		n.replicaReads.onPrimaryMessage(envelope.Stamp, n.copies)
	}
	if n.confirming && len(n.out.Waiting()) > 0 {
		n.relaxed, n.stirred = true, true
	}
	n.followCommit()
	n.followOffice()
	return err
}

// takePart returns the message that an envelope ends, nil if more is to come or something was lost.
func (n *Node) takePart(envelope *wire.Envelope) ([]byte, error) {
	reader := wire.NewReader(envelope.Payload)
	if reader.Uint8() == wholeMessage {
		return reader.Bytes(reader.Len()), reader.Err()
	}
	kind, number, part := reader.Uint8(), reader.Uvarint(), reader.Uvarint()
	bytes := reader.Bytes(reader.Len())
	if err := reader.Err(); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(n.partial, func(p partialMessage) bool { return p.from == envelope.Sender })
	if i < 0 {
		i = len(n.partial)
		n.partial = append(n.partial, partialMessage{from: envelope.Sender})
	}
	p := &n.partial[i]
	if part == 0 {
		p.boot, p.number, p.next, p.bytes = envelope.Boot, number, 0, nil
	}
	if p.boot != envelope.Boot || p.number != number || p.next != part {
		return nil, nil
	}
	p.next++
	p.bytes = append(p.bytes, bytes...)
	if kind != lastPart {
		return nil, nil
	}
	whole := p.bytes
	n.partial = slices.Delete(n.partial, i, i+1)
	return whole, nil
}
