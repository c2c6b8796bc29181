package publish

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// This file sends published messages to other nodes under flow control, because the bus closes a
// stream whose queue overflows, and replication uses the same streams. A message that does not fit
// into a frame goes in parts. Each peer has one queue, so no message overtakes another.
//
// Parts and acknowledgements are shard messages on ControlChannel, without a sequence number. Numbers
// are uvarints. A position counts the bytes of all messages sent to that peer in this boot.
//
//	part   1, position after the part, size of the message, offset in the message, data (the rest)
//	probe  2, position
//	ack    3, position of the part or probe that it answers

// publishPeer is the state of both directions between this node and one other.
type publishPeer struct {
	node wire.NodeID

	// queue holds the encoded messages that are not completely sent. Peers share their bytes.
	queue       [][]byte
	queuedBytes int
	// offset is how much of queue[0] has been sent.
	offset int
	// sent, probed and acked are positions: of the last byte sent, of the last request for an
	// acknowledgement, and of the last acknowledgement.
	sent, probed, acked uint64
	// acks is set once the peer has acknowledged something, and cleared when it times out.
	acks bool
	// While the queue is not empty, probeAt is when the peer is probed again, and timeoutAt is when
	// the node stops waiting for it.
	probeAt, timeoutAt time.Duration

	// delivered is the last numbered message from the peer.
	delivered messageID
	// partial is the beginning of a message from the peer.
	partial []byte
	// partialBoot and partialEnd are the peer's boot and position at the end of partial.
	partialBoot, partialEnd uint64
	// discardAt is when partial is discarded unless it has grown.
	discardAt time.Duration
}

// ControlChannel is the shard channel that carries parts and acknowledgements.
const ControlChannel = "\x00ember:publish\x00"

const (
	publishPart byte = iota + 1
	publishProbe
	publishAck
)

const (
	// Window is how many unacknowledged bytes stop the sending to a peer.
	Window = 512 << 10
	// PartBytes is the size of a part, and the distance between two probes.
	PartBytes = 128 << 10
	// maxPublishQueue is the size at which a peer's queue accepts no more messages.
	maxPublishQueue = 256 << 20

	// ProbeInterval is the time between two probes of a peer that has a queue.
	ProbeInterval = time.Second
	// Timeout is how long the node waits for an acknowledgement.
	Timeout = 5 * time.Second
)

// needsParts reports whether an encoded message cannot be sent as it is. That includes a client's
// message to ControlChannel, which the receiver would misread.
func (p *Publisher) needsParts(payload []byte) bool {
	if len(payload) > p.at.Scale.Of(MaxWhole) {
		return true
	}
	message, _ := decodePublished(payload)
	return message.isControl()
}

func (p *Publisher) peer(node wire.NodeID) *publishPeer {
	compare := func(peer *publishPeer, node wire.NodeID) int { return peer.node.Compare(node) }
	i, found := slices.BinarySearchFunc(p.peers, node, compare)
	if found {
		return p.peers[i]
	}
	p.peers = slices.DeleteFunc(p.peers, func(peer *publishPeer) bool {
		_, member := p.cluster.State().Node(peer.node)
		return !member
	})
	i, _ = slices.BinarySearchFunc(p.peers, node, compare)
	p.peers = slices.Insert(p.peers, i, &publishPeer{node: node})
	return p.peers[i]
}

// send sends an encoded message to some nodes, and keeps payload for those that must wait.
func (p *Publisher) send(to []wire.NodeID, payload []byte) {
	var sealed []byte
	whole := !p.needsParts(payload)
	for _, node := range to {
		switch peer := p.peer(node); {
		case whole && len(peer.queue) == 0 && p.accepts(peer, whole):
			if sealed == nil {
				sealed = p.cluster.Seal(wire.KindPublish, payload)
			}
			p.sendWhole(peer, sealed)
		case peer.queuedBytes >= maxPublishQueue:
			p.counters.PublishesHeldUp++
		default:
			peer.queue = append(peer.queue, payload)
			peer.queuedBytes += len(payload)
			if len(peer.queue) == 1 {
				p.restartTimeout(peer)
				p.drain(peer)
			}
		}
	}
}

// accepts reports whether a whole message, or else a part, may be sent now. Whole messages do not
// wait for a peer that has not acknowledged anything, because it may be out of reach.
func (p *Publisher) accepts(peer *publishPeer, whole bool) bool {
	return peer.sent-peer.acked < uint64(p.at.Scale.Of(Window)) || (whole && !peer.acks)
}

func (p *Publisher) sendWhole(peer *publishPeer, sealed []byte) {
	p.cluster.SendSealed(peer.node, sealed)
	peer.sent += uint64(len(sealed) - wire.Overhead)
	if peer.sent-peer.probed >= uint64(p.at.Scale.Of(PartBytes)) {
		p.probe(peer)
	}
}

