// Package tap decodes what a simulated node sends and receives, so that the checks can hold the
// node to what it has told its peers and clients.
//
// It follows the documented wire formats and shares no decoder with packages replication and
// migration, because a bug in those must not blind the checks.
package tap

import (
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Kind is the type of a Message.
type Kind uint8

// The messages between the members of a shard, in the order of their numbers on the wire.
const (
	Beacon Kind = iota + 1
	Entries
	Page
	Yield
	State
	Sync
	Synced
)

// The messages of slot migration, in the order of their numbers on the wire.
const (
	MigrationData Kind = iota + Synced + 1
	MigrationState
	Keys
	KeysAnswer
	Lookup
	LookupReply
)

// More messages between the members of a shard. Their numbers on the wire follow Synced.
const (
	Standing Kind = iota + LookupReply + 1
	Offer
)

// Values of Message.Code.
const (
	// Ready and Failed are flags of a MigrationState.
	Ready, Failed = 2, 4
	// Migrating and Purging are types of Keys: those that MIGRATE sends, and those that the target
	// must delete.
	Migrating, Purging = 1, 2
	// InProgress and Taken are outcomes in a KeysAnswer.
	InProgress, Taken = 0, 1
	// Absent and SlotEmpty are results in a LookupReply.
	Absent, SlotEmpty = 2, 3
)

// Message is a message of replication or slot migration, without its keys and values. Each kind
// uses the fields that it has on the wire.
type Message struct {
	Kind   Kind
	Sender wire.NodeID
	Boot   uint64

	Epoch                                   uint64
	Stamp                                   time.Duration
	Committed, Since, SyncID, Pages, Synced uint64
	Match, Durable                          uint64
	Matched, Last                           bool
	After, Applied, End                     replication.Position

	Name topology.MigrationName
	// Number is that of an attempt, a transfer or a lookup.
	Number uint64
	// ToBoot is the boot of the receiver for which the message is meant.
	ToBoot uint64
	// Offset is the number of the stream's bytes that have been sent or received.
	Offset uint64
	Code   byte
	Slot   slots.Slot
	// Key is the key of a Lookup. It is empty if the key is too long for a message.
	Key string
	// Claims is set if a KeysAnswer says that the target keeps some keys of a purge.
	Claims bool
}

// Stream decodes one direction of a bus stream.
type Stream struct {
	// Peer is the sender of the latest envelope.
	Peer    wire.NodeID
	pending []byte
	// parts holds the beginning of a message that is sent in parts.
	parts []byte
}

// Feed appends the messages that the next bytes of the stream complete.
func (s *Stream) Feed(messages []Message, data []byte) []Message {
	s.pending = consume(s.pending, data, func(rest []byte) int {
		envelope, size, err := wire.Open(rest, wire.MaxFrame)
		if err != nil {
			return len(rest) // the node closes the stream
		}
		if size == 0 {
			return 0
		}
		s.Peer = envelope.Sender
		m := Message{Sender: envelope.Sender, Boot: envelope.Boot}
		if (envelope.Kind == wire.KindReplication && m.readReplication(s.unframe(envelope.Payload))) ||
			(envelope.Kind == wire.KindMigration && m.readMigration(envelope.Payload)) {
			messages = append(messages, m)
		}
		return size
	})
	return messages
}

// consume passes pending and data to next until it takes no more bytes, and returns the rest.
func consume(pending, data []byte, next func(rest []byte) (size int)) []byte {
	rest := data
	if len(pending) > 0 {
		pending = append(pending, data...)
		rest = pending
	}
	for len(rest) > 0 {
		size := next(rest)
		if size == 0 {
			break
		}
		rest = rest[size:]
	}
	if len(rest) == 0 {
		return nil // most streams of a large cluster are idle, and need no buffer
	}
	if len(rest) == len(pending) {
		return pending
	}
	return append(pending[:0], rest...)
}

// maxHeader is more than the size of any replication message without its data.
const maxHeader = 128

// unframe returns the replication message that a frame holds or completes, or nil.
func (s *Stream) unframe(frame []byte) []byte {
	const whole, part, lastPart, size = 0, 1, 2, 3
	r := wire.NewReader(frame)
	switch r.Uint8() {
	case whole:
		return r.Bytes(r.Len())
	case part:
		kind, _, index := r.Uint8(), r.Uvarint(), r.Uvarint()
		if kind == size || index == 0 {
			s.parts = s.parts[:0]
		}
		s.parts = append(s.parts, r.Bytes(min(r.Len(), maxHeader-len(s.parts)))...)
		if kind == lastPart {
			return s.parts
		}
	}
	return nil
}

func (m *Message) readReplication(payload []byte) bool {
	r := wire.NewReader(payload)
	position := func() replication.Position { return replication.Position{Epoch: r.Uvarint(), Number: r.Uvarint()} }
	m.Kind = Kind(r.Uint8())
	m.Epoch = r.Uvarint()
	m.Stamp = time.Duration(r.Uvarint())
	switch m.Kind {
	case Beacon:
		m.Committed = r.Uvarint()
	case Entries, Page:
		m.Committed = r.Uvarint()
		m.SyncID = r.Uvarint()
		m.Pages = r.Uvarint()
		m.After = position()
		m.Last = m.Kind == Page && r.Bool()
	case Yield:
		m.Since = r.Uvarint()
	case State:
		m.Since = r.Uvarint()
		_ = r.Uvarint() // moves
		m.Matched = r.Bool()
		m.SyncID = r.Uvarint()
		m.Pages = r.Uvarint()
		m.Match = r.Uvarint()
		m.Durable = r.Uvarint()
		m.Applied = position()
		m.End = position()
	case Sync, Synced:
		m.SyncID = r.Uvarint()
		m.Synced = r.Uvarint()
	case Synced + 1:
		m.Kind = Standing
	case Synced + 2:
		m.Kind = Offer
	default:
		return false
	}
	return r.Err() == nil
}

func (m *Message) readMigration(payload []byte) bool {
	r := wire.NewReader(payload)
	m.Kind = Kind(r.Uint8()) + Synced
	switch m.Kind {
	case MigrationData, MigrationState:
		copy(m.Name[:], r.Bytes(len(m.Name)))
		m.Number = r.Uvarint()
		m.Offset = r.Uvarint()
		if m.Kind == MigrationState {
			m.Code = r.Uint8()
		}
		m.Offset += uint64(r.Len())
	case Keys:
		m.Number = r.Uvarint()
		_ = r.Uvarint() // floor
		m.ToBoot = r.Uvarint()
		_ = r.Uvarint() // version
		_ = r.Uvarint() // openVersion
		m.Code = r.Uint8()
		m.Slot = slots.Slot(r.Uint16())
		m.Offset = r.Uvarint()
		m.Offset += uint64(r.Len())
	case KeysAnswer:
		m.Number = r.Uvarint()
		m.Code = r.Uint8()
		m.Offset = r.Uvarint()
		m.Claims = m.Code == Taken && r.Len() > 0
	case Lookup:
		m.Number = r.Uvarint()
		m.ToBoot = r.Uvarint()
		_ = r.Uvarint() // openVersion
		m.Slot = slots.Slot(r.Uint16())
		if size := r.Uvarint(); size == uint64(r.Len()) {
			m.Key = string(r.Bytes(r.Len()))
		}
	case LookupReply:
		m.Number = r.Uvarint()
		m.ToBoot = r.Uvarint()
		m.Code = r.Uint8()
	default:
		return false
	}
	return r.Err() == nil
}
