package migration

import (
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Each attempt has one byte stream from source to target. It outlives the streams of the bus,
// because the source retransmits what was lost with them.
//
//	data   1, name (20), attempt, stream offset, stream bytes (the rest)
//	state  2, name (20), attempt, bytes received, flags (1)
//
// A state message may also be a hint; see hint.go.
//
// In a resumed attempt, the target sends its manifest in a second stream:
//
//	manifest      7, like data
//	manifest ack  8, like state
//
// A stream is a sequence of items. The target applies an item of mutations atomically, as the
// source did.
//
//	item   kind (1), length (4), that many bytes
const (
	messageData byte = iota + 1
	messageState
	messageManifest    = messageLookupReply + 1
	messageManifestAck = messageLookupReply + 2
)

const (
	// itemMutations holds mutations in binary form.
	itemMutations byte = iota + 1
	// itemPagesEnd follows the last page. Only forwarded mutations come after it.
	itemPagesEnd
	// itemSeal ends the stream with the digest.
	itemSeal
	// itemResume, as the first item, makes the target keep its staged keys and list them.
	itemResume
	// itemManifest holds entries of a manifest, which ends with itemPagesEnd.
	itemManifest
)

const itemHeader = 1 + 4

const (
	// flagDurable means that all pages are durable at the target.
	flagDurable = 1 << iota
	// flagReady means that everything up to the seal is durable and matches the digest.
	flagReady
	// flagFailed means that the attempt must start over.
	flagFailed
)

// flagAgain, in a manifest ack, requests retransmission of all unacknowledged bytes.
const flagAgain = 1

type message struct {
	kind    byte
	name    topology.MigrationName
	attempt uint64
	// offset is the stream offset of data, or the number of bytes received.
	offset uint64
	flags  byte
	data   []byte
}

func (m *message) append(dst []byte) []byte {
	dst = append(append(dst, m.kind), m.name[:]...)
	dst = wire.AppendUvarint(wire.AppendUvarint(dst, m.attempt), m.offset)
	if m.kind == messageState || m.kind == messageManifestAck {
		return append(dst, m.flags)
	}
	return append(dst, m.data...)
}

// maxMessageHeader is the maximum size of a message without its data.
const maxMessageHeader = 1 + 20 + 10 + 10

func decodeMessage(payload []byte) (message, error) {
	reader := wire.NewReader(payload)
	m := message{kind: reader.Uint8()}
	copy(m.name[:], reader.Bytes(len(m.name)))
	m.attempt = reader.Uvarint()
	m.offset = reader.Uvarint()
	switch m.kind {
	case messageData, messageManifest:
		m.data = reader.Bytes(reader.Len())
	case messageState:
		m.flags = reader.Uint8()
		if m.flags >= flagFailed<<1 {
			reader.Fail(wire.Malformed)
		}
	case messageManifestAck:
		m.flags = reader.Uint8()
		if m.flags > flagAgain {
			reader.Fail(wire.Malformed)
		}
	default:
		reader.Fail(wire.Malformed)
	}
	return m, reader.Finish()
}
