package core

import (
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/store"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file forwards published messages to other nodes: PUBLISH to every node, SPUBLISH to the
// members of the shard. They travel on bus streams, so each node receives another's messages in
// order. As in Redis, delivery is at most once: a broken stream loses the messages in flight.
//
//	┌───────┬──────────────┬─────────────┐
//	│ shard │ channel      │ message     │
//	│ 1 B   │ length, data │ to the end  │
//	└───────┴──────────────┴─────────────┘

// maxPublish is the largest payload that fits into a frame. A larger one goes in parts.
const maxPublish = wire.MaxFrame - wire.Overhead

// published is a message for the subscribers of other nodes.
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

// Broadcast implements command.Server. It sends nothing until this boot is durable.
func (n *Node) Broadcast(shard bool, channel, message []byte) {
	if len(n.State().Nodes()) == 1 || !n.BootDurable() {
		return
	}
	p := published{shard: shard, channel: channel, message: message}
	payload := p.append(nil)
	if len(n.heldMessages.list) > 0 || n.store.Log().Awaits(n.pushes.waitPosition) {
		n.heldMessages.add(heldMessage{until: n.pushes.waitPosition, shard: shard, channel: string(channel), payload: payload})
		return
	}
	n.publisher.forward(shard, channel, payload)
}

// forward sends a message to the nodes that may have subscribers, except failed ones.
func (p *publisher) forward(shard bool, channel, payload []byte) {
	listeners := slices.DeleteFunc(p.listeners(shard, channel), func(member wire.NodeID) bool {
		return member == p.cluster.ID() || p.cluster.Health(member) == topology.Failed
	})
	p.send(listeners, payload)
}

// heldMessages owns the published messages that wait for a commit before they go to other nodes.
type heldMessages struct {
	list []heldMessage
	// bytes is the size of their payloads.
	bytes int

	counters  *Counters
	options   *Options
	store     *store.Store
	publisher *publisher
}

// heldMessage is a published message that may reveal writes up to a data log position. Like a
// reply, it waits until they are committed.
type heldMessage struct {
	until   uint64
	shard   bool
	channel string
	payload []byte
}

// add holds a message, or drops it if the limit is reached: delivery is at most once.
func (h *heldMessages) add(m heldMessage) {
	if h.bytes >= h.options.Limits.ParkedPushes {
		h.counters.Bus.PublishesHeldUp++
		return
	}
	h.list, h.bytes = append(h.list, m), h.bytes+len(m.payload)
}

// release sends the messages whose writes are committed, in order.
func (h *heldMessages) release() {
	for len(h.list) > 0 && !h.store.Log().Awaits(h.list[0].until) {
		m := h.list[0]
		h.list, h.bytes = h.list[1:], h.bytes-len(m.payload)
		h.publisher.forward(m.shard, []byte(m.channel), m.payload)
	}
	if len(h.list) == 0 {
		h.list = nil
	}
}

// listeners returns a new, sorted list of the nodes whose clients may listen to a channel.
func (p *publisher) listeners(shard bool, channel []byte) []wire.NodeID {
	if !shard {
		return p.cluster.MemberIDs()
	}
	owner, _ := p.cluster.State().Owner(slots.Of(channel))
	return slices.Clone(owner.Members)
}

// receivePublished delivers a message from another node to the local subscribers.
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
