package keyspace

import "bytes"

// This file has the fast path for the change that XADD makes: a state, and then an entry with the
// state's last ID. The entry must have the stream's first list of field names, as nearly all do.
// The result is identical to that of applying each record.

// appendEntry applies the first two records of a well-formed change, if they are such a pair, and
// returns the records that remain.
func (e *streamEditor) appendEntry(change []byte) (rest []byte) {
	if e.meta.names == 0 || e.meta.count < namesFrom || len(change) == 0 || streamRecordKind(change[0]) != stateRecord {
		return change
	}
	var state StreamState
	var idEnd, at int
	state.LastID, idEnd = idAt(change, 1)
	state.MaxDeletedID, at = idAt(change, idEnd)
	state.Added, at = uvarintAt(change, at)
	if at == len(change) || streamRecordKind(change[at]) != entryRecord || !bytes.HasPrefix(change[at+1:], change[1:idEnd]) {
		return change
	}
	s := &e.space.store
	size, at := uvarintAt(change, at+idEnd)
	end := at + int(size)
	if state.LastID.Compare(e.greatest) <= 0 || int(size) >= s.scale.Of(verbatimFrom) || !e.packLikeFirst(change[at:end]) {
		return change
	}
	s.entryKey.set(state.LastID)
	entries := e.entries()
	entries.append(s.entryKey.bytes(), s.fieldScratch)
	e.meta.root, e.meta.count, e.meta.StreamState, e.greatest = entries.root, e.meta.count+1, state, state.LastID
	return change[end:]
}

// packLikeFirst is pack for the fields of an entry with the stream's first list of names. It leaves
// the result in fieldScratch, or returns false.
func (e *streamEditor) packLikeFirst(fields []byte) bool {
	s := &e.space.store
	leaf, isInner := s.node(e.meta.names)
	row := leaf[headBytes:] // two codes, the list's number, the names
	if isInner || row[1] > maxShortText {
		return false
	}
	names, packed := row[3:3+int(row[1])], append(s.fieldScratch[:0], row[2])
	for len(fields) > 0 {
		// A short name is stored as it is encoded in a record, unless it is an integer.
		size := 1 + int(fields[0])
		if size > longPrefixFrom || size > len(names) || string(fields[:size]) != string(names[:size]) {
			return false
		}
		length, at := uvarintAt(fields, size)
		packed = appendText(packed, fields[at:at+int(length)])
		fields, names = fields[at+int(length):], names[size:]
	}
	s.fieldScratch = packed
	return len(names) == 0
}

// uvarintAt returns the well-formed uvarint at an offset, and the offset after it.
func uvarintAt(data []byte, at int) (number uint64, next int) {
	for shift := 0; ; shift += 7 {
		b := data[at]
		number |= uint64(b&0x7f) << (shift & 63)
		if at++; b < 0x80 {
			return number, at
		}
	}
}

func idAt(data []byte, at int) (id StreamID, next int) {
	id.Milliseconds, at = uvarintAt(data, at)
	id.Sequence, at = uvarintAt(data, at)
	return id, at
}
