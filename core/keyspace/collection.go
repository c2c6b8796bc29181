package keyspace

import (
	"encoding/binary"

	"github.com/ember-cluster/ember/core/slots"
)

// A collection is the value of a key that is no string. A small one is a run in the entry of its key, with no further memory. A large one has
// a root there, which leads to its trees:
//
//	entry   header │ key │ run [│ bytes of the texts outside 8 B]                     up to 2 KiB
//	entry   header │ key │ top 4 B │ members 4 B │ count 8 B │ bytes 8 B              above
//	                         │         └──► of a sorted set: a tree of the same members by their hashes, with their scores
//	                         └──► tree
//
// No collection is empty: the effect that takes the last element deletes the key.
type root struct {
	top, members uint32
	// count is the number of rows, bytes the size of the parts and of the texts outside.
	count, bytes int64
}

const (
	// rootPlace is the value's place of a large collection; that of a small one is text.
	rootPlace = number
	rootBytes = 24
	// countOffset is where a root has its count.
	countOffset = 8
	// textsBytes is the size of the field behind a run of which texts lie outside.
	textsBytes = 8
	// A large collection becomes a run again if it is one leaf, which takes at most 1/smallCollection of what a run may.
	smallCollection = 2
)

// collections are what a store has for collections beside their entries.
type collections struct {
	parts partTable
	// elementBytes is the length of all texts of elements that lie outside.
	elementBytes int64
	// collectionSizes are those that the constants say, but in tests.
	collectionSizes

	// What follows is memory for the work on one collection.

	// runScratch, leafScratch, nodeScratch and rowScratch take copies of what is changed.
	runScratch, leafScratch, nodeScratch, rowScratch []byte
	// halvesScratch takes the halves of a leaf that is divided, and behind them theirs.
	halvesScratch []byte
	// fieldScratch and nameScratch take the fields of a stream's entry.
	fieldScratch, nameScratch []byte
	// children are the leaves that a leaf was divided into, groupNumbers and hashes what is known of the rows of a run.
	children     []child
	groupNumbers []uint8
	hashes       []uint64
	// leafPath leads to the leaf that an editor has open.
	leafPath path
	located  located
	descents descents
}

// collectionSizes bound the runs in entries and in leaves, in bytes, and the inner nodes.
type collectionSizes struct{ maxRun, leafBytes, maxChildren int }

var (
	usualSizes = collectionSizes{maxRun: maxInlineValue, leafBytes: leafBytes, maxChildren: maxChildren}
	smallSizes = collectionSizes{maxRun: 100, leafBytes: 120, maxChildren: 4}
)

func readRoot(value []byte) root {
	return root{
		top:     binary.LittleEndian.Uint32(value),
		members: binary.LittleEndian.Uint32(value[4:]),
		count:   int64(binary.LittleEndian.Uint64(value[8:])),
		bytes:   int64(binary.LittleEndian.Uint64(value[16:])),
	}
}

func (r *root) write(value []byte) {
	binary.LittleEndian.PutUint32(value, r.top)
	binary.LittleEndian.PutUint32(value[4:], r.members)
	binary.LittleEndian.PutUint64(value[8:], uint64(r.count))
	binary.LittleEndian.PutUint64(value[16:], uint64(r.bytes))
}

// The record of a collection's encoding, which OBJECT ENCODING tells, is in two bits of the header.
const (
	recordShift = 10
	recordMask  = 3
)

func (h header) record() uint8 { return uint8(h >> recordShift & recordMask) }

// withRecord returns the header of the same entry with another record of its encoding.
func (h header) withRecord(record uint8) header {
	return h&^(recordMask<<recordShift) | header(record)<<recordShift
}

// withCollection returns the header of the same key with a collection for its value; length is that of the run or the root.
func (h header) withCollection(kind Type, place encoding, length int) header {
	return h&^(typeMask<<typeShift|encodingMask<<encodingShift|lengthMask<<valueShift) |
		header(kind)<<typeShift | header(place)<<encodingShift | header(length)<<valueShift
}

// runIn returns the run of a small collection, which it lends.
func (s *store) runIn(b block, h header) run {
	r := run{store: s, kind: h.kind(), data: b.inlineText(h)}
	if r.hasOutside() {
		r.data = r.data[:len(r.data)-textsBytes]
	}
	return r
}

