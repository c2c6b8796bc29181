package keyspace

import (
	"bytes"
	"encoding/binary"
	"iter"

	"github.com/ember-cluster/ember/core/internal/decimal"
	"github.com/ember-cluster/ember/core/wire"
)

// The entries of a stream usually have the same field names, so each list of names is stored once
// and entries refer to it by number:
//
//	entry    0 │ field │ value │ field │ value …        or         n │ value │ value …
//	names    n ──► field │ field …
//
// Strings are encoded like collection elements, except that the longest are stored inline, with a
// length prefix, instead of externally.
//
// A large entry is stored verbatim, as the size and fields of its record, so that it can share its
// memory with a mutation. Its first byte is at least 0x80, which is more than any n.
const (
	// verbatimFrom is the size of fields from which an entry is stored verbatim.
	verbatimFrom = 1 << 20
	// maxNames limits a stream's name lists, and maxNamesBytes the size of each.
	maxNames      = 16
	maxNamesBytes = 512
	// A stream uses name lists only once it has namesFrom entries, because they do not pay off for
	// fewer.
	namesFrom = 16
)

func appendText(dst, text []byte) []byte {
	if len(text) > 0 && len(text) <= maxShortText && text[0] > '9' { // the common case
		return append(append(dst, byte(len(text))), text...)
	}
	var c cell
	if c.set(text); c.code == codeExternal {
		return append(wire.AppendUvarint(append(dst, codeExternal), uint64(len(text))), text...)
	}
	return c.appendData(append(dst, c.code))
}

// textAt returns the string at an offset, and the offset of the next one. An integer is formatted
// into scratch.
func textAt(data []byte, at int, scratch *[MaxIntegerLength]byte) (text []byte, next int) {
	code := data[at]
	if at++; code <= maxShortText {
		return within(data, at, int(code)), at + int(code)
	}
	if code == codeExternal {
		length, size := binary.Uvarint(data[at:])
		return within(data, at+size, int(length)), at + size + int(length)
	}
	text = (*store)(nil).longTextOf(code, data[at:], scratch) // only external strings need a store
	return text, at + dataSize(code, data, at)
}

// textEnd returns the offset after the string at an offset.
func textEnd(data []byte, at int) int {
	if code := data[at]; code < codeLongText {
		return at + 1 + int(dataSizes[code])
	}
	_, next := textAt(data, at, nil)
	return next
}

// StreamEntry is a borrowed entry of a stream.
type StreamEntry struct {
	ID StreamID
	// names holds the field names, or is nil if they are interleaved in values.
	names, values []byte
	// verbatim is set if values is the size and fields of an entry record.
	verbatim bool
}

// Elements iterates over alternating fields and values. A field and its value are valid until the
// next field.
func (e StreamEntry) Elements() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if e.verbatim {
			fields := wire.NewReader(e.values)
			fields.Uvarint()
			for fields.Len() > 0 && yield(fields.Prefixed(maxText)) {
			}
			return
		}
		var scratch [2][MaxIntegerLength]byte
		for name, at := 0, 0; at < len(e.values); {
			var text []byte
			if e.names != nil {
				text, name = textAt(e.names, name, &scratch[0])
			} else {
				text, at = textAt(e.values, at, &scratch[0])
			}
			if !yield(text) {
				return
			}
			if text, at = textAt(e.values, at, &scratch[1]); !yield(text) {
				return
			}
		}
	}
}

// EachValue calls text or integer with each value of the entry, and returns their total length. It
// is faster than Elements, because it passes on the integers that it finds stored as such.
func (e *StreamEntry) EachValue(text func([]byte), integer func(int64)) (size int) {
	if e.verbatim {
		isValue := false
		for element := range e.Elements() {
			if isValue {
				text(element)
				size += len(element)
			}
			isValue = !isValue
		}
		return size
	}
	for values, at := e.values, 0; at < len(values); {
		if e.names == nil {
			at = textEnd(values, at)
		}
		if code := values[at]; code > maxShortText && code < codeScore {
			number := int64(readNumber(code, values, at+1))
			integer(number)
			size += decimal.Length(number)
			at += 1 + int(dataSizes[code])
			continue
		}
		var value []byte
		value, at = textAt(values, at, nil)
		text(value)
		size += len(value)
	}
	return size
}

// Count returns the number of fields and values together.
func (e StreamEntry) Count() (count int) {
	if e.verbatim {
		for range e.Elements() {
			count++
		}
		return count
	}
	for at := 0; at < len(e.values); count++ {
		at = textEnd(e.values, at)
	}
	if e.names != nil {
		count *= 2
	}
	return count
}

