package keyspace

import (
	"bytes"
	"encoding/binary"
	"iter"
)

// StreamView is a borrowed stream, valid until the next Apply. The zero StreamView is an empty
// stream that never had an entry.
type StreamView struct {
	StreamState
	store *store
	meta  meta
	// names is the root of the dictionary of field name lists.
	names uint32
}

// Stream returns v as a stream. v must be a stream or the zero Value.
func (v Value) Stream() (s StreamView) {
	if v.store != nil {
		value := v.store.arena.at(v.ref).inlineText(v.header)
		s.store, s.meta, s.names = v.store, readMeta(value), readNames(value)
		s.read(value)
	}
	return s
}

// Len returns the number of entries.
func (s StreamView) Len() int { return int(s.meta.count) }

func (s StreamView) entries() dictionary { return s.store.dictionary(s.meta.root, false) }

// Entry returns the entry with an ID.
func (s StreamView) Entry(id StreamID) (StreamEntry, bool) {
	if s.store == nil {
		return StreamEntry{}, false
	}
	entries, key := s.entries(), id.key()
	row, found := entries.find(key.bytes())
	if !found {
		return StreamEntry{}, false
	}
	reader := s.entryReader()
	var e StreamEntry
	reader.read(row, &e)
	return e, true
}

// Entries iterates over the entries with IDs between from and to, inclusive, in descending order if
// backward is set.
func (s StreamView) Entries(from, to StreamID, backward bool) iter.Seq[StreamEntry] {
	return func(yield func(StreamEntry) bool) {
		if s.store == nil {
			return
		}
		entries, reader := s.entries(), s.entryReader()
		var e StreamEntry
		if backward {
			key := to.key()
			for row := range entries.backFrom(key.bytes()) {
				if reader.read(row, &e); e.ID.Compare(from) < 0 || !yield(e) {
					return
				}
			}
			return
		}
		key := from.key()
		for row := range entries.from(key.bytes()) {
			if reader.read(row, &e); e.ID.Compare(to) > 0 || !yield(e) {
				return
			}
		}
	}
}

// At returns the ID of the entry at index number, which must be in range.
func (s StreamView) At(number int) StreamID {
	entries := s.entries()
	return entries.idAt(number, s.Len())
}

// idAt returns the ID at index number of a dictionary of total IDs.
func (d *dictionary) idAt(number, total int) StreamID {
	p, rest := d.toRow(number, total)
	leaf := d.leaf(&p)
	return idOf(leaf.rowAt(leaf.offset(rest)).Text(nil))
}

// FirstID returns the ID of the first entry, or 0-0.
func (s StreamView) FirstID() StreamID {
	if s.Len() == 0 {
		return StreamID{}
	}
	return s.At(0)
}

// TopID returns the ID of the last entry, or 0-0. LastID may be greater.
func (s StreamView) TopID() StreamID {
	if s.Len() == 0 {
		return StreamID{}
	}
	return s.At(s.Len() - 1)
}

// CountBefore returns how many entries there are before an ID.
func (s StreamView) CountBefore(id StreamID) int {
	if s.Len() == 0 {
		return 0
	}
	entries, key := s.entries(), id.key()
	bound := textBound(key.bytes(), false)
	return entries.rank(&bound)
}

// StreamGroup is a borrowed consumer group.
type StreamGroup struct {
	Name []byte
	// LastID is the ID of the last entry delivered.
	LastID StreamID
	// Read is the number of entries delivered, or UnknownRead.
	Read int64
	groupTrees
	// bytes is groupRecord.bytes.
	bytes int64
}

// groupTrees locates the consumers and the pending entries of a group.
type groupTrees struct {
	store                     *store
	consumerRoot, pendingRoot uint32
}

func (s StreamView) groups() dictionary { return s.store.dictionary(s.meta.index, true) }

// read sets g to the group in a row. It fills g in place, because copying so large a struct would
// take longer than finding the row.
func (g *StreamGroup) read(row Row) {
	name, value := row.texts()
	record := readGroup(value)
	g.Name, g.LastID, g.Read, g.bytes = name, record.lastID, record.read, record.bytes
	g.groupTrees = groupTrees{row.store, record.consumers, record.pending}
}

// GroupCount returns the number of groups.
func (s StreamView) GroupCount() int {
	if s.store == nil {
		return 0
	}
	groups := s.groups()
	return groups.count()
}

// Group returns the group with a name.
func (s StreamView) Group(name []byte) (g StreamGroup, found bool) {
	if s.store == nil {
		return StreamGroup{}, false
	}
	groups := s.groups()
	row, found := groups.find(name)
	if found {
		g.read(row)
	}
	return g, found
}

