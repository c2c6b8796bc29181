package rdb

import (
	"encoding/binary"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// streamWriter writes a stream incrementally. It counts the listpacks in a
// first pass, because their number precedes them.
type streamWriter struct {
	stage streamStage
	// from is the ID at which the next listpack, or the next pending entries, start. packs is the
	// number of listpacks counted and not yet written.
	from  keyspace.StreamID
	packs int
	// entries is the number of entries written.
	entries int
	// group and consumer are the names of the last ones begun, or nil.
	group, consumer []byte
}

type streamStage uint8

const (
	countingPacks streamStage = iota
	writingPacks
	writingGroups
	writingPending
	writingConsumers
	writingOwnPending
)

// countedPack is the cost of counting a listpack, in bytes of work.
const countedPack = 1 << 10

// appendStream appends the next part of a stream: about limit bytes of work.
func (w *streamWriter) appendStream(e *Encoder, dst []byte, stream keyspace.StreamView, limit int) (_ []byte, done bool) {
	for start := e.work; e.work-start < limit; e.work += countedPack {
		switch w.stage {
		case countingPacks:
			if stream.Len() > 0 {
				w.packs++
				w.from = skipPack(stream, w.from)
			}
			if w.from.IsZero() {
				w.stage = writingPacks
				dst = appendLength(dst, w.packs)
			}
		case writingPacks:
			if w.packs > 0 {
				w.packs--
				dst = w.appendPack(e, dst, stream)
				continue
			}
			w.stage = writingGroups
			dst = appendID(appendLength(dst, stream.Len()), stream.LastID)
			dst = appendID(appendID(dst, stream.FirstID()), stream.MaxDeletedID)
			dst = appendNumber(dst, stream.Added)
			dst = appendLength(dst, stream.GroupCount())
		case writingGroups:
			group, more := w.nextGroup(stream)
			if !more {
				return dst, true
			}
			dst = appendID(e.appendText(dst, group.Name), group.LastID)
			dst = appendLength(appendNumber(dst, uint64(group.Read)), group.PendingCount())
			w.stage, w.group, w.consumer, w.from = writingPending, append([]byte{}, group.Name...), nil, keyspace.StreamID{}
		default:
			group, _ := stream.Group(w.group)
			dst = w.continueGroup(e, dst, group)
		}
	}
	return dst, false
}

// appendAllPacks appends a stream's listpacks at once, and then inserts their number, which saves
// the first pass. appendStream continues after them.
func (w *valueWriter) appendAllPacks(e *Encoder, dst []byte, value keyspace.Value) []byte {
	stream, start, packs := value.Stream(), len(dst), 0
	for more := stream.Len() > 0; more; more = !w.from.IsZero() {
		dst = w.appendPack(e, w.growAhead(dst, value), stream)
		w.next = w.entries
		packs++
	}
	w.stage = writingPacks
	var room [maxLengthSize]byte
	return slices.Insert(dst, start, appendLength(room[:0], packs)...)
}

// nextGroup returns the group after the last one written.
func (w *streamWriter) nextGroup(stream keyspace.StreamView) (_ keyspace.StreamGroup, more bool) {
	for group := range stream.Groups(w.group) {
		if w.group == nil || string(group.Name) != string(w.group) {
			return group, true
		}
	}
	return keyspace.StreamGroup{}, false
}

// continueGroup appends some pending entries of a group or consumer, or begins the next consumer.
func (w *streamWriter) continueGroup(e *Encoder, dst []byte, group keyspace.StreamGroup) []byte {
	if w.stage != writingConsumers {
		return w.appendPending(dst, group)
	}
	for consumer := range group.Consumers(w.consumer) {
		if w.consumer == nil || string(consumer.Name) != string(w.consumer) {
			w.stage, w.consumer, w.from = writingOwnPending, append([]byte{}, consumer.Name...), keyspace.StreamID{}
			dst = binary.LittleEndian.AppendUint64(e.appendText(dst, consumer.Name), uint64(consumer.Seen))
			if e.Format.streamType() == typeStream72 {
				dst = binary.LittleEndian.AppendUint64(dst, uint64(consumer.Active))
			}
			return appendLength(dst, consumer.PendingCount())
		}
	}
	w.stage = writingGroups
	return dst
}

// pendingAtOnce is the number of pending entries that cost about as much as counting a listpack.
const pendingAtOnce = 32

// appendPending appends the next pending entries of the group, or the IDs of the consumer's.
func (w *streamWriter) appendPending(dst []byte, group keyspace.StreamGroup) []byte {
	ofGroup, left := w.stage == writingPending, pendingAtOnce
	write := func(e keyspace.PendingEntry) (more bool) {
		if left--; left < 0 {
			w.from = e.ID
			return false
		}
		if dst = appendRawID(dst, e.ID); ofGroup {
			dst = appendNumber(binary.LittleEndian.AppendUint64(dst, uint64(e.Delivered)), e.Deliveries)
		}
		return true
	}
	if ofGroup { // choosing an iterator at run time would allocate
		group.Pending(w.from)(write)
	} else {
		consumer, _ := group.Consumer(w.consumer)
		consumer.Pending(w.from)(write)
	}
	if left < 0 {
		return dst
	}
	if w.stage = writingConsumers; ofGroup {
		dst = appendLength(dst, group.ConsumerCount())
	}
	return dst
}

// packIsFull reports whether a listpack is complete with count entries of the given total size.
func packIsFull(count, size int) bool { return count == maxPackedEntries || size >= maxPackedBytes }

// skipPack returns the ID at which the listpack after the one at from starts, or 0-0 if there is
// none.
func skipPack(stream keyspace.StreamView, from keyspace.StreamID) (next keyspace.StreamID) {
	count, size := 0, 0
	for entry := range stream.Entries(from, keyspace.MaxStreamID, false) {
		if packIsFull(count, size) {
			return entry.ID
		}
		count++
		size += entry.Size()
	}
	return keyspace.StreamID{}
}

// appendPack appends the listpack that starts at w.from, which it advances as skipPack would.
func (w *streamWriter) appendPack(e *Encoder, dst []byte, stream keyspace.StreamView) []byte {
	var pack streamPack
	for entry := range stream.Entries(w.from, keyspace.MaxStreamID, false) {
		pack = newStreamPack(entry, e.pack.data)
		break
	}
	w.from = pack.addAlike(stream)
	if !w.from.IsZero() && !packIsFull(pack.count, pack.size) {
		w.from = pack.addFrom(stream, w.from)
	}
	w.entries += pack.count
	dst = appendRawID(append(dst, rawIDBytes), pack.first.ID)
	packed := pack.finish()
	if cap(packed) <= 2*maxPacked {
		e.pack.data = packed
	}
	return e.appendText(dst, packed)
}

// streamPack is a listpack of entries.
type streamPack struct {
	elements listpackWriter
	first    keyspace.StreamEntry
	// count is the number of entries, and size the sum of their sizes.
	count, size int
	// fieldsSize is the total length of the first entry's fields.
	fieldsSize int
}

// newStreamPack starts a listpack for the given first entry.
func newStreamPack(entry keyspace.StreamEntry, room []byte) streamPack {
	p := streamPack{first: entry, elements: listpackWriter{data: room[:0]}}
	p.elements.integer(0) // the number of entries; see finish
	p.elements.integer(0)
	p.elements.integer(int64(entry.Count() / 2))
	p.addFields(entry)
	p.elements.integer(0)
	return p
}

func (p *streamPack) addFields(entry keyspace.StreamEntry) {
	isField := true
	for element := range entry.Elements() {
		if isField {
			p.elements.text(element)
			p.fieldsSize += len(element)
		}
		isField = !isField
	}
}

// addAlike adds the leading entries with a fast path. It returns the ID of the next entry, or 0-0.
func (p *streamPack) addAlike(stream keyspace.StreamView) (next keyspace.StreamID) {
	const others = 4 // the elements of an entry beside its values
	pack := keyspace.EntryPack{Data: p.elements.data}
	next = stream.PackAlike(&pack, &p.first, maxPackedEntries, maxPackedBytes)
	p.elements.data, p.count, p.size = pack.Data, pack.Entries, pack.Size
	p.elements.count += pack.Entries * (others + p.first.Count()/2)
	return next
}

// addFrom adds entries until the listpack is full. It returns the ID of the next entry, or 0-0.
func (p *streamPack) addFrom(stream keyspace.StreamView, from keyspace.StreamID) (next keyspace.StreamID) {
	for entry := range stream.Entries(from, keyspace.MaxStreamID, false) {
		if packIsFull(p.count, p.size) {
			return entry.ID
		}
		p.add(&entry)
	}
	return keyspace.StreamID{}
}

// add adds an entry. It omits the field names if they match the first entry's.
func (p *streamPack) add(entry *keyspace.StreamEntry) {
	p.count++
	before, same, flags := p.elements.count, entry.SameFields(p.first), int64(0)
	if same {
		flags = streamEntrySameFields
	}
	p.elements.integer(flags)
	p.elements.integer(int64(entry.ID.Milliseconds - p.first.ID.Milliseconds))
	p.elements.integer(int64(entry.ID.Sequence - p.first.ID.Sequence))
	if same {
		p.size += p.fieldsSize + entry.EachValue(p.elements.text, p.elements.integer)
	} else {
		p.elements.integer(int64(entry.Count() / 2))
		for element := range entry.Elements() {
			p.size += len(element)
			p.elements.text(element)
		}
	}
	p.elements.integer(int64(p.elements.count - before))
}

// finish returns the listpack, which begins with the number of entries.
func (p *streamPack) finish() []byte {
	const _ = int8(maxPackedEntries) // fails to compile unless that number takes one byte
	p.elements.data[0] = byte(p.count)
	return p.elements.finish()
}