// Size returns the total length of the fields and values. It is faster than Elements, because it
// formats no integers.
func (e StreamEntry) Size() (size int) {
	if e.verbatim {
		for element := range e.Elements() {
			size += len(element)
		}
		return size
	}
	return textsLength(e.names) + textsLength(e.values)
}

// textsLength returns the total length of a sequence of stored strings.
func textsLength(data []byte) (size int) {
	for at := 0; at < len(data); {
		switch code := data[at]; {
		case code <= maxShortText:
			size += int(code)
			at += 1 + int(code)
		case code < codeLongText:
			size += decimal.Length(int64(readNumber(code, data, at+1)))
			at += 1 + int(dataSizes[code])
		default:
			var text []byte
			text, at = textAt(data, at, nil)
			size += len(text)
		}
	}
	return size
}

// SameFields reports whether two entries have the same fields in the same order.
func (e StreamEntry) SameFields(other StreamEntry) bool {
	if e.names != nil && other.names != nil {
		return bytes.Equal(e.names, other.names)
	}
	var room [2][64]byte
	return bytes.Equal(e.appendNames(room[0][:0]), other.appendNames(room[1][:0]))
}

// appendNames appends the entry's field names in their stored form.
func (e *StreamEntry) appendNames(names []byte) []byte {
	if e.names != nil {
		return append(names, e.names...)
	}
	if !e.verbatim {
		for at := 0; at < len(e.values); {
			value := textEnd(e.values, at)
			names = append(names, e.values[at:value]...)
			at = textEnd(e.values, value)
		}
		return names
	}
	isName := true
	for element := range e.Elements() {
		if isName {
			names = appendText(names, element)
		}
		isName = !isName
	}
	return names
}

// appendFields appends alternating length-prefixed fields and values, as in an entry record.
func (e StreamEntry) appendFields(dst []byte) []byte {
	for element := range e.Elements() {
		dst = AppendElement(dst, element)
	}
	return dst
}

func (e *streamEditor) names() dictionary { return e.space.store.dictionary(e.meta.names, false) }

// pack converts the fields and values of an entry record to their stored form.
func (e *streamEditor) pack(fields []byte) []byte {
	if e.meta.count < namesFrom {
		return e.packInterleaved(fields)
	}
	s := &e.space.store
	if e.meta.names != 0 && s.packLike(e.firstNames(), fields) {
		return s.fieldScratch
	}
	packed, names := append(s.fieldScratch[:0], 0), s.nameScratch[:0]
	for r := wire.NewReader(fields); r.Len() > 0; {
		names = appendText(names, r.Prefixed(maxText))
		packed = appendText(packed, r.Prefixed(maxText))
	}
	s.fieldScratch, s.nameScratch = packed, names
	if len(names) <= maxNamesBytes {
		packed[0] = e.nameList(names)
	}
	if packed[0] == 0 {
		return e.packInterleaved(fields)
	}
	return packed
}

func (e *streamEditor) packInterleaved(fields []byte) []byte {
	packed := append(e.space.store.fieldScratch[:0], 0)
	for r := wire.NewReader(fields); r.Len() > 0; {
		packed = appendText(packed, r.Prefixed(maxText))
	}
	e.space.store.fieldScratch = packed
	return packed
}

// nameList returns the number of a name list, adding the list if necessary. It returns 0 if there
// is no room for it.
func (e *streamEditor) nameList(names []byte) uint8 {
	lists, last := e.names(), uint8(0)
	for row := range lists.from(nil) {
		last = row.Text(nil)[0]
		if bytes.Equal(row.ValueText(nil), names) {
			return last
		}
	}
	if last == maxNames {
		return 0
	}
	lists.set([]byte{last + 1}, names)
	e.meta.names = lists.root
	return last + 1
}

// entryReader decodes rows into entries. It caches the most recent name list.
type entryReader struct {
	lists  dictionary
	number uint8
	names  []byte
}

func (s StreamView) entryReader() entryReader {
	return entryReader{lists: s.store.dictionary(s.names, false)}
}

// read decodes a row into e. Returning an entry would be slower, because copying a large struct
// that was just written stalls the CPU.
func (r *entryReader) read(row Row, e *StreamEntry) {
	key, packed := row.texts()
	e.ID, e.names, e.values, e.verbatim = idOf(key), nil, packed[1:], false
	if number := packed[0]; number > maxNames {
		e.values, e.verbatim = packed, true
	} else if number != 0 {
		e.names = r.list(number)
	}
}

// list returns the name list with a number.
func (r *entryReader) list(number uint8) []byte {
	if number != r.number {
		r.load(number)
	}
	return r.names
}

func (r *entryReader) load(number uint8) {
	list, _ := r.lists.find([]byte{number})
	r.number, r.names = number, list.ValueText(nil)
}
