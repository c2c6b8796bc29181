package migration

import (
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// A key lookup takes one message each way:
//
//	request  5, number, receiver's boot, open slot's version, slot (2), key length,
//	            key prefix (the rest)
//	reply    6, number, receiver's boot, result (1)
const (
	messageLookup byte = iota + messageKeysAnswer + 1
	messageLookupReply
)

// lookupResult is the source's answer about a key.
type lookupResult uint8

const (
	unknown lookupResult = iota
	// here means that the source has the key.
	here
	// absent means that the source lacks the key and will not get it while the slot is open.
	absent
	// slotEmpty means that the source has no keys in the slot.
	slotEmpty
	lookupResults
)

// keyPrefix identifies a key by its length and prefix, because a key may be longer than a message.
// If the source has any matching key, all of them count as present.
type keyPrefix struct {
	size   uint64
	prefix string
}

func prefixOf(key []byte) keyPrefix {
	return keyPrefix{size: uint64(len(key)), prefix: string(key[:min(len(key), frameBytes)])}
}

func (p keyPrefix) matches(key string) bool {
	return uint64(len(key)) == p.size && strings.HasPrefix(key, p.prefix)
}

type lookupRequest struct {
	number, boot, openVersion uint64
	slot                      slots.Slot
	keyPrefix
}

func (m *lookupRequest) append(dst []byte) []byte {
	dst = append(dst, messageLookup)
	for _, number := range [...]uint64{m.number, m.boot, m.openVersion} {
		dst = wire.AppendUvarint(dst, number)
	}
	return append(wire.AppendUvarint(wire.AppendUint16(dst, uint16(m.slot)), m.size), m.prefix...)
}

// decodeLookupRequest decodes the rest of a request after its kind.
func decodeLookupRequest(reader *wire.Reader) (m lookupRequest, err error) {
	for _, number := range [...]*uint64{&m.number, &m.boot, &m.openVersion} {
		*number = reader.Uvarint()
	}
	m.slot = slots.Slot(reader.Uint16())
	m.size = reader.Uvarint()
	if !m.slot.Valid() || uint64(reader.Len()) != min(m.size, frameBytes) {
		reader.Fail(wire.Malformed)
	}
	m.prefix = string(reader.Bytes(reader.Len()))
	return m, reader.Finish()
}

type lookupReply struct {
	number, boot uint64
	result       lookupResult
}

func (m *lookupReply) append(dst []byte) []byte {
	dst = wire.AppendUvarint(wire.AppendUvarint(append(dst, messageLookupReply), m.number), m.boot)
	return append(dst, byte(m.result))
}

// decodeLookupReply decodes the rest of a reply after its kind.
func decodeLookupReply(reader *wire.Reader) (m lookupReply, err error) {
	m.number = reader.Uvarint()
	m.boot = reader.Uvarint()
	m.result = lookupResult(reader.Uint8())
	if m.result == unknown || m.result >= lookupResults {
		reader.Fail(wire.Malformed)
	}
	return m, reader.Finish()
}
