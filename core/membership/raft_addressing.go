package membership

import (
	"errors"
	"slices"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// A member's address can pass to another member, which then receives messages meant for the first.
// Most are harmless, but raft messages are not: a node learns its raft ID from the leader's
// messages, so the wrong receiver would take over another member's raft ID. A node therefore
// accepts a raft ID only from a message that also names its node ID. Once a member has sent a
// message under its raft ID, it has that ID on its disk, and the node ID is omitted.
//
//	addressed   receiver (20), a message of package consensus (the rest)

// raftPeers records the raft ID that each member last sent under, sorted by node.
//
// Invariant: the current raft machine has accepted those messages. Every generation uses the same
// raft IDs again, so an ID from another one does not show that the member knows it in this one.
type raftPeers struct{ senders []raftPeer }

type raftPeer struct {
	node wire.NodeID
	id   uint64
}

const receiverSize = len(wire.NodeID{})

func (p *raftPeers) find(node wire.NodeID) (int, bool) {
	return slices.BinarySearchFunc(p.senders, node, func(s raftPeer, node wire.NodeID) int {
		return s.node.Compare(node)
	})
}

// addressTo returns the kind and payload for a raft message, prefixed with the receiver's node ID
// unless the receiver is known to have its raft ID.
func (p *raftPeers) addressTo(to wire.NodeID, payload []byte) (wire.Kind, []byte) {
	_, id, hasIDs := consensus.RaftIDsOf(payload)
	i, known := p.find(to)
	if !hasIDs || (known && p.senders[i].id == id) || len(payload) > wire.MaxFrame-wire.Overhead-receiverSize {
		return wire.KindConsensus, payload
	}
	return wire.KindAddressed, append(append(make([]byte, 0, receiverSize+len(payload)), to[:]...), payload...)
}

// GroupMessage returns the raft message in an envelope, or false if the envelope holds another kind
// of message. It is meant for checkers that inspect the traffic.
func GroupMessage(envelope []byte) ([]byte, bool) {
	switch wire.KindOf(envelope) {
	case wire.KindConsensus:
		return envelope[wire.Overhead:], true
	case wire.KindAddressed:
		return envelope[min(wire.Overhead+receiverSize, len(envelope)):], true
	}
	return nil, false
}

// receiveAddressed handles a raft message that names its receiver's node ID.
func (n *Node) receiveAddressed(from wire.NodeID, payload []byte) error {
	r := wire.NewReader(payload)
	to := r.NodeID()
	switch err := r.Err(); {
	case err != nil:
		return err
	case to != n.self:
		return errMisdirected
	}
	return n.receiveRaft(from, r.Bytes(r.Len()))
}

// receiveUnaddressed handles a raft message that names only its receiver's raft ID.
func (n *Node) receiveUnaddressed(from wire.NodeID, payload []byte) error {
	if _, to, hasIDs := consensus.RaftIDsOf(payload); hasIDs && to != n.raft.machine.ID() {
		return errMisdirected
	}
	return n.receiveRaft(from, payload)
}

// record remembers the raft ID under which a member has sent a raft message.
func (p *raftPeers) record(from wire.NodeID, payload []byte) {
	if id, _, hasIDs := consensus.RaftIDsOf(payload); hasIDs {
		i, known := p.find(from)
		if !known {
			p.senders = slices.Insert(p.senders, i, raftPeer{node: from})
		}
		p.senders[i].id = id
	}
}

// errMisdirected reports a message meant for the node that had this address before.
var errMisdirected = errors.New("membership: the message is for another node")

// countMisdirected counts a message that was meant for another node.
func (n *Node) countMisdirected() {
	n.options.Marks.Hit(marks.MessageMisdirected)
	n.counters.Misdirected++
}

// receiveGossip handles a failure detector message. A probe whose target is invalid here was meant
// for another node.
func (n *Node) receiveGossip(envelope *wire.Envelope, reliable bool) error {
	incarnation := n.gossip.Incarnation(n.self)
	err := n.gossip.Receive(n.at.Now, envelope.Sender, envelope.Payload, reliable)
	if hasRefuted := n.gossip.Incarnation(n.self) > incarnation; hasRefuted {
		n.doubtAllStreams()
	}
	if refusal, ok := errors.AsType[*gossip.Error](err); ok && refusal.Kind == gossip.BadTarget {
		return errMisdirected
	}
	return err
}
