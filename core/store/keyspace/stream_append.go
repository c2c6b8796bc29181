package keyspace

import "bytes"

// This file has three fast paths: for the change that XADD makes, which is a state and then an
// entry with the state's last ID, and for the many entries and pending entries of a RESTORE or a
// copy. An entry must have the stream's first list of field names, as nearly all do. The stream's
// content is the same as after applying each record.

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
	if state.LastID.Compare(e.greatest) <= 0 || int(size) >= s.scale.Of(verbatimFrom) || !s.packLike(e.firstNames(), change[at:end]) {
		return change
	}
	s.entryKey.set(state.LastID)
	entries := e.entries()
	entries.append(s.entryKey.bytes(), s.fieldScratch)
	e.meta.root, e.meta.count, e.meta.StreamState, e.greatest = entries.root, e.meta.count+1, state, state.LastID
	return change[end:]
}

// appendEntries applies the leading records of a well-formed change, as long as they append such
// entries, and returns the records that remain.
func (e *streamEditor) appendEntries(change []byte) (rest []byte) {
	s := &e.space.store
	if e.meta.count < namesFrom && e.group.name == nil {
		return e.appendFirstEntries(change)
	}
	if len(change) < s.leafBytes || e.meta.names == 0 || e.group.name != nil {
		return change
	}
	s.nameScratch = append(s.nameScratch[:0], e.firstNames()...) // a new leaf may move the arena
	entries, before, limit := e.entries(), e.meta.count, min(maxElementText, s.scale.Of(verbatimFrom))
	var a appender
	for len(change) > 0 && streamRecordKind(change[0]) == entryRecord {
		id, at := idAt(change, 1)
		fields, after := cutElement(change[at:])
		if id.Compare(e.greatest) <= 0 || len(fields) >= limit || !s.packLike(s.nameScratch, fields) {
			break
		}
		if e.meta.count == before {
			a.open(&entries.tree)
		}
		s.entryKey.set(id)
		a.addTexts(s.entryKey.bytes(), s.fieldScratch)
		e.greatest = id
		var count int
		count, change = a.addShortEntries(after, s.nameScratch, &e.greatest, countMask)
		e.meta.count += 1 + int64(count)
	}
	if e.meta.count > before {
		a.close()
		if e.meta.root = entries.root; e.greatest.Compare(e.meta.LastID) > 0 {
			e.meta.LastID = e.greatest
		}
	}
	return change
}

// manyPending is the number of further entries in a pendingRecord from which appendPending pays.
const manyPending = 3

// appendPending applies the current and the following entries of a pendingRecord, as long as each
// comes after all pending entries of the group. It reports whether it has applied the last one.
func (e *streamEditor) appendPending(r *streamRecords) (done bool) {
	g := e.openGroup(r.group, false)
	if g == nil || r.id.Compare(g.greatestPending()) <= 0 {
		return false
	}
	c := g.openExisting(r.consumer)
	if c == nil {
		return false
	}
	s, key := g.store, &g.store.entryKey
	own, pending := s.dictionary(c.pending, false), g.pendingTable()
	for !done && r.id.Compare(g.greatest) > 0 {
		key.set(r.id)
		own.append(key.bytes(), nil)
		s.fieldScratch = appendPending(s.fieldScratch[:0], r.delivered, r.deliveries, r.consumer)
		pending.append(key.bytes(), s.fieldScratch)
		g.greatest = r.id
		e.onDelivery(&r.streamRecord)
		done = r.left == 0 || !r.next()
	}
	g.pending = pending.root
	g.movePending(own.root)
	return done
}

// greatestPending returns an upper bound on the IDs of the group's pending entries.
func (g *groupEditor) greatestPending() StreamID {
	if g.greatest.IsZero() {
		g.greatest = StreamGroup{groupTrees: groupTrees{store: g.store, pendingRoot: g.pending}}.LastPending()
	}
	return g.greatest
}

// addTexts appends a row to a dictionary that does not nest.
func (a *appender) addTexts(text, value []byte) {
	if r := &a.leaf; 2+len(text)+len(value) <= a.room() && max(len(text), len(value)) <= maxShortText {
		r.data = append(append(append(r.data, byte(len(text)), byte(len(value))), text...), value...)
		r.setHead(r.head() + 1)
		return
	}
	first, second := textCell(text), textCell(value)
	if first.size()+second.size() > a.room() {
		a.nextLeaf(textPrefix(text))
	}
	a.add(&first, &second)
}

// firstNames returns the number and the names of the stream's first list of names, which must
// exist. It returns nil if they are not quick to find.
func (e *streamEditor) firstNames() []byte {
	leaf, isInner := e.space.store.node(e.meta.names)
	row := leaf[headBytes:] // two codes, the list's number, the names
	if isInner || row[1] > maxShortText {
		return nil
	}
	return row[2 : 3+int(row[1])]
}

// packLike is pack for the fields of an entry with a result of firstNames. It leaves the result in
// fieldScratch, or returns false if the entry has other names.
func (s *store) packLike(list, fields []byte) bool {
	if len(list) == 0 {
		return false
	}
	names, packed := list[1:], append(s.fieldScratch[:0], list[0])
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
