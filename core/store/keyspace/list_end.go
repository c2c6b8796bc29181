package keyspace

import "encoding/binary"

// This file has the fast path for pushing or popping one list element. Unless a leaf must be split,
// merged or reallocated, changeEnd edits the first or last run in place. That needs no search, only
// the first or last child of each node. The result is identical to an editor's. That saves a fifth of
// the time of a push and a pop, and a third in a large list.

// listEnd locates the first or last run of a list.
type listEnd struct {
	front bool
	// above[:height] locates the run's row count in each of its ancestors, if the list is large.
	// parent is the lowest ancestor.
	above  [maxHeight]countPos
	height int
	parent step
	// block is the entry or leaf that holds the run, and start the run's offset in it.
	block         reference
	start, length int
	// at is the offset of the end element in the run, or 0 if not yet known.
	at int
	// least and most bound the run lengths at which a leaf keeps its block.
	least, most int
}

// countPos is the position of a row count in the arena.
type countPos struct{ chunk, at uint32 }

// locateEnd finds an end of the list with entry ref and header h. It reuses lastLookup if possible.
func (s *store) locateEnd(ref reference, h header, front bool) *listEnd {
	l := &s.lastLookup
	if l.ref == ref && l.end.front == front {
		return &l.end
	}
	l.ref, l.end.front, l.end.height, l.end.at = ref, front, 0, 0
	if front {
		l.end.at = headBytes
	}
	if h.encoding() == treeEncoding {
		l.end.inTree(s, binary.LittleEndian.Uint32(s.arena.slice(ref, h.valueOffset(), metaBytes)))
	} else {
		l.end.inEntry(s, ref, h)
	}
	return &l.end
}

// inEntry locates the run of a small list.
func (e *listEnd) inEntry(s *store, ref reference, h header) {
	e.block, e.start, e.length = ref, h.valueOffset(), h.valueLength()
	if binary.LittleEndian.Uint16(s.arena.slice(ref, e.start, headBytes))&flagExternal != 0 {
		e.length -= textsBytes
	}
}

// inTree locates the end run of a large list.
func (e *listEnd) inTree(s *store, node uint32) {
	height := 0
	for {
		ref := *s.nodes.references.at(int(node))
		chunk, at := s.arena.chunks[ref.chunk()].bytes, int(ref.unit())*unitBytes
		h := header(binary.LittleEndian.Uint64(chunk[at:]))
		length := h.contentLength()
		if h.encoding() != innerEncoding {
			end := headerBytes + h.valueLength()
			e.height, e.block, e.start, e.length = height, ref, nodeHeaderBytes, length
			e.least, e.most = (end+unitBytes)/2&^(unitBytes-1)-nodeHeaderBytes-unitBytes+1, min(end-nodeHeaderBytes, s.leafBytes)
			return
		}
		child := 0
		if !e.front {
			child = length - childBytes
		}
		e.parent = step{node: node, child: uint32(child) / childBytes}
		at += nodeHeaderBytes + child
		e.above[height] = countPos{chunk: uint32(ref.chunk()), at: uint32(at + 12)}
		height++
		node = binary.LittleEndian.Uint32(chunk[at+8:])
	}
}

// element returns the start and end offsets of the end element in the run.
func (e *listEnd) element(run []byte) (at, next int) {
	if e.at == 0 {
		e.at = lastElement(run)
	}
	return e.at, e.at + 1 + dataSize(run[e.at], run, e.at+1)
}

// lastElement returns the offset of the last element in a list's run.
func lastElement(run []byte) int {
	return advanceElements(run, headBytes, int(binary.LittleEndian.Uint16(run)&countMask)-1)
}

// EndText returns the first or last element of a list, which must not be empty. It caches the
// position for a directly following mutation of the same end. An integer is formatted into scratch.
func (v Value) EndText(front bool, scratch *[MaxIntegerLength]byte) []byte {
	e := v.store.locateEnd(v.ref, v.header, front)
	run := v.store.arena.slice(e.block, e.start, e.length)
	at, _ := e.element(run)
	if code := int(run[at]); code <= maxShortText {
		return run[at+1 : at+1+code : at+1+code]
	}
	return v.store.longTextOf(run[at], run[at+1:], scratch)
}

