package migration

import (
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Between the two nodes goes one stream of bytes for each attempt. It outlives the streams of the bus: what was lost with one of these is sent again.
//
//	data   1, name (20), attempt, offset in the stream, some of its bytes (the rest)
//	state  2, name (20), attempt, how many bytes have been received, flags (1)
//
// The manifest of an attempt that resumes comes in a stream the other way:
//
//	manifest  7, as data
//	receipt   8, as state
//
// A stream is cut into items. Those with effects are applied as a whole, as the source has done it.
//
//	item   kind (1), length (4), that many bytes
const (
	messageData byte = iota + 1
	messageState
	messageManifest = messageFinding + 1
	messageReceipt  = messageFinding + 2
)

const (
	// itemEffects holds effects in their binary form.
	itemEffects byte = iota + 1
	// itemPagesEnd says that no more pages follow: only effects.
	itemPagesEnd
	// itemSeal ends the stream with the digest of all keys.
	itemSeal
	// itemResume, as the first one, has the target keep what it has staged and list it.
	itemResume
	// itemManifest holds entries of a manifest, which itemPagesEnd ends.
	itemManifest
)

const itemHeader = 1 + 4

const (
	// flagDurable says that the target's disk has all pages, flagReady that the target has everything and it is committed there, flagFailed
	// that the attempt must begin anew.
	flagDurable = 1 << iota
	flagReady
	flagFailed
)

// flagAgain, in a receipt, asks for all that is not known to have arrived.
const flagAgain = 1

type message struct {
	kind    byte
	name    topology.MigrationName
	attempt uint64
	// offset is where the data belong, or how many bytes have been received.
	offset uint64
	flags  byte
	data   []byte
}

func (m *message) append(dst []byte) []byte {
	dst = append(append(dst, m.kind), m.name[:]...)
	dst = wire.AppendUvarint(wire.AppendUvarint(dst, m.attempt), m.offset)
	if m.kind == messageState || m.kind == messageReceipt {
		return append(dst, m.flags)
	}
	return append(dst, m.data...)
}

// maxMessageHeader is the most that a message with data takes beside them.
const maxMessageHeader = 1 + 20 + 10 + 10

func decodeMessage(payload []byte) (message, error) {
	reader := wire.NewReader(payload)
	m := message{kind: reader.Uint8()}
	copy(m.name[:], reader.Bytes(len(m.name)))
	m.attempt, m.offset = reader.Uvarint(), reader.Uvarint()
	switch m.kind {
	case messageData, messageManifest:
		m.data = reader.Bytes(reader.Len())
	case messageState:
		if m.flags = reader.Uint8(); m.flags >= flagFailed<<1 {
			reader.Fail(wire.Malformed)
		}
	case messageReceipt:
		if m.flags = reader.Uint8(); m.flags > flagAgain {
			reader.Fail(wire.Malformed)
		}
	default:
		reader.Fail(wire.Malformed)
	}
	return m, reader.Finish()
}