// collectionBytes returns what a collection has beside its entry, in bytes.
func (s *store) collectionBytes(b block, h header) int64 {
	value := b.inlineText(h)
	if h.encoding() == rootPlace {
		root := readRoot(value)
		return root.bytes
	}
	if r := (run{data: value}); r.hasOutside() {
		return int64(binary.LittleEndian.Uint64(value[len(value)-textsBytes:]))
	}
	return 0
}

// releaseCollection frees what a collection has beside its entry. The parts of a large one are freed bit by bit.
func (s *store) releaseCollection(b block, h header) {
	if h.encoding() == rootPlace {
		root := readRoot(b.inlineText(h))
		s.doom(root.top)
		s.doom(root.members)
		if h.kind() == Stream {
			s.doom(readStreamRoot(b.inlineText(h)).names)
		}
		if h.hasFieldTimes() {
			times, _ := readTimes(b.inlineText(h))
			s.doom(times)
		}
		return
	}
	r := s.runIn(b, h)
	r.outsideTexts(s.releaseOutside)
}

// editor changes a collection. What it is opened for has to be closed before anything else is done with the Space.
type editor struct {
	space *Space
	slot  slots.Slot
	key   []byte
	kind  Type
	at    place
	found bool
	// large says that root counts, else it is run.
	large bool
	// times is the top of the tree of the times at which fields of a hash end, 0 if none does.
	times uint32
	run   run
	root  root
	// leafIsOpen says that run is a leaf of the large sorted set: see openLeaf.
	leafIsOpen bool
	// held is what the store's parts and elements took when the editor was opened.
	held int64
}

// held returns what all parts and texts of elements take, in bytes.
func (s *store) held() int64 { return s.parts.bytes + s.elementBytes }

// open makes a new editor that of the collection of a key, which may not be there yet. It reports false if the key has another type.
func (e *editor) open(s *Space, slot slots.Slot, key []byte, kind Type) bool {
	_, at, found := s.find(slot, key)
	return e.openAt(s, slot, key, kind, at, found)
}

// openAt is open for a key that has been looked for.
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
	if h.encoding() == rootPlace {
		e.large, e.root = true, readRoot(b.inlineText(h))
		if h.hasFieldTimes() {
			e.times, _ = readTimes(b.inlineText(h))
		}
		return true
	}
	current := s.store.runIn(b, h)
	if current.hasOutside() {
		e.run.data = append(e.run.data, current.data...)
		return true
	}
	start := h.valueOffset()
	e.run.data, e.run.inPlace, e.run.ofEntry = b[start:start+len(current.data):int(h.units())*unitBytes], true, true
	return true
}

func (e *editor) count() int {
	if e.large {
		return int(e.root.count)
	}
	return e.run.count()
}

// tree returns the tree of a large collection.
func (e *editor) tree() tree { return tree{store: &e.space.store, kind: e.kind, top: e.root.top} }

// memberTree returns the tree that finds the members of a large sorted set.
func (e *editor) memberTree() tree {
	return tree{store: &e.space.store, kind: Hash, top: e.root.members}
}

// grow makes a collection large if its run has become too long for an entry.
func (e *editor) grow() {
	e.run.regroup()
	if !e.large && len(e.run.data)+textsBytes > e.space.store.maxRun {
		e.enlarge()
	}
}

// enlarge makes a small collection large.
func (e *editor) enlarge() {
	s := &e.space.store
	e.run.leavePlace(0)
	e.large = true
	e.root = root{count: int64(e.run.count())}
	if e.kind == SortedSet {
		members := run{store: s, kind: Hash, data: append([]byte(nil), e.run.data...)}
		members.setHead(members.head() &^ flagOutside) // the texts are those of the other tree
		e.root.members = newTree(s, &members).top
	}
	e.root.top = newTree(s, &e.run).top
}

