package rdb

import (
	"encoding/binary"
	"slices"

	"github.com/ember-cluster/ember/core/internal/decimal"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file has a fast path that converts the short entries of a stream's listpack directly to
// records. It leaves all others, and anything malformed, to streamReader.entries. It saves nearly
// a third of the time to load long streams from a dump.

const (
	// maxShortFields limits the number of fields of a short entry, and maxShortEntry their size in
	// a record, so that one byte holds that size.
	maxShortFields = 16
	maxShortEntry  = 1<<7 - 1
)

// entrySpan is a view of a short entry and the bytes after it. An offset of type uint8 needs no
// bounds check in it.
type entrySpan [1<<8 + shortBytes]byte

// entryTemplate holds the field names of a listpack as elements of a record.
type entryTemplate struct {
	names [maxShortFields][shortBytes]byte
	count int
}

// set takes the names from streamReader.shared. It returns false if no entry with them is short.
func (t *entryTemplate) set(shared [][]byte) bool {
	t.count = len(shared) / 2
	if t.count == 0 || t.count > maxShortFields {
		return false
	}
	for i := range t.count {
		name := shared[2*i]
		if len(name) >= shortBytes {
			return false
		}
		keyspace.AppendElement(t.names[i][:0], name)
	}
	return true
}

// addShortEntries converts the leading short entries of a listpack that have its fields, until the
// change is large. It always leaves an entry or the rest of one, and returns how many it has added.
func (s *streamReader) addShortEntries(first keyspace.StreamID, p *listpackCursor) (count int) {
	const maxStart = 1 + 2*binary.MaxVarintLen64 // of a record
	for len(s.change) < changeBytes && cap(p.entries)-p.at >= len(entrySpan{}) {
		source := (*entrySpan)(p.entries[p.at:cap(p.entries)])
		if source[0] != streamEntrySameFields {
			break
		}
		milliseconds, size := packedInteger(binary.LittleEndian.Uint32(source[2:]))
		from := uint8(2 + size)
		sequence, otherSize := packedInteger(binary.LittleEndian.Uint32(source[from:]))
		id := keyspace.StreamID{Milliseconds: first.Milliseconds + uint64(milliseconds), Sequence: first.Sequence + uint64(sequence)}
		ascends := id.Milliseconds > s.lastID.Milliseconds || (id.Milliseconds == s.lastID.Milliseconds && id.Sequence > s.lastID.Sequence)
		if size == 0 || otherSize == 0 || !ascends {
			break
		}
		record := slices.Grow(s.change, maxStart+len(source)).BeginEntry(id)
		target := (*entrySpan)(record[len(record):][:len(source)])
		end, written := s.template.convert(target, source, from+uint8(otherSize))
		if written == 0 || int(end) >= p.left() {
			break
		}
		s.change, s.lastID = record[:len(record)+int(written)], id
		p.at += int(end)
		count++
	}
	s.length += count
	return count
}

// convert writes the size and the fields of a record, given the offset of an entry's values. It
// returns the offset after the entry and the number of bytes written, or zeros.
func (t *entryTemplate) convert(target, source *entrySpan, from uint8) (end, to uint8) {
	to = 1
	for i := range t.names[:t.count] {
		name := &t.names[i]
		copyFixed((*[shortBytes]byte)(target[to:]), name)
		to += 1 + name[0]
		value, word := (*[shortBytes]byte)(target[to:]), binary.LittleEndian.Uint32(source[from:])
		length := byte(word) ^ 0x80
		if length < shortBytes {
			copyFixed(value, (*[shortBytes]byte)(source[from:]))
			from += length + 2
		} else if length < 2*shortBytes {
			copy(target[to:], source[from:][:1+length])
			from += length + 2
		} else if number, size := packedInteger(word); size > 0 && number >= 0 {
			length = uint8(decimal.WordLength(uint64(number)))
			binary.LittleEndian.PutUint64(value[1:], decimal.Word(uint64(number), int(length)))
			from += uint8(size)
		} else {
			return 0, 0
		}
		value[0] = length
		if to += 1 + length; to > 1+maxShortEntry {
			return 0, 0
		}
	}
	if source[from] >= 0x80 { // the count of the entry's elements
		return 0, 0
	}
	target[0] = to - 1
	return from + 2, to
}
