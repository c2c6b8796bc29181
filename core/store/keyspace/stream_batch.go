package keyspace

import "slices"

// This file has a fast path that converts the short entries of a change directly to rows. It saves
// about a third of the time to load streams from a dump.

// appendFirstEntries is appendEntries for a stream that has entries, but too few to use name lists.
func (e *streamEditor) appendFirstEntries(change []byte) (rest []byte) {
	const leastBytes = 64 // of several records
	if e.meta.count == 0 || len(change) < leastBytes || streamRecordKind(change[0]) != entryRecord {
		return change
	}
	entries := e.entries()
	var a appender
	a.open(&entries.tree)
	count, rest := a.addShortEntries(change, nil, &e.greatest, namesFrom-int(e.meta.count))
	a.close()
	e.meta.root = entries.root
	e.meta.count += int64(count)
	// If no entry was added, greatest is only an upper bound, and may be the ID of a removed entry.
	if count > 0 && e.greatest.Compare(e.meta.LastID) > 0 {
		e.meta.LastID = e.greatest
	}
	return rest
}

// addShortEntries is a fast path that adds up to most leading entry records of a well-formed change
// to a leaf of a stream's entries, while the leaf has room. The entries must be short, and have
// ascending IDs above *greatest, which it raises. They must have the names of list, a result of
// firstNames, unless that is nil. It returns the number of entries and the other records.
func (a *appender) addShortEntries(change, list []byte, greatest *StreamID, most int) (count int, rest []byte) {
	limit, at, out := a.tree.store.leafBytes, 0, len(a.leaf.data)
	if out >= limit {
		return 0, change
	}
	var names span
	copy(names[:], list)
	data := slices.Grow(a.leaf.data, limit-out+len(span{}))
	records, end := change, len(change)-len(span{})
	if len(change) < 4*len(span{}) {
		records, end = a.tree.store.padded(change), len(change)
	}
	for ; at < end && count < most && streamRecordKind(records[at]) == entryRecord; count++ {
		record, row := spanAt(records, at), spanAt(data, out)
		id, from := record.recordID()
		ascends := id.Milliseconds > greatest.Milliseconds || (id.Milliseconds == greatest.Milliseconds && id.Sequence > greatest.Sequence)
		if !ascends || record[from] >= longPrefixFrom {
			break
		}
		next, start := from+1+record[from], row.putKey(2, id)
		size := row.putValues(start, record, from+1, next, &names, uint8(len(list)))
		if size == 0 || out+int(size) > limit {
			break
		}
		row[0], row[1] = start-2, size-start
		*greatest = id
		at += int(next)
		out += int(size)
	}
	a.leaf.data = data[:out]
	a.leaf.setHead(a.leaf.head() + uint16(count))
	return count, change[at:]
}

// recordID returns the ID of an entry record, and the offset after it. It is not inlined, because
// its caller has too many variables to keep those of these loops in registers.
//
//go:noinline
func (s *span) recordID() (id StreamID, next uint8) {
	id.Milliseconds, next = s.uvarint(1)
	id.Sequence, next = s.uvarint(next)
	return id, next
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
// If that is 0, it is packInterleaved. It returns the offset after the result, or 0 if the entry
// has other names.
func (s *span) putValues(to uint8, record *span, from, end uint8, list *span, listSize uint8) (next uint8) {
	s[to] = list[0]
	to++
	name := min(listSize, 1)
	for from < end {
		if listSize > 0 {
			// A short name is stored as it is encoded in a record, unless it is an integer.
			size := 1 + record[from]
			if name >= listSize || record[from] >= longPrefixFrom || !record.equal(from, list, name, size) {
				return 0
			}
			from += size
			name += size
		}
		length, word := record[from], record.word(from+1)
		if length < fixedBytes && byte(word) > '9' {
			s.copyFixed(to, record, from)
			to += 1 + length
		} else if number, ok := parseDigits(word, uint(length)); ok {
			stored, size := storedInteger(number)
			s.setWord(to, stored)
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
