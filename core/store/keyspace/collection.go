package keyspace

import (
	"encoding/binary"

	"github.com/ember-cluster/ember/core/slots"
)

// meta is the entry value of a large collection. A collection is any value other than a string. A
// small one is stored as a run in its key's entry, and a large one in trees:
//
//	entry   header │ key │ run [│ size of external strings 8 B]            up to 2 KiB
//	entry   header │ key │ root 4 B │ index 4 B │ count 8 B │ bytes 8 B     larger
//	                         │          └──► member index of a sorted set, or time index of a hash
//	                         └──► main tree
//
// Only streams may be empty. A mutation that removes any other collection's last element deletes
// the key.
type meta struct {
	// index is the root of the second tree, or 0. In a stream that has the consumer groups.
	root, index uint32
	// count is the number of rows. bytes is the size of the nodes and external strings.
	count, bytes int64
}

const (
	// treeEncoding is the encoding of a large collection. A small one has the encoding text.
	treeEncoding = number
	metaBytes    = 24
	// countOffset is the offset of count in an encoded meta.
	countOffset = 8
	// textsBytes is the size of the field that follows a run with external strings.
	textsBytes = 8
	// A large collection turns back into a run when it is a single leaf of at most
	// maxRun/smallCollection bytes.
	smallCollection = 2
)

// collections is the part of a store that serves collections.
type collections struct {
	nodes nodeTable
	// elementBytes is the total length of all external elements.
	elementBytes int64
	// collectionSizes is defaultSizes, except in tests.
	collectionSizes

	// The remaining fields are scratch space and caches for the current operation.

	// runScratch, leafScratch, nodeScratch and rowScratch hold copies that are being edited.
	runScratch, leafScratch, nodeScratch, rowScratch []byte
	// halvesScratch is a stack that holds the halves of a leaf during recursive splits.
	halvesScratch []byte
	// fieldScratch and nameScratch hold the fields of a stream entry. fieldScratch also holds the
	// value of a pending entry, or a consumer's name.
	fieldScratch, nameScratch []byte
	// entryKey, groupValue and consumerValue are being written to a stream. Local variables would
	// be allocated.
	entryKey      idKey
	groupValue    [groupRecordBytes]byte
	consumerValue [consumerRecordBytes]byte
	// keepsFieldTimes is the value given to Space.KeepFieldTimes.
	keepsFieldTimes bool
	// groupPos is the position of a streamEditor's open group, and consumerPos its open consumer.
	groupPos    textPos
	consumerPos consumerPos
	// idScratch holds the IDs of one leaf.
	idScratch []StreamID
	// groupScratch holds a run that is being grouped.
	groupScratch []byte
	// integerScratch holds the members of a new set of integers.
	integerScratch []int64
	// paddedScratch holds the result of padded.
	paddedScratch []byte
	// children holds the leaves that result from a split.
	children []child
	// leafRows holds the rows of a run, and mergedRows those of a leaf and a batch together.
	leafRows, mergedRows []keyedRow
	batch                batch
	sorter               rowSorter
	// unindexed holds the rows that await the member index during AddNewMembers, and is otherwise
	// nil.
	unindexed *batch
	// leafPath is the path to an editor's open leaf.
	leafPath    path
	lastLookup  lastLookup
	lastExpired expiredCount
	pathCache   pathCache
}

// collectionSizes limits the bytes of a run in an entry, the bytes of a leaf, and the children of
// an inner node.
type collectionSizes struct{ maxRun, leafBytes, maxChildren int }

var (
	defaultSizes = collectionSizes{maxRun: maxInlineValue, leafBytes: leafBytes, maxChildren: maxChildren}
	smallSizes   = collectionSizes{maxRun: 100, leafBytes: 120, maxChildren: 4}
)

func readMeta(value []byte) meta {
	value = value[:metaBytes]
	return meta{
		root:  binary.LittleEndian.Uint32(value),
		index: binary.LittleEndian.Uint32(value[4:]),
		count: int64(binary.LittleEndian.Uint64(value[8:])),
		bytes: int64(binary.LittleEndian.Uint64(value[16:])),
	}
}

