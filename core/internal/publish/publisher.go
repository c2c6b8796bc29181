package publish

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/decimal"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/slotload"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Publisher exchanges published messages with the other nodes.
type Publisher struct {
	// held are the messages that wait for a commit, and heldBytes is the size of their payloads.
	held               []heldMessage
	heldBytes, maxHeld int
	// sequence is that of this node's last message.
	sequence uint64
	// peers is sorted by node.
	peers []*publishPeer
	// deadline is no later than the deadline of any peer.
	deadline time.Duration

	log      *datalog.Log
	at       *step.Current
	cluster  *membership.Node
	sessions *session.Registry
	counters *membership.Counters
	load     *slotload.Meter
}

// New returns a publisher that holds up to maxHeld bytes while log has not committed what they
// reveal.
func New(e *env.Env, log *datalog.Log, load *slotload.Meter, maxHeld int) Publisher {
	return Publisher{
		maxHeld: maxHeld, deadline: step.Never, log: log, load: load,
		at: e.At, cluster: e.Cluster, sessions: e.Sessions, counters: &e.Counters.Bus,
	}
}

// NextDeadline returns when Advance may have something to do, or Never.
func (p *Publisher) NextDeadline() time.Duration { return p.deadline }

// MaxWhole is the largest payload that fits into a frame. A larger one goes in parts.
const MaxWhole = wire.MaxFrame - wire.Overhead

// published is a message for the subscribers of other nodes.
type published struct {
	shard            bool
	channel, message []byte
	// sequence rises with each message of a boot. It is 0 in a control message.
	sequence uint64
}

// The bits of a message's first byte.
const (
	shardFlag = 1 << iota
	sequenceFlag
)

func (p *published) append(dst []byte) []byte {
	flags := byte(0)
	if p.shard {
		flags = shardFlag
	}
	if p.sequence == 0 {
		dst = append(dst, flags)
	} else {
		dst = wire.AppendUint64(append(dst, flags|sequenceFlag), p.sequence)
	}
	dst = wire.AppendPrefixed(dst, p.channel)
	return append(dst, p.message...)
}

// isControl reports whether the message is for the receiver's publisher and not for its clients.
func (p *published) isControl() bool { return p.shard && string(p.channel) == ControlChannel }

// decodePublished reads a payload, which the result aliases. The error is a *wire.Error.
func decodePublished(payload []byte) (p published, err error) {
	reader := wire.NewReader(payload)
	flags := reader.Uint8()
	p.shard = flags&shardFlag != 0
	numbered := flags&sequenceFlag != 0
	if numbered {
		p.sequence = reader.Uint64()
	}
	if flags > shardFlag|sequenceFlag || (numbered && p.sequence == 0) {
		reader.Fail(wire.Malformed)
	}
	p.channel = reader.Prefixed(len(payload))
	p.message = reader.Bytes(reader.Len())
	return p, reader.Finish()
}

// Broadcast forwards a message that the local subscribers have got, once the data log position until
// is committed. It sends nothing until this boot is durable.
func (p *Publisher) Broadcast(shard bool, channel, message []byte, until uint64) {
	if shard {
		p.chargeSlot(channel, message)
	}
	if len(p.cluster.State().Nodes()) == 1 || !p.cluster.BootDurable() {
		return
	}
	m := published{shard: shard, channel: channel, message: message, sequence: p.nextSequence()}
	payload := m.append(nil)
	if len(p.held) > 0 || p.log.Awaits(until) {
		p.hold(heldMessage{until: until, shard: shard, channel: string(channel), payload: payload})
		return
	}
	p.forward(shard, channel, payload)
}

// forward sends a message to the nodes that may have subscribers, except failed ones.
func (p *Publisher) forward(shard bool, channel, payload []byte) {
	listeners := slices.DeleteFunc(p.listeners(shard, channel), func(member wire.NodeID) bool {
		return member == p.cluster.ID() || p.cluster.Health(member) == topology.Failed
	})
	p.send(listeners, payload)
}

// heldMessage is a published message that may reveal writes up to a data log position. Like a
// reply, it waits until they are committed.
type heldMessage struct {
	until   uint64
	shard   bool
	channel string
	payload []byte
}

// hold holds a message, or drops it if the limit is reached: delivery is at most once.
func (p *Publisher) hold(m heldMessage) {
	if p.heldBytes >= p.maxHeld {
		p.counters.PublishesHeldUp++
		return
	}
	p.held = append(p.held, m)
	p.heldBytes += len(m.payload)
}

// Release sends the messages whose writes are committed, in order.
func (p *Publisher) Release() {
	for len(p.held) > 0 && !p.log.Awaits(p.held[0].until) {
		m := p.held[0]
		p.held = p.held[1:]
		p.heldBytes -= len(m.payload)
		p.forward(m.shard, []byte(m.channel), m.payload)
	}
	if len(p.held) == 0 {
		p.held = nil
	}
}

// Holds reports whether any message is held.
func (p *Publisher) Holds() bool { return len(p.held) > 0 }

// DropHeld drops the held messages, because the writes that they reveal may never be committed.
func (p *Publisher) DropHeld() {
	p.held = nil
	p.heldBytes = 0
}

// Renumber maps the positions that the held messages wait for.
func (p *Publisher) Renumber(position func(old uint64) uint64) {
	for i := range p.held {
		p.held[i].until = position(p.held[i].until)
	}
}

// listeners returns a new, sorted list of the nodes whose clients may listen to a channel.
func (p *Publisher) listeners(shard bool, channel []byte) []wire.NodeID {
	if !shard {
		return p.cluster.MemberIDs()
	}
	owner, _ := p.cluster.State().Owner(slots.Of(channel))
	return slices.Clone(owner.Members)
}

// Receive delivers a message from another node to the local subscribers. The error is a
// *wire.Error.
func (p *Publisher) Receive(envelope *wire.Envelope) error {
	m, err := decodePublished(envelope.Payload)
	if err == nil && m.isControl() {
		var payload []byte
		payload, err = p.receive(envelope.Sender, envelope.Boot, m.message)
		if payload == nil {
			return err
		}
		m, err = decodePublished(payload)
	}
	if err != nil {
		return err
	}
	if m.sequence > 0 {
		peer, arrived := p.peer(envelope.Sender), messageID{envelope.Boot, m.sequence}
		if !arrived.follows(peer.delivered) {
			p.counters.PublishesOvertaken++
			return nil
		}
		peer.delivered = arrived
	}
	command.Deliver(p.sessions, m.shard, m.channel, m.message)
	if m.shard {
		p.chargeSlot(m.channel, m.message)
	}
	return nil
}

// chargeSlot adds what the local subscribers of a shard channel have got to the load of its slot.
func (p *Publisher) chargeSlot(channel, message []byte) {
	if !p.load.On() {
		return
	}
	bulkSize := func(text []byte) int { return len("$\r\n\r\n") + decimal.Length(int64(len(text))) + len(text) }
	pushSize := len("*3\r\n$8\r\nsmessage\r\n") + bulkSize(channel) + bulkSize(message)
	subscribers := p.sessions.Subscribers(session.ShardChannel, string(channel))
	p.load.Add(slots.Of(channel), slotload.Load{Out: int64(subscribers) * int64(pushSize)})
}