// changeEnd applies an Insert or Cut of a single element at an end of the list in place, if
// possible, and reports whether it did.
func (s *Space) changeEnd(mutation *Mutation, at place) bool {
	ref := *at.reference()
	entry := s.store.arena.at(ref)
	h := entry.header()
	if h.kind() != List {
		return false
	}
	value := entry[h.valueOffset():]
	count, large := int(binary.LittleEndian.Uint16(value)&countMask), h.encoding() == treeEncoding
	if large {
		count = int(binary.LittleEndian.Uint64(value[countOffset:]))
	}
	last, change := count, 1
	if mutation.Kind == Cut {
		last, change = count-1, -1
	}
	front := mutation.Offset == 0
	if !front && int64(mutation.Offset) != int64(last) || last == 0 {
		return false
	}
	e := s.store.locateEnd(ref, h, front)
	if !large {
		if !s.changeRun(e, mutation, at, h) {
			return false
		}
	} else {
		if !e.changeLeaf(&s.store, mutation, uint16(change)) {
			return false
		}
		binary.LittleEndian.PutUint64(value[countOffset:], uint64(count+change))
		entry.setHeader(s.access.used(h))
	}
	s.notifyCursors(mutation, change)
	return true
}

// changeRun implements changeEnd for a small list. It may move the entry to another block.
func (s *Space) changeRun(e *listEnd, mutation *Mutation, at place, h header) bool {
	r := run{store: &s.store, kind: List, data: s.store.arena.slice(e.block, e.start, e.length)}
	if r.hasExternal() {
		return false
	}
	if mutation.Kind == Insert {
		c, size := singleElement(mutation.Value)
		to := e.length
		if e.front {
			to = headBytes
		}
		return size > 0 && s.putRow(mutation.Slot, at, h, &r, row{}, to, &c, nil)
	}
	if mutation.Count != 1 {
		return false
	}
	from, to := e.element(r.data)
	copy(r.data[from:], r.data[to:])
	r.setHead(r.head() - 1)
	s.resize(mutation.Slot, at, h, e.length-(to-from))
	return true
}

// changeLeaf implements changeEnd for a large list.
func (e *listEnd) changeLeaf(s *store, mutation *Mutation, change uint16) bool {
	leaf := s.arena.at(e.block)
	h := leaf.header()
	run := leaf[e.start : e.start+max(e.length, e.most)]
	head := binary.LittleEndian.Uint16(run)
	if head&flagExternal != 0 || e.height == 0 || h.isShared() {
		return false
	}
	length := e.length
	if mutation.Kind == Cut {
		from, to := e.element(run[:length])
		length -= to - from
		if mutation.Count != 1 || length < e.least || length <= headBytes || s.mergeableSibling(e.parent, length) >= 0 {
			return false
		}
		copy(run[from:], run[to:e.length])
	} else {
		c, size := singleElement(mutation.Value)
		length += size
		if size == 0 || length < e.least || length > e.most {
			return false
		}
		e.insert(run, &c, size)
	}
	binary.LittleEndian.PutUint16(run, head+change)
	leaf.setHeader(h.withAccess(uint32(length)))
	e.countAbove(&s.arena, uint32(int16(change)))
	return true
}

// countAbove adds change to the run's row count in each ancestor.
func (e *listEnd) countAbove(a *arena, change uint32) {
	for _, above := range e.above[:e.height] {
		count := a.chunks[above.chunk].bytes[above.at:]
		binary.LittleEndian.PutUint32(count, binary.LittleEndian.Uint32(count)+change)
	}
}

// singleElement returns the only element of an Insert and the size of its row. The size is 0 if
// there are several elements or the element is long.
func singleElement(elements []byte) (c cell, size int) {
	if len(elements) == 0 || elements[0] >= longPrefixFrom || int(elements[0]) != len(elements)-1 {
		return cell{}, 0
	}
	c = cellOf(elements[1:])
	return c, 1 + int(dataSizes[c.code])
}

// insert adds an element at this end of the run, which must have room for it.
func (e *listEnd) insert(run []byte, c *cell, size int) {
	at := e.length
	if e.front {
		at = headBytes
		copy(run[at+size:], run[at:e.length])
	}
	appendRow(run[:at], List, c, nil)
}