func (p *Publisher) probe(peer *publishPeer) {
	peer.probed = peer.sent
	p.cluster.Send(peer.node, wire.KindPublish, controlHeader(publishProbe, peer.sent))
}

func controlHeader(kind byte, position uint64) []byte {
	header := published{shard: true, channel: []byte(ControlChannel), message: []byte{kind}}
	return wire.AppendUvarint(header.append(nil), position)
}

// drain sends as much of a peer's queue as the window allows.
func (p *Publisher) drain(peer *publishPeer) {
	for len(peer.queue) > 0 {
		payload := peer.queue[0]
		whole := !p.needsParts(payload)
		if !p.accepts(peer, whole) {
			return
		}
		if whole {
			p.sendWhole(peer, p.cluster.Seal(wire.KindPublish, payload))
		} else {
			p.sendPart(peer, payload)
			if peer.offset < len(payload) {
				continue
			}
		}
		peer.queue[0] = nil
		peer.queue = peer.queue[1:]
		peer.queuedBytes -= len(payload)
		peer.offset = 0
	}
	peer.queue = nil
}

func (p *Publisher) sendPart(peer *publishPeer, payload []byte) {
	data := payload[peer.offset:min(len(payload), peer.offset+p.at.Scale.Of(PartBytes))]
	peer.sent += uint64(len(data))
	part := wire.AppendUvarint(controlHeader(publishPart, peer.sent), uint64(len(payload)))
	part = wire.AppendUvarint(part, uint64(peer.offset))
	p.cluster.Send(peer.node, wire.KindPublish, append(part, data...))
	peer.offset += len(data)
	peer.probed = peer.sent
}

func (p *Publisher) restartTimeout(peer *publishPeer) {
	peer.probeAt = p.at.Now + ProbeInterval
	peer.timeoutAt = p.at.Now + Timeout
	p.deadline = min(p.deadline, peer.probeAt)
}

// receive handles a message on ControlChannel. If that is the last part of a message, receive
// returns the encoded message. The error is a *wire.Error.
func (p *Publisher) receive(from wire.NodeID, boot uint64, control []byte) (payload []byte, err error) {
	r := wire.NewReader(control)
	kind, position := r.Uint8(), r.Uvarint()
	var size, offset uint64
	var data []byte
	if kind == publishPart {
		size = r.Uvarint()
		offset = r.Uvarint()
		data = r.Bytes(r.Len())
	}
	if kind < publishPart || kind > publishAck || offset > size || uint64(len(data)) > size-offset {
		r.Fail(wire.Malformed)
	}
	if err := r.Finish(); err != nil {
		return nil, err
	}
	peer := p.peer(from)
	if kind == publishAck {
		if position > peer.acked && position <= peer.sent {
			peer.acked = position
			peer.acks = true
			p.drain(peer)
			if len(peer.queue) > 0 {
				p.restartTimeout(peer)
			}
		}
		return nil, nil
	}
	p.cluster.Send(from, wire.KindPublish, controlHeader(publishAck, position))
	if kind == publishProbe {
		return nil, nil
	}
	start := position - uint64(len(data))
	continues := boot == peer.partialBoot && start == peer.partialEnd && offset == uint64(len(peer.partial))
	if !continues {
		peer.partial = nil
		if offset > 0 {
			return nil, nil // a part was lost with its stream
		}
	}
	peer.partial = append(peer.partial, data...)
	peer.partialBoot = boot
	peer.partialEnd = position
	if uint64(len(peer.partial)) == size {
		payload = peer.partial
		peer.partial = nil
		return payload, nil
	}
	peer.discardAt = p.at.Now + 2*Timeout
	p.deadline = min(p.deadline, peer.discardAt)
	return nil, nil
}

// Advance handles the timeouts that are due.
func (p *Publisher) Advance() {
	now := p.at.Now
	if now < p.deadline {
		return
	}
	p.deadline = step.Never
	for _, peer := range p.peers {
		switch {
		case len(peer.queue) == 0:
		case now >= peer.timeoutAt:
			p.giveUp(peer)
		case now >= peer.probeAt:
			p.probe(peer) // the last request or its answer may have been lost with a stream
			peer.probeAt = now + ProbeInterval
		}
		if len(peer.queue) > 0 {
			p.deadline = min(p.deadline, peer.probeAt, peer.timeoutAt)
		}
		if now >= peer.discardAt {
			peer.partial = nil
		} else if peer.partial != nil {
			p.deadline = min(p.deadline, peer.discardAt)
		}
	}
}

// giveUp drops the messages that a silent peer would get in parts, and sends it the others.
func (p *Publisher) giveUp(peer *publishPeer) {
	queued := len(peer.queue)
	peer.queue = slices.DeleteFunc(peer.queue, p.needsParts)
	p.counters.PublishesTooLarge += uint64(queued - len(peer.queue))
	peer.acks = false
	peer.offset = 0
	p.drain(peer)
	peer.acked = peer.sent
	peer.queuedBytes = 0
}
