package membership

import (
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// MessageType classifies bus messages for CLUSTER INFO.
type MessageType uint8

const (
	PingMessage MessageType = iota
	PongMessage
	GossipMessage
	MeetMessage
	PublishMessage
	PublishShardMessage
	// UpdateMessage carries or requests a configuration.
	UpdateMessage
	// ConsensusMessage is a raft message.
	ConsensusMessage
	// SlotMessage is a request between nodes, or part of a slot migration.
	SlotMessage
	OtherMessage

	messageTypes
)

// messageTypeNames uses Redis's names for the types that Redis has.
var messageTypeNames = [messageTypes]string{
	PingMessage: "ping", PongMessage: "pong", GossipMessage: "gossip", MeetMessage: "meet", PublishMessage: "publish",
	PublishShardMessage: "publishshard", UpdateMessage: "update", ConsensusMessage: "consensus", SlotMessage: "slot",
	OtherMessage: "other",
}

// String returns the type's name in CLUSTER INFO.
func (t MessageType) String() string { return messageTypeNames[t] }

func messageTypeOf(kind wire.Kind, payload []byte) MessageType {
	switch kind {
	case wire.KindGossip:
		switch {
		case gossip.IsPing(payload):
			return PingMessage
		case gossip.IsPong(payload):
			return PongMessage
		}
		return GossipMessage
	case wire.KindMeet:
		return MeetMessage
	case wire.KindPublish:
		if len(payload) > 0 && payload[0]&1 != 0 {
			return PublishShardMessage
		}
		return PublishMessage
	case wire.KindConfiguration:
		return UpdateMessage
	case wire.KindConsensus:
		return ConsensusMessage
	case wire.KindSlot, wire.KindMigration:
		return SlotMessage
	}
	return OtherMessage
}

// CountSent counts the bus messages among the step's effects. Counting them here spares every
// sender from doing so.
func (n *Node) CountSent() {
	for i := range n.at.Effects {
		e := &n.at.Effects[i]
		if e.Kind == step.SendDatagram || e.Kind == step.SendStream {
			n.counters.Sent[messageTypeOf(wire.KindOf(e.Bytes), e.Bytes[min(wire.Overhead, len(e.Bytes)):])]++
		}
	}
}

// MessageCounts returns the bus statistics of CLUSTER INFO: by message type, and then by transport.
func (n *Node) MessageCounts() []topology.MessageCount {
	bus := n.counters
	counts := make([]topology.MessageCount, 0, messageTypes+2)
	for t := range messageTypes {
		counts = append(counts, topology.MessageCount{Type: t.String(), Sent: bus.Sent[t], Received: bus.Received[t]})
	}
	return append(counts,
		topology.MessageCount{Type: "datagram", Again: true, Sent: bus.DatagramsSent, Received: bus.DatagramsReceived},
		topology.MessageCount{Type: "frame", Again: true, Sent: bus.FramesSent, Received: bus.FramesReceived})
}
