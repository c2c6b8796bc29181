package rdb

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// A stream's entries are stored in listpacks, each preceded by the ID of its first entry. Entries
// are encoded relative to that one:
//
//	stream     listpack count │ (ID 16 B, listpack) … │ length │ last ID │ first ID │
//	           max deleted ID │ entries added │ group count │ group …
//	group      name │ last ID │ entries read │ pending: (ID 16 B, time 8 B, count) … │
//	           consumers: (name, seen 8 B, active 8 B, ID 16 B …) …
//	listpack   live │ deleted │ field count │ field … │ 0 │ entry …
//	entry      flags │ ID deltas │ value …                         │ element count
//	           flags │ ID deltas │ field count │ (field, value) …  │ element count
//
// An entry has the second form if its fields differ from the listpack's. Redis 5.0 (typeStream5)
// omits the first ID, max deleted ID, entries added and entries read. Redis 7.0 (typeStream7) omits
// the consumers' active times. Redis 8.6 appends the state of idempotent producers to the stream,
// and Redis 8.8 the IDs that XNACK has released to each group.
const (
	streamEntryDeleted    = 1
	streamEntrySameFields = 2

	rawIDBytes = 16

	// A listpack holds up to maxPackedEntries entries or about maxPackedBytes bytes.
	maxPackedEntries = 100
	maxPackedBytes   = 4 << 10

	// changeBytes is the approximate size of each mutation produced while reading.
	changeBytes = 64 << 10
	// maxExpansion limits how much larger than a listpack its decoded entries may be. They can be
	// larger because they share their field names. A server with the default of 100 entries per
	// listpack stays below the limit.
	maxExpansion = 100
)

func appendID(dst []byte, id keyspace.StreamID) []byte {
	return appendNumber(appendNumber(dst, id.Milliseconds), id.Sequence)
}

func appendRawID(dst []byte, id keyspace.StreamID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, id.Milliseconds), id.Sequence)
}

func (r *reader) id() keyspace.StreamID {
	return keyspace.StreamID{Milliseconds: r.number(), Sequence: r.number()}
}

func (r *reader) rawID() keyspace.StreamID {
	data := r.take(rawIDBytes)
	if r.failed {
		return keyspace.StreamID{}
	}
	return keyspace.StreamID{Milliseconds: binary.BigEndian.Uint64(data), Sequence: binary.BigEndian.Uint64(data[8:])}
}

// time reads a time in Unix milliseconds and raises it to least if it is lower.
func (r *reader) time(least int64) int64 {
	return max(int64(r.uint64()), least)
}

// streamReader converts a stream into the changes that create it.
type streamReader struct {
	*reader
	kind byte
	// part, if not nil, receives all changes but the last. The others accumulate in value.
	part   func(Value)
	value  Value
	change keyspace.StreamChange
	// entry, if not nil, receives the entries instead of change.
	entry func(id keyspace.StreamID, fields [][]byte)
	// state is the stream's metadata so far. firstID, lastID and length describe the entries read.
	state           keyspace.StreamState
	firstID, lastID keyspace.StreamID
	length          int
	// shared holds the fields of a listpack, each followed by the current entry's value. own holds
	// the fields and values of an entry with other fields.
	shared, own [][]byte
	template    entryTemplate
}

// stream reads a stream.
func (r *reader) stream(kind byte, part func(Value)) Value {
	d := r.decoder
	if d == nil {
		own := *r // a copy, so that only it escapes to the heap
		s := streamReader{reader: &own, kind: kind, part: part}
		s.read()
		*r = own
		return s.value
	}
	d.reader = *r
	d.reader.node = d.node
	s := &d.stream
	s.reader, s.kind, s.shared, s.value.Changes = &d.reader, kind, d.fields[:0], d.changes[:0]
	s.read()
	value := s.value
	*r, d.node = d.reader, d.reader.node
	d.stream, d.reader = streamReader{}, reader{} // the Decoder must not keep the payload alive
	clear(d.fields[:])
	return value
}

// read reads the whole stream into s.value.
func (s *streamReader) read() {
	r, kind := s.reader, s.kind
	s.value.Kind = keyspace.Stream
	if s.part == nil { // append would grow it in many steps
		s.change = r.decoder.buffer(4*min(len(r.data), (changeBytes+maxPackedBytes)/4) + len(entrySpan{}))
	}
	s.change.State(keyspace.StreamState{}) // creates the stream
	s.head()
	s.change.State(s.state)
	names := map[string]bool{}
	for groups := r.number(); groups > 0 && !r.failed; groups-- {
		s.group(names)
	}
	if kind >= typeStream86 {
		s.producers()
	}
	s.value.Changes = append(s.value.Changes, s.change)
}

