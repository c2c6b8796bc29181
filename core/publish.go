package core

import (
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A message of PUBLISH goes to the subscribers of every node, one of SPUBLISH to those of the nodes of the shard. The node that
// a client has told sends it to the others, on the streams of the bus, so that each hears the messages of one node in
// their order. As in Redis a message is delivered at most once: a stream that breaks loses what is in flight.
//
//	┌───────┬──────────────┬─────────────┐
//	│ shard │ channel      │ message     │
//	│ 1 B   │ length, data │ to the end  │
//	└───────┴──────────────┴─────────────┘

// maxPublish is the largest payload that fits into a frame. A larger one goes in parts.
const maxPublish = wire.MaxFrame - wire.Overhead

// published is a message on its way to the subscribers of other nodes.
type published struct {
	shard            bool
	channel, message []byte
}

func (p *published) append(dst []byte) []byte {
	dst = wire.AppendBool(dst, p.shard)
	dst = wire.AppendPrefixed(dst, p.channel)
	return append(dst, p.message...)
}

// isControl reports whether the message is for the receiver's publisher and not for its clients.
func (p *published) isControl() bool { return p.shard && string(p.channel) == controlChannel }

// decodePublished reads a payload, which the result aliases. The error is a *wire.Error.
func decodePublished(payload []byte) (p published, err error) {
	reader := wire.NewReader(payload)
	p.shard = reader.Bool()
	p.channel = reader.Prefixed(len(payload))
	p.message = reader.Bytes(reader.Len())
	return p, reader.Finish()
}

// Broadcast implements command.Server. Nobody is told by a node that may not speak yet, nor is who is known to be down.
func (n *Node) Broadcast(shard bool, channel, message []byte) {
	if len(n.State().Nodes()) == 1 || !n.Open() {
		return
	}
	p := published{shard: shard, channel: channel, message: message}
	payload := p.append(nil)
	if len(n.heldMessages) > 0 || n.journal.Awaits(n.cause) {
		n.holdMessage(heldMessage{until: n.cause, shard: shard, channel: string(channel), payload: payload})
		return
	}
	n.spread(shard, channel, payload)
}

// spread sends a message to the nodes whose clients may listen.
func (n *Node) spread(shard bool, channel, payload []byte) {
	listeners := slices.DeleteFunc(n.listeners(shard, channel), func(member wire.NodeID) bool {
		return member == n.ID() || n.Health(member) == topology.Failed
	})
	n.publisher.send(listeners, payload)
}

// heldMessage is a message that may tell of what the journal has up to a position, and waits until that is committed, as replies do.
type heldMessage struct {
	until   uint64
	shard   bool
	channel string
	payload []byte
}

// holdMessage keeps a message, if there is room: delivery is at most once.
func (n *Node) holdMessage(m heldMessage) {
	if n.heldBytes >= n.options.Limits.ParkedPushes {
		n.counters.Bus.PublishesHeldUp++
		return
	}
	n.heldMessages, n.heldBytes = append(n.heldMessages, m), n.heldBytes+len(m.payload)
}

// releaseMessages sends those whose time has come, in their order.
func (n *Node) releaseMessages() {
	for len(n.heldMessages) > 0 && !n.journal.Awaits(n.heldMessages[0].until) {
		m := n.heldMessages[0]
		n.heldMessages, n.heldBytes = n.heldMessages[1:], n.heldBytes-len(m.payload)
		n.spread(m.shard, []byte(m.channel), m.payload)
	}
	if len(n.heldMessages) == 0 {
		n.heldMessages = nil
	}
}

// listeners returns a new, sorted list of the nodes whose clients may listen to a channel.
func (n *Node) listeners(shard bool, channel []byte) []wire.NodeID {
	if !shard {
		return n.cluster.MemberIDs()
	}
	owner, _ := n.State().Owner(slots.Of(channel))
	return slices.Clone(owner.Members)
}

// receivePublished tells the subscribers of this node of a message that another node was given.
func (n *Node) receivePublished(envelope *wire.Envelope) error {
	p, err := decodePublished(envelope.Payload)
	if err == nil && p.isControl() {
		var payload []byte
		if payload, err = n.publisher.receive(envelope.Sender, envelope.Boot, p.message); payload == nil {
			return err
		}
		p, err = decodePublished(payload)
	}
	if err != nil {
		return err
	}
	command.Deliver(n.sessions, p.shard, p.channel, p.message)
	return nil
}