func (r *meta) write(value []byte) {
	value = value[:metaBytes]
	binary.LittleEndian.PutUint32(value, r.root)
	binary.LittleEndian.PutUint32(value[4:], r.index)
	binary.LittleEndian.PutUint64(value[8:], uint64(r.count))
	binary.LittleEndian.PutUint64(value[16:], uint64(r.bytes))
}

// Two header bits hold a collection's encoding hint, which OBJECT ENCODING reports.
const (
	hintShift = 10
	hintMask  = 3
)

func (h header) hint() uint8 { return uint8(h >> hintShift & hintMask) }

// withHint returns h with a different encoding hint.
func (h header) withHint(record uint8) header {
	return h&^(hintMask<<hintShift) | header(record)<<hintShift
}

// withCollection returns h with a different type, encoding and value length, and without
// headerFieldTimes.
func (h header) withCollection(kind Type, enc encoding, length int) header {
	return h&^(typeMask<<typeShift|encodingMask<<encodingShift|lengthMask<<valueShift|headerFieldTimes) |
		header(kind)<<typeShift | header(enc)<<encodingShift | header(length)<<valueShift
}

// withValueOf returns h for a copy of the value and the expiry time of another entry.
func (h header) withValueOf(from header) header {
	typed := h.withCollection(from.kind(), from.encoding(), from.valueLength())
	return typed.withExpiry(from.hasExpiry()).withHint(from.hint()) | from&headerFieldTimes
}

// runIn returns the run of a small collection. It aliases the entry.
func (s *store) runIn(b block, h header) run {
	return run{store: s, kind: h.kind(), data: b.runData(h)}
}

// runData returns the bytes of a small collection's run.
func (b block) runData(h header) []byte {
	data := withoutKeyExpiry(b.inlineText(h), h)
	if binary.LittleEndian.Uint16(data)&flagExternal != 0 {
		return data[:len(data)-textsBytes]
	}
	return data
}

// collectionBytes returns the size of a collection's nodes and external strings.
func (s *store) collectionBytes(b block, h header) int64 {
	value := withoutKeyExpiry(b.inlineText(h), h)
	if h.encoding() == treeEncoding {
		meta := readMeta(value)
		return meta.bytes
	}
	if r := (run{data: value}); r.hasExternal() {
		return int64(binary.LittleEndian.Uint64(value[len(value)-textsBytes:]))
	}
	return 0
}

// releaseCollection frees a collection's external strings and nodes. Trees are freed lazily.
func (s *store) releaseCollection(b block, h header) {
	if h.encoding() == treeEncoding {
		meta := readMeta(b.inlineText(h))
		s.freeLater(meta.root)
		s.freeLater(meta.index)
		if h.kind() == Stream {
			s.freeLater(readNames(b.inlineText(h)))
		}
		return
	}
	r := s.runIn(b, h)
	r.externalTexts(s.releaseExternal)
}

// editor modifies a collection. It must be closed before the Space is used for anything else.
type editor struct {
	space *Space
	slot  slots.Slot
	key   []byte
	kind  Type
	at    place
	found bool
	// large is set if the collection is in the trees of meta rather than in run.
	large bool
	// timed is set if fields of a hash may have expiry times.
	timed bool
	// batchesTimes makes indexTime collect the fields in the store's batch.
	batchesTimes bool
	// nextExpiry is the earliest expiry time of a large hash or its fields, or 0 if it may have changed.
	nextExpiry int64
	run        run
	meta       meta
	// leafIsOpen is set while run holds a leaf of a large sorted set; see openLeaf.
	leafIsOpen bool
	// held is the value of store.held when the editor was opened.
	held int64
}

// held returns the size in bytes of all nodes and external elements.
func (s *store) held() int64 { return s.nodes.bytes + s.elementBytes }

// open initializes a zero editor for key, which need not exist. It returns false if the key has
// another type.
func (e *editor) open(s *Space, slot slots.Slot, key []byte, kind Type) bool {
	_, at, found := s.find(slot, key)
	return e.openAt(s, slot, key, kind, at, found)
}