// head reads all that precedes the groups.
func (s *streamReader) head() {
	r, kind := s.reader, s.kind
	var packed listpackCursor
	for listpacks := s.number(); listpacks > 0 && !r.failed; listpacks-- {
		if r.length() != rawIDBytes {
			r.fail()
		}
		first := r.rawID()
		text := r.nodeText()
		packed.slow.slab.reset()
		if packed.open(text); !s.entries(first, &packed, maxExpansion*len(text)+changeBytes) {
			r.fail()
		}
	}
	r.number() // the length, which some servers have got wrong
	s.state.LastID = r.id()
	if s.state.Added = uint64(s.length); kind >= typeStream7 {
		r.id() // the first entry's ID, which is redundant
		s.state.MaxDeletedID = r.id()
		s.state.Added = max(r.number(), s.state.Added)
	}
	if s.lastID.Compare(s.state.LastID) > 0 {
		r.fail()
	}
}

// producers reads the IDs by which XADD IDMP recognizes repeated messages, into reserved groups.
func (s *streamReader) producers() {
	duration, size, producers := s.counter(), s.counter(), s.number()
	for left := producers; left > 0 && !s.failed; left-- {
		group := append([]byte(keyspace.ProducerPrefix), s.text()...)
		s.change.Group(group, keyspace.MaxStreamID, keyspace.UnknownRead)
		for messages := s.number(); messages > 0 && !s.failed; messages-- {
			iid, id := s.text(), s.id()
			added := int64(min(id.Milliseconds, math.MaxInt64))
			s.change.Consumer(group, iid, added, -1)
			s.change.Pending(group, iid, []keyspace.PendingEntry{{ID: id, Delivered: added, Deliveries: 1}})
			s.flush()
		}
	}
	added, duplicates := s.counter(), s.counter()
	const usual = 100 // Redis's default for both settings, which it saves with every stream
	if producers == 0 && duration == usual && size == usual {
		return
	}
	group := []byte(keyspace.IdempotenceGroup)
	s.change.Group(group, keyspace.MaxStreamID, keyspace.UnknownRead)
	s.change.Consumer(group, []byte(keyspace.IdempotenceDuration), duration, -1)
	s.change.Consumer(group, []byte(keyspace.IdempotenceSize), size, -1)
	s.change.Consumer(group, []byte(keyspace.IdempotenceAdded), added, -1)
	s.change.Consumer(group, []byte(keyspace.IdempotenceDuplicates), duplicates, -1)
}

// counter reads a number that is stored as a time, and so must not be negative.
func (r *reader) counter() int64 { return int64(min(r.number(), math.MaxInt64)) }

// flush starts a new change if the current one is large.
func (s *streamReader) flush() {
	if len(s.change) < changeBytes {
		return
	}
	s.value.Changes = append(s.value.Changes, s.change)
	if s.part == nil {
		s.change = s.decoder.buffer(changeBytes + maxPackedBytes)
		return
	}
	s.part(s.value)
	s.value.Changes, s.change = nil, s.change[:0]
}

// entries reads the entries of a listpack, whose shared field names may expand to room bytes. It
// returns false if they are malformed.
func (s *streamReader) entries(first keyspace.StreamID, p *listpackCursor, room int) bool {
	live, deleted := p.integer(), p.integer()
	shared, names := s.shared[:0], 0
	fields := p.integer()
	for ; fields > 0 && p.left() > 0; fields-- {
		field := p.text()
		shared, names = append(shared, field, nil), names+len(field)
	}
	if s.shared = shared; fields != 0 || p.integer() != 0 || live < 0 || deleted < 0 {
		return false
	}
	short := s.entry == nil && s.template.set(shared)
	for p.left() > 0 {
		if short && s.length > 0 { // such names are too short to use up room
			live -= int64(s.addShortEntries(first, p))
		}
		flags := p.integer()
		id := keyspace.StreamID{Milliseconds: first.Milliseconds + uint64(p.integer()), Sequence: first.Sequence + uint64(p.integer())}
		entry := shared
		if flags&streamEntrySameFields != 0 {
			if room -= names; room < 0 {
				return false
			}
			for i := 1; i < len(shared); i += 2 {
				shared[i] = p.text()
			}
		} else {
			entry = s.own[:0]
			for fields = p.integer(); fields > 0 && p.left() > 0; fields-- {
				entry = append(entry, p.text(), p.text())
			}
			if s.own = entry; fields != 0 {
				return false
			}
		}
		p.integer() // the entry's element count
		if flags&streamEntryDeleted != 0 {
			deleted--
			continue
		}
		live--
		if p.slow.failed || len(entry) == 0 || id.Compare(s.lastID) <= 0 {
			return false
		}
		if s.entry != nil {
			s.entry(id, entry)
		} else {
			s.change.Entry(id, entry)
		}
		s.lastID = id
		if s.length++; s.length == 1 {
			s.firstID = id
		}
		s.flush()
	}
	return live == 0 && deleted == 0 && !p.slow.failed
}

