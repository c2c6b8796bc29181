package migration

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Each transfer has its own stream. It holds the same items as that of an atomic migration, and
// ends with itemPagesEnd.
//
//	keys    3, number, floor, receiver's boot, configuration version, open slot's version,
//	           kind (1), slot (2), stream offset, stream bytes (the rest)
//	answer  4, number, outcome (1), bytes received, reason for a refusal (the rest)
//
// In the final answer to a purge, the number of the receiver's newest transfer replaces the bytes
// received, and the target's claims (claimSet) replace the reason.
const (
	messageKeys byte = iota + messageState + 1
	messageKeysAnswer
)

// transferKind says what the receiver does with the keys.
type transferKind uint8

const (
	// migrating moves keys to the target, replacing its copies.
	migrating transferKind = iota + 1
	// purging deletes the target's copies, because the source's keys are authoritative.
	purging
	// returning moves keys back to the source, which keeps those that it already has.
	returning
	transferKinds
)

// outcome is the receiver's verdict on a transfer.
type outcome uint8

const (
	// inProgress means that the keys are incomplete or not durable yet.
	inProgress outcome = iota
	// taken means that the receiver has the keys durably.
	taken
	// lost means that the receiver has dropped the transfer, which must start over.
	lost
	// refused means that the receiver has dropped the transfer and would refuse it again.
	refused
	outcomes
)

type keysMessage struct {
	number, floor, boot, version, openVersion uint64
	kind                                      transferKind
	slot                                      slots.Slot
	offset                                    uint64
	data                                      []byte
}

// maxKeysHeader is the maximum size of a message without its stream bytes.
const maxKeysHeader = 1 + 6*10 + 1 + 2

func (m *keysMessage) append(dst []byte) []byte {
	dst = append(dst, messageKeys)
	for _, number := range [...]uint64{m.number, m.floor, m.boot, m.version, m.openVersion} {
		dst = wire.AppendUvarint(dst, number)
	}
	dst = wire.AppendUint16(append(dst, byte(m.kind)), uint16(m.slot))
	return append(wire.AppendUvarint(dst, m.offset), m.data...)
}

// decodeKeys decodes the rest of a message after its kind.
func decodeKeys(reader *wire.Reader) (m keysMessage, err error) {
	for _, number := range [...]*uint64{&m.number, &m.floor, &m.boot, &m.version, &m.openVersion} {
		*number = reader.Uvarint()
	}
	m.kind = transferKind(reader.Uint8())
	m.slot = slots.Slot(reader.Uint16())
	m.offset = reader.Uvarint()
	if m.kind < migrating || m.kind >= transferKinds || !m.slot.Valid() || m.floor > m.number {
		reader.Fail(wire.Malformed)
	}
	m.data = reader.Bytes(reader.Len())
	return m, reader.Finish()
}

type keysAnswer struct {
	number   uint64
	outcome  outcome
	received uint64
	reason   string
	claims   string
}

// maxReason bounds the bytes of a refusal's reason.
const maxReason = 512

func (a *keysAnswer) append(dst []byte) []byte {
	dst = append(wire.AppendUvarint(append(dst, messageKeysAnswer), a.number), byte(a.outcome))
	dst = append(wire.AppendUvarint(dst, a.received), a.reason[:min(len(a.reason), maxReason)]...)
	return append(dst, a.claims...)
}

// decodeKeysAnswer decodes the rest of an answer after its kind.
func decodeKeysAnswer(reader *wire.Reader) (a keysAnswer, err error) {
	a.number = reader.Uvarint()
	a.outcome = outcome(reader.Uint8())
	a.received = reader.Uvarint()
	switch rest := reader.Bytes(reader.Len()); {
	case a.outcome == refused && len(rest) <= maxReason:
		a.reason = string(rest)
	case a.outcome == taken && len(rest) <= maxPurged/8:
		a.claims = string(rest)
	case a.outcome >= outcomes || len(rest) > 0:
		reader.Fail(wire.Malformed)
	}
	return a, reader.Finish()
}
