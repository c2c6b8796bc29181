package monitor

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Peer is what a primary has received from a replica of its shard in one epoch. The monitor sees
// every message that arrives, but the node may have dropped some. Each field is therefore a bound
// that holds in either case.
type Peer struct {
	ID    wire.NodeID
	Epoch uint64
	// Stamp is the highest stamp received.
	Stamp time.Duration
	// Answered is set once any state message has arrived.
	Answered bool
	// Durable, Applied and Synced are the highest numbers that the replica has acknowledged.
	Durable, Applied, Synced uint64
	// HasLog is set if it has reported a position that is not that of a dump.
	HasLog bool
	// Declined is set once it has answered that it keeps no data log to sync.
	Declined bool
	// Last is the latest state message that the primary has certainly handled.
	Last tap.Message
}

// Peer returns what the node has received from a member in an epoch.
func (m *Monitor) Peer(id wire.NodeID, epoch uint64) *Peer {
	for _, p := range slices.Backward(m.Peers) {
		if p.Epoch == epoch && p.ID == id {
			return p
		}
	}
	m.Peers = append(m.Peers, &Peer{ID: id, Epoch: epoch})
	return m.Peers[len(m.Peers)-1]
}

// tappedStream is a bus stream.
type tappedStream struct {
	in, out tap.Stream
	// to is the node that had the address when this node opened the stream.
	to wire.NodeID
}

func (m *Monitor) stream(id core.StreamID) *tappedStream {
	s := m.streams[id]
	if s == nil {
		s = &tappedStream{}
		m.streams[id] = s
	}
	return s
}

// receive records a message. Unless handled is set, the node may drop it.
func (m *Monitor) receive(message *tap.Message, handled bool) {
	switch {
	case message.Kind == tap.Standing, message.Kind == tap.Offer: // they promise nothing
	case message.Kind > tap.Synced:
		m.FromMigration.Emit(message)
	case message.Kind == tap.State || message.Kind == tap.Synced:
		m.receiveFromReplica(message, handled && message.Epoch == m.Now.Shard.Epoch)
	default:
		m.FromPrimary.Emit(message)
	}
}

func (m *Monitor) receiveFromReplica(message *tap.Message, handled bool) {
	p := m.Peer(message.Sender, message.Epoch)
	if message.Kind == tap.Synced {
		p.Synced = max(p.Synced, message.Synced)
		p.Declined = p.Declined || message.Synced == 0
		return
	}
	p.Answered = true
	p.Stamp = max(p.Stamp, message.Stamp)
	if message.Matched {
		p.Durable = max(p.Durable, message.Durable)
		p.Applied = max(p.Applied, message.Applied.Number)
	}
	p.HasLog = p.HasLog || message.Applied.Epoch > 0
	if handled && message.Boot >= p.Last.Boot {
		p.Last = *message
	}
}

// Outgoing is a message that the node sends. To is zero if no node had the receiver's address.
type Outgoing struct {
	*tap.Message
	To wire.NodeID
}

// send records the messages that a frame completes.
func (m *Monitor) send(s *tappedStream, frame []byte) {
	first := len(m.Sent)
	m.Sent = s.out.Feed(m.Sent, frame)
	for i := first; i < len(m.Sent); i++ {
		switch message := &m.Sent[i]; {
		case message.Kind == tap.Standing, message.Kind == tap.Offer:
			m.ToShard.Emit(message)
		case message.Kind > tap.Synced:
			m.recordReady(message)
			m.ToMigration.Emit(Outgoing{message, cmp.Or(s.in.Peer, s.to)})
		case message.Epoch == m.Now.Shard.Epoch: // or else the node has just left that epoch
			m.recordStamp(message)
			m.ToShard.Emit(message)
		}
	}
}