// Groups returns the groups from a name on, in the order of their names.
func (s StreamView) Groups(from []byte) iter.Seq[StreamGroup] {
	return func(yield func(StreamGroup) bool) {
		if s.store == nil {
			return
		}
		groups := s.groups()
		for row := range groups.from(from) {
			var g StreamGroup
			if g.read(row); !yield(g) {
				return
			}
		}
	}
}

// StreamConsumer is a borrowed consumer of a group.
type StreamConsumer struct {
	Name []byte
	// Seen is when the consumer last asked for entries, and Active when it last received any, or
	// -1. Both are in Unix milliseconds.
	Seen, Active int64
	group        groupTrees
	pending      uint32
}

func (g groupTrees) consumers() dictionary { return g.store.dictionary(g.consumerRoot, true) }

func (g groupTrees) consumerOf(row Row) StreamConsumer {
	name, value := row.texts()
	c := readConsumer(value)
	return StreamConsumer{Name: name, Seen: c.seen, Active: c.active, group: g, pending: c.pending}
}

// ConsumerCount returns the number of consumers.
func (g StreamGroup) ConsumerCount() int {
	consumers := g.consumers()
	return consumers.count()
}

// Consumer returns the consumer with a name.
func (g StreamGroup) Consumer(name []byte) (StreamConsumer, bool) {
	consumers := g.consumers()
	row, found := consumers.find(name)
	if !found {
		return StreamConsumer{}, false
	}
	return g.consumerOf(row), true
}

// Consumers returns the consumers from a name on, in the order of their names.
func (g StreamGroup) Consumers(from []byte) iter.Seq[StreamConsumer] {
	return func(yield func(StreamConsumer) bool) {
		consumers := g.consumers()
		for row := range consumers.from(from) {
			if !yield(g.consumerOf(row)) {
				return
			}
		}
	}
}

// PendingEntry is an entry that was delivered but not acknowledged. The stream may no longer
// contain it.
type PendingEntry struct {
	ID StreamID
	// Consumer is the owner's name. It is borrowed.
	Consumer []byte
	// Delivered is the time of the last delivery, in Unix milliseconds. Deliveries counts the
	// deliveries.
	Delivered  int64
	Deliveries uint64
}

func (g groupTrees) pending() dictionary { return g.store.dictionary(g.pendingRoot, false) }

func pendingOf(row Row) (e PendingEntry) {
	key, value := row.texts()
	e.ID, e.Consumer = idOf(key), value[pendingBytes:]
	e.Delivered, e.Deliveries = int64(binary.LittleEndian.Uint64(value)), binary.LittleEndian.Uint64(value[8:])
	return e
}

// PendingCount returns how many entries are pending.
func (g StreamGroup) PendingCount() int {
	pending := g.pending()
	return pending.count()
}

// PendingEntry returns a pending entry.
func (g StreamGroup) PendingEntry(id StreamID) (PendingEntry, bool) {
	pending, key := g.pending(), id.key()
	row, found := pending.find(key.bytes())
	if !found {
		return PendingEntry{}, false
	}
	return pendingOf(row), true
}

// Pending returns the pending entries from an ID on.
func (g StreamGroup) Pending(from StreamID) iter.Seq[PendingEntry] {
	return func(yield func(PendingEntry) bool) {
		pending, key := g.pending(), from.key()
		for row := range pending.from(key.bytes()) {
			if !yield(pendingOf(row)) {
				return
			}
		}
	}
}

// LastPending returns the ID of the last pending entry, or 0-0 if there is none.
func (g StreamGroup) LastPending() (last StreamID) {
	pending := g.pending()
	if count := pending.count(); count > 0 {
		return pending.idAt(count-1, count)
	}
	return last
}

// PendingCount returns how many entries are pending for the consumer.
func (c StreamConsumer) PendingCount() int {
	pending := c.group.store.dictionary(c.pending, false)
	return pending.count()
}

// Pending iterates over the consumer's pending entries from the given ID on.
func (c StreamConsumer) Pending(from StreamID) iter.Seq[PendingEntry] {
	return func(yield func(PendingEntry) bool) {
		pending, key := c.group.store.dictionary(c.pending, false), from.key()
		ofGroup, found := c.group.pending(), Row{}
		for row := range pending.from(key.bytes()) {
			var ok bool
			if found, ok = ofGroup.findAfter(found, row.Text(nil)); !ok {
				panic("keyspace: a consumer's pending entry is missing from its group")
			}
			if !yield(pendingOf(found)) {
				return
			}
		}
	}
}

// findAfter is find for a string that probably follows an earlier result, as the pending entries of
// one delivery do. previous may be the zero Row.
func (d *dictionary) findAfter(previous Row, text []byte) (Row, bool) {
	if next, ok := previous.following(); ok && bytes.Equal(next.Text(nil), text) {
		return next, true
	}
	return d.find(text)
}
