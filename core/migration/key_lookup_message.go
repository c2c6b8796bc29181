package migration

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Where a key is takes one message each way:
//
//	inquiry  5, number, start of the receiver, version of the mark, slot (2), length of the key, its beginning (the rest)
//	finding  6, number, start of the receiver, finding (1)
const (
	messageInquiry byte = iota + messageKeysAnswer + 1
	messageFinding
)

// finding is what the source of a slot says of a key.
type finding uint8

const (
	unknown finding = iota
	// here: the source has it.
	here
	// absent: it does not, and will not get it under this mark.
	absent
	// vacant: nor any other key of the slot.
	vacant
	findings
)

// subject names a key, or those few that are as long and begin alike: keys may be longer than a message. If one of these is at the source, all count as
// being there.
type subject struct {
	size      uint64
	beginning string
}

func subjectOf(key []byte) subject {
	return subject{size: uint64(len(key)), beginning: string(key[:min(len(key), frameBytes)])}
}

type inquiryMessage struct {
	number, boot, mark uint64
	slot               slots.Slot
	subject
}

func (m *inquiryMessage) append(dst []byte) []byte {
	dst = append(dst, messageInquiry)
	for _, number := range [...]uint64{m.number, m.boot, m.mark} {
		dst = wire.AppendUvarint(dst, number)
	}
	return append(wire.AppendUvarint(wire.AppendUint16(dst, uint16(m.slot)), m.size), m.beginning...)
}

// decodeInquiry reads an inquiry behind its kind.
func decodeInquiry(reader *wire.Reader) (m inquiryMessage, err error) {
	for _, number := range [...]*uint64{&m.number, &m.boot, &m.mark} {
		*number = reader.Uvarint()
	}
	m.slot, m.size = slots.Slot(reader.Uint16()), reader.Uvarint()
	if !m.slot.Valid() || uint64(reader.Len()) != min(m.size, frameBytes) {
		reader.Fail(wire.Malformed)
	}
	m.beginning = string(reader.Bytes(reader.Len()))
	return m, reader.Finish()
}

type findingMessage struct {
	number, boot uint64
	finding      finding
}

func (m *findingMessage) append(dst []byte) []byte {
	dst = wire.AppendUvarint(wire.AppendUvarint(append(dst, messageFinding), m.number), m.boot)
	return append(dst, byte(m.finding))
}

// decodeFinding reads a finding behind its kind.
func decodeFinding(reader *wire.Reader) (m findingMessage, err error) {
	m.number, m.boot, m.finding = reader.Uvarint(), reader.Uvarint(), finding(reader.Uint8())
	if m.finding == unknown || m.finding >= findings {
		reader.Fail(wire.Malformed)
	}
	return m, reader.Finish()
}