// openAt is like open, but takes the result of an earlier lookup.
func (e *editor) openAt(s *Space, slot slots.Slot, key []byte, kind Type, at place, found bool) bool {
	e.space, e.slot, e.key, e.kind, e.at, e.found, e.held = s, slot, key, kind, at, found, s.store.held()
	e.run.store, e.run.kind, e.run.data = &s.store, kind, s.store.runScratch[:0]
	if !found {
		e.run.clear()
		return true
	}
	b := s.store.arena.at(*e.at.reference())
	h := b.header()
	if h.kind() != kind {
		return false
	}
	e.timed = h.hasFieldTimes()
	if h.encoding() == treeEncoding {
		e.large, e.meta = true, readMeta(b.inlineText(h))
		e.nextExpiry = b.expireAt(h)
		return true
	}
	current := s.store.runIn(b, h)
	if current.hasExternal() || e.timed { // the run cannot grow in place, because other data follow it
		e.run.data = append(e.run.data, current.data...)
		return true
	}
	start := h.valueOffset()
	e.run.data, e.run.inPlace, e.run.ofEntry = b[start:start+len(current.data):int(h.units())*unitBytes], true, true
	return true
}

func (e *editor) count() int {
	if e.large {
		return int(e.meta.count)
	}
	return e.run.count()
}

// tree returns the main tree of a large collection.
func (e *editor) tree() tree { return tree{store: &e.space.store, kind: e.kind, root: e.meta.root} }

// memberTree returns the member index of a large sorted set.
func (e *editor) memberTree() tree {
	return tree{store: &e.space.store, kind: Hash, root: e.meta.index}
}

// grow converts the collection to a tree if its run no longer fits in an entry.
func (e *editor) grow() {
	e.run.regroup()
	if !e.large && len(e.run.data)+textsBytes > e.space.store.maxRun {
		e.enlarge()
	}
}

// enlarge converts a small collection to a tree.
func (e *editor) enlarge() {
	s := &e.space.store
	e.run.copyOut(0)
	e.large = true
	e.meta = meta{count: int64(e.run.count())}
	if e.kind == SortedSet {
		members := run{store: s, kind: Hash, data: append([]byte(nil), e.run.data...)}
		members.setHead(members.head() &^ flagExternal) // the main tree owns the external strings
		e.meta.index = newTree(s, &members).root
	}
	if e.timed {
		e.indexTimes()
	}
	e.meta.root = newTree(s, &e.run).root
}

// close writes the collection back, or deletes the key if the collection is empty.
func (e *editor) close() {
	e.closeLeaf()
	s := e.space
	if e.large && e.count() > 0 && e.meta.root != 0 {
		e.shrink()
	}
	if e.found && !e.large && !e.timed && e.count() > 0 && e.writeInPlace() {
		return
	}
	e.run.copyOut(0)
	s.store.runScratch = e.run.data[:0]
	if e.found && e.large {
		b := s.store.arena.at(*e.at.reference())
		timed := e.timed && e.meta.index != 0
		if h := b.header(); h.encoding() == treeEncoding && e.count() > 0 && h.hasFieldTimes() == timed {
			bytes := e.meta.bytes
			e.meta.bytes += s.store.held() - e.held
			e.meta.write(b.inlineText(h))
			if timed && e.nextExpiry == 0 {
				s.expiry.reschedule(*e.at.reference(), b.expireAt(h), earlier(e.firstTime(), keyExpiry(b.inlineText(h))))
			}
			s.account(e.slot, e.meta.bytes-bytes)
			s.recordUse(*e.at.reference())
			return
		}
	}
	own := s.store.held() - e.held
	if e.found {
		b := s.store.arena.at(*e.at.reference())
		own += s.disown(e.slot, b, b.header())
	}
	if e.count() == 0 {
		if e.found {
			s.remove(e.slot, e.key)
		}
		return
	}
	e.write(own)
}

