package keyspace

import "slices"

// addShortEntries is a fast path that adds the leading entry records of a well-formed change to a
// leaf of a stream's entries, while the leaf has room. The entries must be short, have the names of
// list (see firstNames), and have ascending IDs above *greatest, which it raises. It returns the
// number of entries and the other records.
func (a *appender) addShortEntries(change, list []byte, greatest *StreamID) (count int, rest []byte) {
	limit, at, out := a.tree.store.leafBytes, 0, len(a.leaf.data)
	if out >= limit {
		return 0, change
	}
	data := slices.Grow(a.leaf.data, limit-out+len(span{}))
	names := spanAt(a.tree.store.padded(list), 0)
	for ; at+len(span{}) <= len(change) && streamRecordKind(change[at]) == entryRecord; count++ {
		record, row := spanAt(change, at), spanAt(data, out)
		var id StreamID
		var from uint8
		id.Milliseconds, from = record.uvarint(1)
		id.Sequence, from = record.uvarint(from)
		ascends := id.Milliseconds > greatest.Milliseconds || id.Milliseconds == greatest.Milliseconds && id.Sequence > greatest.Sequence
		if !ascends || record[from] >= longPrefixFrom {
			break
		}
		end, start := from+1+record[from], row.putKey(2, id)
		size := row.putValues(start, record, from+1, end, names, uint8(len(list)))
		if size == 0 || out+int(size) > limit {
			break
		}
		row[0], row[1] = start-2, size-start
		*greatest = id
		at += int(end)
		out += int(size)
	}
	a.leaf.data = data[:out]
	a.leaf.setHead(a.leaf.head() + uint16(count))
	return count, change[at:]
}

// uvarint is uvarintAt for a span.
func (s *span) uvarint(at uint8) (number uint64, next uint8) {
	for shift := uint8(0); ; shift += 7 {
		b := s[at]
		number |= uint64(b&0x7f) << (shift & 63)
		if at++; b < 0x80 {
			return number, at
		}
	}
}

// putKey writes the idKey of an ID, and returns the offset after it.
func (s *span) putKey(at uint8, id StreamID) (next uint8) {
	if id.Milliseconds >= shortTimes || id.Sequence > shortSequence {
		var key idKey
		key.set(id)
		return at + uint8(copy(s[at:], key.bytes()))
	}
	s.setBigEndianWord(at, id.Milliseconds<<16|id.Sequence<<8)
	if id.Sequence == 0 {
		return at + 6
	}
	return at + 7
}

// putValues is packLike for the fields between two offsets of record, and a list of the given size.
// It returns the offset after the result, or 0 if the entry has other names.
func (s *span) putValues(to uint8, record *span, from, end uint8, list *span, listSize uint8) (next uint8) {
	s[to] = list[0]
	to++
	name := uint8(1)
	for from < end {
		// A short name is stored as it is encoded in a record, unless it is an integer.
		size := 1 + record[from]
		if name >= listSize || record[from] >= longPrefixFrom {
			return 0
		}
		for ; size > 8; size -= 8 {
			if record.word(from) != list.word(name) {
				return 0
			}
			from += 8
			name += 8
		}
		if (record.word(from)^list.word(name))<<((64-8*size)%64) != 0 {
			return 0
		}
		from += size
		name += size
		length, word := record[from], record.word(from+1)
		if length < fixedBytes && byte(word) > '9' {
			s.copyFixed(to, record, from)
			to += 1 + length
		} else if number, ok := parseDigits(word, uint(length)); ok {
			word, size = storedInteger(number)
			s.setWord(to, word)
			to += size
		} else if length < longPrefixFrom {
			to = uint8(len(appendText(s[:to], record[from+1:][:length])))
		} else { // a length that is not in its shortest form
			return 0
		}
		from += 1 + length
	}
	if name != listSize {
		return 0
	}
	return to
}