// group reads a group, whose name must not be in names.
func (s *streamReader) group(names map[string]bool) {
	r := s.reader
	name, lastID := r.text(), r.id()
	var read int64
	if s.kind >= typeStream7 {
		read = max(int64(r.number()), keyspace.UnknownRead) // it is negative after an overflow
	} else {
		read = s.estimatedRead(lastID)
	}
	if names[string(name)] {
		r.fail()
	}
	names[string(name)] = true
	s.change.Group(name, lastID, read)
	entries := r.pendingEntries()
	pending := &entries
	consumers := map[string]bool{}
	for left := r.number(); left > 0 && !r.failed; left-- {
		s.consumer(name, consumers, pending)
	}
	if s.kind >= typeStream88 {
		if count := r.number(); count > 0 {
			released := []byte(keyspace.ReleasedConsumer)
			s.change.Consumer(name, released, int64(min(count, uint64(pending.unassigned))), -1)
			s.assign(name, released, count, pending)
		}
	}
	if pending.unassigned > 0 {
		r.fail()
	}
}

// pendingEntries holds the pending entries of a group, ordered by ID.
type pendingEntries struct {
	entries []pendingEntry
	// unassigned counts the entries that no consumer has taken. next follows the last one taken.
	unassigned, next int
}

type pendingEntry struct {
	id         keyspace.StreamID
	delivered  int64
	deliveries uint64
	taken      bool
}

// pendingEntries reads the pending entries of a group, whose IDs must be distinct.
func (r *reader) pendingEntries() pendingEntries {
	const leastBytes = rawIDBytes + 8 + 1 // of a pending entry
	count := r.number()
	entries := make([]pendingEntry, 0, min(count, uint64(len(r.data)/leastBytes)))
	for ; count > 0 && !r.failed; count-- {
		entries = append(entries, pendingEntry{id: r.rawID(), delivered: r.time(0), deliveries: r.number()})
	}
	// Servers write them in order, which makes this quick.
	slices.SortFunc(entries, func(a, b pendingEntry) int { return a.id.Compare(b.id) })
	for i := 1; i < len(entries); i++ {
		if entries[i].id == entries[i-1].id {
			r.fail()
		}
	}
	return pendingEntries{entries: entries, unassigned: len(entries)}
}

// take assigns an entry to a consumer. It returns false if there is no such unassigned entry.
func (p *pendingEntries) take(id keyspace.StreamID) (keyspace.PendingEntry, bool) {
	i := p.next
	found := i < len(p.entries) && p.entries[i].id == id // one delivery has adjacent entries
	if !found {
		i, found = slices.BinarySearchFunc(p.entries, id, func(e pendingEntry, id keyspace.StreamID) int { return e.id.Compare(id) })
	}
	if !found || p.entries[i].taken {
		return keyspace.PendingEntry{}, false
	}
	e := &p.entries[i]
	e.taken = true
	p.unassigned--
	p.next = i + 1
	return keyspace.PendingEntry{ID: id, Delivered: e.delivered, Deliveries: e.deliveries}, true
}

// consumer reads a consumer and takes its entries from pending.
func (s *streamReader) consumer(group []byte, names map[string]bool, pending *pendingEntries) {
	r := s.reader
	name, seen := r.text(), r.time(0)
	active := seen
	if s.kind >= typeStream72 {
		active = r.time(-1)
	} else if len(r.activeTimes) >= 8 {
		active, r.activeTimes = max(littleEndian(r.activeTimes[:8]), -1), r.activeTimes[8:]
	}
	if names[string(name)] {
		r.fail()
	}
	names[string(name)] = true
	s.change.Consumer(group, name, seen, active)
	s.assign(group, name, r.number(), pending)
}

// assign reads the IDs of a consumer's entries, and takes them from pending.
func (s *streamReader) assign(group, name []byte, count uint64, pending *pendingEntries) {
	r := s.reader
	released := s.kind >= typeStream88 && string(name) == keyspace.ReleasedConsumer
	own := make([]keyspace.PendingEntry, 0, min(count, partElements))
	flush := func() {
		if len(own) > 0 {
			s.change.Pending(group, name, own)
			own = own[:0]
			s.flush()
		}
	}
	for i := uint64(0); i < count && !r.failed; i++ {
		e, found := pending.take(r.rawID())
		if !found {
			r.fail()
			return
		}
		if released {
			e.Delivered = int64(i) + 1 // their order
		}
		if own = append(own, e); len(own) == partElements {
			flush()
		}
	}
	flush()
}

// estimatedRead estimates a group's entries read, which older servers did not save.
func (s *streamReader) estimatedRead(id keyspace.StreamID) int64 {
	added := int64(s.length)
	switch {
	case added == 0, id.Compare(s.state.LastID) == 0:
		return added
	case id.Compare(s.firstID) < 0:
		return 0
	case id == s.firstID:
		return 1
	}
	return keyspace.UnknownRead
}