// close writes the collection back. An empty one is deleted.
func (e *editor) close() {
	e.closeLeaf()
	s := e.space
	if e.large && e.count() > 0 && e.root.top != 0 && e.times == 0 {
		e.shrink()
	}
	if e.found && !e.large && e.count() > 0 && e.writeInPlace() {
		return
	}
	e.run.leavePlace(0)
	s.store.runScratch = e.run.data[:0]
	if e.found && e.large {
		b := s.store.arena.at(*e.at.reference())
		if h := b.header(); h.encoding() == rootPlace && e.count() > 0 && h.hasFieldTimes() == (e.times != 0) {
			bytes := e.root.bytes
			e.root.bytes += s.store.held() - e.held
			e.root.write(b.inlineText(h))
			if e.times != 0 {
				s.expiry.reschedule(*e.at.reference(), b.expireAt(h), e.writeTimes(b.inlineText(h)))
			}
			s.account(e.slot, e.root.bytes-bytes)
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

// writeInPlace leaves a run in the entry that it came from, or writes it back, if that stays as large and has nothing beside it. It reports whether it did.
func (e *editor) writeInPlace() bool {
	s := e.space
	b := s.store.arena.at(*e.at.reference())
	h := b.header()
	to := h.withCollection(e.kind, text, len(e.run.data))
	if h.encoding() != text || to.units() != h.units() || e.run.hasOutside() || s.store.collectionBytes(b, h) != 0 {
		return false
	}
	if !e.run.inPlace {
		copy(b.inlineText(to), e.run.data)
		s.store.runScratch = e.run.data[:0]
	}
	b.setHeader(s.access.used(to))
	return true
}

// disown has an entry forget what else its collection has, and returns how many bytes that is. The caller has it now. When the key ends stays.
func (s *Space) disown(slot slots.Slot, b block, h header) int64 {
	bytes := s.store.collectionBytes(b, h)
	s.account(slot, -bytes)
	value := b.inlineText(h)
	if h.encoding() == rootPlace {
		if h.hasFieldTimes() {
			value = value[:keyExpiryOffset]
		}
		clear(value)
		return bytes
	}
	r := run{data: value}
	r.setHead(r.head() &^ flagOutside)
	return bytes
}

// write gives the entry its value anew. own is what the collection has beside it, in bytes.
func (e *editor) write(own int64) {
	s := e.space
	place, value := text, e.run.data
	expireAt := int64(0)
	if e.found {
		expireAt = s.store.value(*e.at.reference()).ExpireAt()
	}
	switch {
	case e.times != 0:
		e.root.bytes = own
		place, value = rootPlace, append(value[:0], make([]byte, timedRootBytes)...)
		e.root.write(value)
		binary.LittleEndian.PutUint64(value[keyExpiryOffset:], uint64(expireAt))
		expireAt = e.writeTimes(value)
	case e.large:
		e.root.bytes = own
		place, value = rootPlace, append(value[:0], make([]byte, rootBytes)...)
		e.root.write(value)
	case e.run.hasOutside():
		value = binary.LittleEndian.AppendUint64(value, uint64(own))
	}
	shape := func(h header) header {
		return h.withCollection(e.kind, place, len(value)).withExpiry(expireAt != 0)
	}
	var ref reference
	var settled bool
	if e.found {
		from := s.store.arena.header(*e.at.reference())
		ref, settled = s.reshape(e.slot, e.at.reference(), from, shape(from), expireAt, false)
	} else {
		ref, settled = s.write(e.slot, e.key, shape, 0, false)
	}
	b := s.store.arena.at(ref)
	copy(b.inlineText(b.header()), value)
	if settled {
		s.account(e.slot, own)
	} else {
		s.account(e.slot, s.store.footprint(ref))
	}
}

// shrink makes a run of a large collection that is a single leaf by now.
func (e *editor) shrink() {
	s := &e.space.store
	leaf, inner := s.part(e.root.top)
	if inner || len(leaf) > s.maxRun/smallCollection {
		return
	}
	e.run.data = append(e.run.data[:0], leaf...)
	s.freePart(e.root.top)
	if e.kind == SortedSet {
		s.freeTree(e.root.members)
	}
	e.large = false
	e.run.regroup()
}

// Encoding returns the record of a collection's encoding, 0 to 3. It is this node's own, in no effect, and 0 in what has come as a whole.
func (v Value) Encoding() uint8 { return v.header.record() }

// SetEncoding changes the record of the encoding of a key's collection.
func (s *Space) SetEncoding(slot slots.Slot, key []byte, record uint8) {
	if _, p, found := s.find(slot, key); found {
		b := s.store.arena.at(*p.reference())
		b.setHeader(b.header().withRecord(record))
	}
}
