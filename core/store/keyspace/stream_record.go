package keyspace

import (
	"fmt"
	"math"
	"math/bits"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// StreamChange is the Value of a ChangeStream: a sequence of records. Each record is idempotent,
// and a record about a missing group or consumer does nothing. A copy that is made while the stream
// changes therefore converges.
//
//	state             1 │ last ID │ max deleted ID │ entries added    creates the stream
//	entry             2 │ ID │ size │ length, field, length, value …  raises the last ID
//	remove entry      3 │ ID
//	trim              4 │ ID                                          removes earlier entries
//	set group         5 │ name │ last ID │ entries read + 1
//	remove group      6 │ name
//	set consumer      7 │ group │ name │ seen │ active + 1
//	remove consumer   8 │ group │ name                                and its pending entries
//	pending           9 │ group │ consumer │ count │ ID │ delivery time │ deliveries │ …
//	acknowledged     10 │ group │ count │ ID …
//
// Numbers are uvarints, an ID is two of them, and names are length-prefixed.
type StreamChange []byte

type streamRecordKind uint8

const (
	stateRecord streamRecordKind = iota + 1
	entryRecord
	removalRecord
	trimRecord
	setGroupRecord
	removeGroupRecord
	setConsumerRecord
	removeConsumerRecord
	pendingRecord
	acknowledgedRecord
)

// ReleasedConsumer is the consumer for which the entries that XNACK has released are pending.
const ReleasedConsumer = "\x00ember:released"

// MaxStreamEntry is the maximum total size in bytes of an entry's fields and values.
const MaxStreamEntry = MaxStringLength - 1<<10

func appendID(dst []byte, id StreamID) []byte {
	return wire.AppendUvarint(wire.AppendUvarint(dst, id.Milliseconds), id.Sequence)
}

func readID(r *wire.Reader) StreamID { return StreamID{r.Uvarint(), r.Uvarint()} }

func (c *StreamChange) begin(kind streamRecordKind) []byte { return append(*c, byte(kind)) }

// State sets the stream's metadata, creating the stream if necessary.
func (c *StreamChange) State(s StreamState) {
	*c = wire.AppendUvarint(appendID(appendID(c.begin(stateRecord), s.LastID), s.MaxDeletedID), s.Added)
}

// Entry adds an entry. elements holds alternating fields and values.
func (c *StreamChange) Entry(id StreamID, elements [][]byte) {
	size := len(elements)
	for _, element := range elements {
		if size += len(element); len(element) >= longPrefixFrom {
			size += (bits.Len(uint(len(element))) - 1) / 7 // the further bytes of its length
		}
	}
	record := wire.AppendUvarint(c.BeginEntry(id), uint64(size))
	for _, element := range elements {
		record = AppendElement(record, element)
	}
	*c = record
}

// BeginEntry returns the change with the start of an entry record. The caller completes it with the
// size and the fields.
func (c StreamChange) BeginEntry(id StreamID) []byte { return appendID(c.begin(entryRecord), id) }

// Remove removes an entry.
func (c *StreamChange) Remove(id StreamID) { *c = appendID(c.begin(removalRecord), id) }

// Trim removes the entries before an ID.
func (c *StreamChange) Trim(id StreamID) { *c = appendID(c.begin(trimRecord), id) }

// Group sets a group's last delivered ID and its count of entries read, creating the group if
// necessary. Any negative count is stored as UnknownRead, because clients can set counters so high
// that it overflows.
func (c *StreamChange) Group(name []byte, lastID StreamID, read int64) {
	*c = wire.AppendUvarint(appendID(wire.AppendPrefixed(c.begin(setGroupRecord), name), lastID), uint64(max(read, UnknownRead))+1)
}

// RemoveGroup removes a group with its consumers and pending entries.
func (c *StreamChange) RemoveGroup(name []byte) {
	*c = wire.AppendPrefixed(c.begin(removeGroupRecord), name)
}

func (c *StreamChange) beginConsumer(kind streamRecordKind, group, name []byte) {
	*c = wire.AppendPrefixed(wire.AppendPrefixed(c.begin(kind), group), name)
}

// Consumer sets a consumer's seen and active times, creating the consumer if necessary. active is
// -1 if it never received an entry.
func (c *StreamChange) Consumer(group, name []byte, seen, active int64) {
	c.beginConsumer(setConsumerRecord, group, name)
	*c = wire.AppendUvarint(wire.AppendUvarint(*c, uint64(seen)), uint64(active)+1)
}

// RemoveConsumer removes a consumer and its pending entries.
func (c *StreamChange) RemoveConsumer(group, name []byte) {
	c.beginConsumer(removeConsumerRecord, group, name)
}

// Pending marks entries as delivered to a consumer and not yet acknowledged.
func (c *StreamChange) Pending(group, consumer []byte, entries []PendingEntry) {
	c.beginConsumer(pendingRecord, group, consumer)
	*c = wire.AppendUvarint(*c, uint64(len(entries)))
	for _, e := range entries {
		*c = wire.AppendUvarint(wire.AppendUvarint(appendID(*c, e.ID), uint64(e.Delivered)), e.Deliveries)
	}
}

// Acknowledge removes entries from a group's pending entries.
func (c *StreamChange) Acknowledge(group []byte, ids []StreamID) {
	*c = wire.AppendUvarint(wire.AppendPrefixed(c.begin(acknowledgedRecord), group), uint64(len(ids)))
	for _, id := range ids {
		*c = appendID(*c, id)
	}
}

// Cut splits the change after the last record that ends within limit bytes, but not before the end
// of the first one. Applying both parts in order equals applying the whole.
func (c StreamChange) Cut(limit int) (first, rest StreamChange) {
	if len(c) <= limit {
		return c, nil
	}
	end := 0
	for records := (streamRecords{reader: wire.NewReader(c)}); records.next(); {
		at := len(c) - records.reader.Len()
		if at > limit && end > 0 {
			break
		}
		if records.left == 0 {
			end = at
		}
	}
	return c[:end], c[end:]
}

// Wakes reports whether the change must wake clients blocked on the stream, because it adds or
// releases an entry, or removes a group.
func (c StreamChange) Wakes() bool {
	for records := (streamRecords{reader: wire.NewReader(c)}); records.next(); {
		if records.kind == entryRecord || records.kind == removeGroupRecord || string(records.consumer) == ReleasedConsumer {
			return true
		}
	}
	return false
}

// Entries reports whether the change adds entries, trims the stream, and removes single entries.
func (c StreamChange) Entries() (adds, trims, removes bool) {
	for records := (streamRecords{reader: wire.NewReader(c)}); records.next(); {
		adds, trims, removes = adds || records.kind == entryRecord, trims || records.kind == trimRecord, removes || records.kind == removalRecord
	}
	return adds, trims, removes
}

// streamRecord is a decoded record. A record about several entries is decoded as one streamRecord
// per entry. The fields that its kind does not use are left over, except for consumer and verbatim.
type streamRecord struct {
	kind            streamRecordKind
	group, consumer []byte
	id              StreamID
	fields          []byte
	state           StreamState
	// verbatim is the size and the fields of an entry that is stored in that form, or nil.
	verbatim []byte
	// read belongs to a group; seen and active belong to a consumer.
	read, seen, active int64
	// delivered and deliveries belong to a pending entry.
	delivered  int64
	deliveries uint64
}

// streamRecords reads the records of a StreamChange.
type streamRecords struct {
	scale  marks.Scale
	reader wire.Reader
	streamRecord
	// left is the number of entries that remain in the current record.
	left int
}

// next decodes the next record. It returns false at the end or on malformed input.
func (r *streamRecords) next() bool {
	if r.left > 0 {
		r.readItem()
		return r.reader.Err() == nil
	}
	if r.reader.Len() == 0 {
		return false
	}
	r.kind, r.consumer, r.verbatim = streamRecordKind(r.reader.Uint8()), nil, nil
	switch r.kind {
	case stateRecord:
		r.state = StreamState{LastID: readID(&r.reader), MaxDeletedID: readID(&r.reader), Added: r.reader.Uvarint()}
	case entryRecord:
		r.id = readID(&r.reader)
		r.readFields()
	case removalRecord, trimRecord:
		r.id = readID(&r.reader)
	case setGroupRecord, removeGroupRecord, setConsumerRecord, removeConsumerRecord, pendingRecord, acknowledgedRecord:
		r.group = r.reader.Prefixed(maxText)
		r.readGroup()
	default:
		r.reader.Fail(wire.Malformed)
	}
	return r.reader.Err() == nil
}

// readGroup decodes the rest of a record that starts with a group name.
func (r *streamRecords) readGroup() {
	switch r.kind {
	case setGroupRecord:
		r.id = readID(&r.reader)
		r.read = r.numberOrNone()
		return
	case setConsumerRecord, removeConsumerRecord, pendingRecord:
		r.consumer = r.reader.Prefixed(maxText)
	}
	switch r.kind {
	case setConsumerRecord:
		r.seen = r.number()
		r.active = r.numberOrNone()
	case pendingRecord, acknowledgedRecord:
		if r.left = r.reader.Count(math.MaxInt32, 2); r.left == 0 {
			r.reader.Fail(wire.Malformed)
		}
		r.readItem()
	}
}

func (r *streamRecords) readItem() {
	r.left--
	if r.id = readID(&r.reader); r.kind == pendingRecord {
		r.delivered, r.deliveries = r.number(), r.reader.Uvarint()
	}
}

// number reads a number that is not negative.
func (r *streamRecords) number() int64 {
	number := r.reader.Uvarint()
	if number > math.MaxInt64 {
		r.reader.Fail(wire.TooLarge)
		return 0
	}
	return int64(number)
}

// numberOrNone decodes a number of at least -1, which is encoded plus one.
func (r *streamRecords) numberOrNone() int64 {
	number := r.reader.Uvarint()
	if number > 1<<63 {
		r.reader.Fail(wire.TooLarge)
		return 0
	}
	return int64(number - 1)
}

func (r *streamRecords) readFields() {
	before := r.reader
	if r.fields = r.reader.Prefixed(maxText); len(r.fields) >= r.scale.Of(verbatimFrom) {
		r.verbatim = before.Bytes(before.Len() - r.reader.Len())
	}
	count, fields := 0, wire.NewReader(r.fields)
	for ; fields.Len() > 0; count++ {
		fields.Prefixed(maxText)
	}
	if fields.Err() != nil || count == 0 || count%2 != 0 || r.id.IsZero() {
		r.reader.Fail(wire.Malformed)
	}
}

// checkStream fails reader if the mutation's Value is not a valid StreamChange.
func checkStream(mutation *Mutation, reader *wire.Reader) {
	records := streamRecords{reader: wire.NewReader(mutation.Value)}
	if records.reader.Len() == 0 {
		reader.Fail(wire.Malformed)
	}
	for records.next() {
	}
	if records.reader.Err() != nil {
		reader.Fail(wire.Malformed)
	}
}

// String formats the record for traces and tests.
func (r *streamRecord) String() string {
	switch r.kind {
	case stateRecord:
		return fmt.Sprintf("last %v deleted %v added %d", r.state.LastID, r.state.MaxDeletedID, r.state.Added)
	case entryRecord:
		text := fmt.Sprintf("entry %v", r.id)
		for fields := wire.NewReader(r.fields); fields.Len() > 0; {
			text += fmt.Sprintf(" %q", fields.Prefixed(maxText))
		}
		return text
	case removalRecord:
		return fmt.Sprintf("remove %v", r.id)
	case trimRecord:
		return fmt.Sprintf("trim before %v", r.id)
	case setGroupRecord:
		return fmt.Sprintf("group %q at %v read %d", r.group, r.id, r.read)
	case removeGroupRecord:
		return fmt.Sprintf("remove group %q", r.group)
	case setConsumerRecord:
		return fmt.Sprintf("consumer %q of %q seen %d active %d", r.consumer, r.group, r.seen, r.active)
	case removeConsumerRecord:
		return fmt.Sprintf("remove consumer %q of %q", r.consumer, r.group)
	case pendingRecord:
		return fmt.Sprintf("%v pending for %q of %q since %d, %d times", r.id, r.consumer, r.group, r.delivered, r.deliveries)
	}
	return fmt.Sprintf("%v acknowledged by %q", r.id, r.group)
}

// describeStream formats a ChangeStream for traces and tests.
func (e *Mutation) describeStream() string {
	text, separator := fmt.Sprintf("change stream %q", e.Key), ": "
	records := streamRecords{reader: wire.NewReader(e.Value)}
	for records.next() {
		text += separator + records.String()
		separator = ", "
	}
	return text
}

// changeStream applies a ChangeStream, whose records are well-formed.
func (s *Space) changeStream(mutation *Mutation) {
	var e streamEditor
	if !e.open(s, mutation.Slot, mutation.Key) {
		return
	}
	// Only addEntry may keep memory, because other records store scratch space.
	e.keepFrom, s.store.outside.keepFrom = s.store.outside.keepFrom, 0
	if rest := e.appendEntry(mutation.Value); len(rest) > 0 {
		e.applyRecords(rest)
	}
	e.close()
}

func (e *streamEditor) applyRecords(change []byte) {
	records := streamRecords{scale: e.space.Scale(), reader: wire.NewReader(change)}
	for records.next() {
		if records.kind == acknowledgedRecord {
			e.acknowledge(&records)
			continue
		}
		if records.kind == pendingRecord && records.left >= manyPending && e.appendPending(&records) {
			continue
		}
		e.apply(&records.streamRecord)
		if records.kind == entryRecord {
			change = e.appendEntries(change[len(change)-records.reader.Len():])
			records.reader = wire.NewReader(change)
		}
	}
	if err := records.reader.Err(); err != nil {
		panic(fmt.Sprintf("keyspace: malformed stream change: %v", err))
	}
	e.closeGroup()
}

// acknowledge applies the current entry of an acknowledgedRecord together with the next ones.
func (e *streamEditor) acknowledge(records *streamRecords) {
	var room [64]StreamID
	ids := append(room[:0], records.id)
	for records.left > 0 && len(ids) < len(room) && records.next() {
		ids = append(ids, records.id)
	}
	if g := e.openGroup(records.group, false); g != nil {
		g.acknowledge(ids)
	}
}

func (e *streamEditor) apply(r *streamRecord) {
	e.exists = e.exists || r.kind == stateRecord
	if !e.exists {
		return
	}
	if r.kind < setGroupRecord {
		e.closeGroup() // so that this change's memory is not charged to the group
	}
	switch r.kind {
	case stateRecord:
		e.meta.StreamState = r.state
	case entryRecord:
		e.addEntry(r)
	case removalRecord:
		e.removeEntry(r.id)
	case trimRecord:
		e.trim(r.id)
	case removeGroupRecord:
		e.removeGroup(r.group)
	default:
		e.applyToGroup(r)
	}
}

func (e *streamEditor) applyToGroup(r *streamRecord) {
	g := e.openGroup(r.group, r.kind == setGroupRecord)
	if g == nil {
		return
	}
	switch r.kind {
	case setGroupRecord:
		g.lastID, g.read = r.id, r.read
	case setConsumerRecord:
		g.setConsumer(r.consumer, r.seen, r.active)
	case removeConsumerRecord:
		g.removeConsumer(r.consumer)
	case pendingRecord:
		g.setPending(r.consumer, r.id, r.delivered, r.deliveries)
		e.onDelivery(r)
	}
}

// onDelivery passes an entry of a pendingRecord to the cache of OldestPending.
func (e *streamEditor) onDelivery(r *streamRecord) {
	if len(e.space.oldest) > 0 {
		e.space.oldest.onDelivery(groupName{e.slot, string(e.key), string(r.group)}, delivery{r.delivered, r.id})
	}
}

// XADD IDMP keeps its state in groups with reserved names. IdempotenceGroup has a consumer for each
// setting and counter, whose seen time is the value. ProducerPrefix begins the name of a producer's
// group, which has a consumer for each idempotent ID.
const (
	IdempotenceGroup = "\x00ember:idmp"
	ProducerPrefix   = IdempotenceGroup + ":"
)

// The consumers of IdempotenceGroup.
const (
	IdempotenceDuration   = "duration"
	IdempotenceSize       = "maxsize"
	IdempotenceAdded      = "added"
	IdempotenceDuplicates = "duplicates"
)