// writeInPlace stores the run in its existing entry, provided that this holds a run too and neither
// has external strings. It reports whether it succeeded.
func (e *editor) writeInPlace() bool {
	s := e.space
	b := s.store.arena.at(*e.at.reference())
	h := b.header()
	if h.encoding() != text || e.run.hasExternal() || s.store.collectionBytes(b, h) != 0 {
		return false
	}
	value := s.resize(e.slot, e.at, h, len(e.run.data))
	if !e.run.inPlace {
		copy(value, e.run.data)
		s.store.runScratch = e.run.data[:0]
	}
	return true
}

// disown transfers an entry's nodes and external strings to the caller and returns their size in
// bytes. The key's expiry time is preserved.
func (s *Space) disown(slot slots.Slot, b block, h header) int64 {
	bytes := s.store.collectionBytes(b, h)
	s.account(slot, -bytes)
	value := withoutKeyExpiry(b.inlineText(h), h)
	if h.encoding() == treeEncoding {
		clear(value)
		return bytes
	}
	r := run{data: value}
	r.setHead(r.head() &^ flagExternal)
	return bytes
}

// write rewrites the entry's value. own is the size of the collection's nodes and external strings.
func (e *editor) write(own int64) {
	s := e.space
	enc, value := text, e.run.data
	var old Value
	if e.found {
		old = s.store.value(*e.at.reference())
	}
	expireAt, firstTime := old.ExpireAt(), int64(0)
	if e.timed {
		firstTime = e.firstTime()
	}
	switch {
	case e.large:
		e.meta.bytes = own
		enc, value = treeEncoding, append(value[:0], make([]byte, metaBytes)...)
		e.meta.write(value)
	case e.run.hasExternal():
		value = binary.LittleEndian.AppendUint64(value, uint64(own))
	}
	var fieldTimes header
	if firstTime != 0 {
		fieldTimes = headerFieldTimes
		value = binary.LittleEndian.AppendUint64(value, uint64(expireAt))
		expireAt = earlier(expireAt, firstTime)
	}
	s.store.runScratch = value[:0]
	shape := func(h header) header {
		return h.withCollection(e.kind, enc, len(value)).withExpiry(expireAt != 0) | fieldTimes
	}
	var ref reference
	var accounted bool
	if e.found {
		ref, accounted = s.reshape(e.slot, e.at.reference(), old.header, shape(old.header), expireAt, false)
	} else {
		ref, accounted = s.write(e.slot, e.key, shape, 0, false)
	}
	b := s.store.arena.at(ref)
	copy(b.inlineText(b.header()), value)
	if firstTime != 0 && !old.HasFieldTimes() {
		s.countFieldsOnly(e.slot, ref, 1)
	}
	if accounted {
		s.account(e.slot, own)
	} else {
		s.account(e.slot, s.store.footprint(ref))
	}
}

// shrink converts a large collection to a run if only one small leaf is left.
func (e *editor) shrink() {
	s := &e.space.store
	leaf, isInner := s.node(e.meta.root)
	if isInner || len(leaf) > s.maxRun/smallCollection {
		return
	}
	e.run.data = append(e.run.data[:0], leaf...)
	s.freeNode(e.meta.root)
	if e.kind == SortedSet {
		s.freeTree(e.meta.index)
	} else if e.meta.index != 0 { // a time index may own external strings
		e.held += s.sizeOf(e.meta.index)
		s.freeLater(e.meta.index)
	}
	e.large = false
	e.run.regroup()
}

// Encoding returns a collection's encoding hint for OBJECT ENCODING, 0 to 3. The hint is local to
// the node and not part of any mutation, so it is 0 in a collection that was loaded or replicated.
func (v Value) Encoding() uint8 { return v.header.hint() }

// SetEncoding sets the encoding hint of key's collection.
func (s *Space) SetEncoding(slot slots.Slot, key []byte, record uint8) {
	if _, p, found := s.find(slot, key); found {
		b := s.store.arena.at(*p.reference())
		b.setHeader(b.header().withHint(record))
	}
}
