package keyspace

import (
	"encoding/binary"
	"slices"
)

// rowsAtOnce limits the elements inserted into a leaf before it is written back and split.
const rowsAtOnce = 256

// insert inserts the length-prefixed elements of a mutation into a list before index number.
func (e *editor) insert(number int, elements []byte) {
	for len(elements) > 0 {
		var count int
		switch {
		case !e.large:
			count, elements = e.run.insert(e.run.offset(number), elements)
			e.grow()
		case number == e.count() && len(elements) >= e.space.store.leafBytes:
			e.appendAll(elements)
			return
		default:
			count, elements = e.insertInTree(number, elements)
		}
		number += count
	}
}

// cutElement splits well-formed length-prefixed elements after the first.
func cutElement(elements []byte) (text, rest []byte) {
	length, at := uvarintAt(elements, 0)
	return elements[at : at+int(length)], elements[at+int(length):]
}

// insert inserts elements at a byte offset until the run has grown by maxRun bytes. It returns how
// many it inserted, and the others.
func (r *run) insert(at int, elements []byte) (count int, rest []byte) {
	s := r.store
	rows := s.rowScratch[:0]
	external := false
	if len(elements) >= severalElements {
		rows, count, elements = s.leadingRows(rows, elements)
	}
	for ; len(elements) > 0 && count < rowsAtOnce && len(rows) < s.maxRun; count++ {
		var text []byte
		text, elements = cutElement(elements)
		var c cell
		c.set(text)
		s.storeExternal(&c)
		external = external || c.code == codeExternal
		rows = appendRow(rows, List, &c, nil)
	}
	s.rowScratch = rows
	r.splice(at, at, rows, count, 0)
	if external {
		r.markExternal()
	}
	return count, elements
}

// severalElements is the size of a mutation's elements from which leadingRows pays.
const severalElements = 32

// leadingRows converts the elements that the fast paths take, within the limits of run.insert. It
// writes them to the empty rows, and returns their number and the other elements.
func (s *store) leadingRows(rows, elements []byte) (_ []byte, count int, rest []byte) {
	if size, count := plainElements(elements, s.maxRun, rowsAtOnce); count > 0 {
		return append(rows, elements[:size]...), count, elements[size:]
	}
	return appendIntegerRows(rows, elements, s.maxRun, rowsAtOnce)
}

func (e *editor) insertInTree(number int, elements []byte) (count int, rest []byte) {
	t := e.tree()
	total := e.count()
	p, inLeaf := t.toRow(number, total)
	leaf := t.edit(&p)
	added := inMiddle
	switch number {
	case total:
		added = atEnd
	case 0:
		added = atStart
	}
	count, rest = leaf.insert(leaf.offset(inLeaf), elements)
	t.put(&p, &leaf, added)
	e.meta.root, e.meta.count = t.root, e.meta.count+int64(count)
	return count, rest
}

// appendAll appends many elements to a large list.
func (e *editor) appendAll(elements []byte) {
	t := e.tree()
	var a appender
	for a.open(&t); len(elements) > 0; {
		if size, count := plainElements(elements, a.room(), countMask); count > 0 {
			a.leaf.data, elements = append(a.leaf.data, elements[:size]...), elements[size:]
			a.leaf.setHead(a.leaf.head() + uint16(count))
			continue
		}
		if rest := a.addIntegers(elements); len(rest) < len(elements) {
			elements = rest
			continue
		}
		var text []byte
		text, elements = cutElement(elements)
		var c cell
		if c.set(text); c.size() > a.room() {
			a.nextLeaf(0)
		}
		a.add(&c, nil)
	}
	a.close()
	e.meta.root, e.meta.count = t.root, int64(t.count())
}

// addIntegers adds leading integers to the leaf of a list, while it has room for them. It returns
// the other elements.
func (a *appender) addIntegers(elements []byte) (rest []byte) {
	var count int
	a.leaf.data, count, rest = appendIntegerRows(a.leaf.data, elements, a.tree.store.leafBytes, countMask)
	a.leaf.setHead(a.leaf.head() + uint16(count))
	return rest
}

// appendIntegerRows is a fast path that appends up to most leading integers of up to eight digits
// to the rows of a list, while those stay within limit bytes. It returns the number of integers and
// the other elements.
func appendIntegerRows(rows, elements []byte, limit, most int) (_ []byte, count int, rest []byte) {
	const word, longest = 8, 1 + 4
	in, out := 0, len(rows)
	data := slices.Grow(rows, max(0, limit-out)+word)
	for ; count < most && in+word < len(elements) && out+longest <= limit; count++ {
		element := (*[1 + word]byte)(within(elements, in, 1+word))
		number, ok := parseDigits(binary.LittleEndian.Uint64(element[1:]), uint(element[0]))
		if !ok {
			break
		}
		row, size := storedInteger(number)
		binary.LittleEndian.PutUint64(within(data, out, word), row)
		in += 1 + int(element[0])
		out += int(size)
	}
	return data[:out], count, elements[in:]
}

// plainElements measures up to most leading elements, within room bytes, that a run encodes as a
// mutation does: short strings that cannot be integers.
func plainElements(elements []byte, room, most int) (size, count int) {
	for ; count < most && size+1 < len(elements); count++ {
		next := size + 1 + int(elements[size])
		if elements[size] >= longPrefixFrom || elements[size+1] <= '9' || next > room {
			break
		}
		size = next
	}
	return size, count
}

// cut removes count elements from a list, starting at index number.
func (e *editor) cut(number, count int) {
	if !e.large {
		e.run.cut(number, count)
		return
	}
	for count > 0 {
		t := e.tree()
		p, rest := t.toRow(number, e.count())
		leaf := t.edit(&p)
		if rest == 0 && count >= leaf.count() {
			if rows, bytes := t.cutSubtrees(number, count, e.count()); rows > 0 {
				e.held += bytes
				e.meta.root, e.meta.count = t.root, e.meta.count-int64(rows)
				count -= rows
				continue
			}
		}
		now := min(count, leaf.count()-rest)
		leaf.cut(rest, now)
		t.put(&p, &leaf, inMiddle)
		e.meta.root, e.meta.count = t.root, e.meta.count-int64(now)
		count -= now
	}
}

// cut removes count rows from a list's run, starting at index number.
func (r *run) cut(number, count int) {
	from := r.offset(number)
	to := r.advance(from, count)
	r.releaseRows(from, to)
	r.splice(from, to, nil, -count, 0)
}

// replace replaces the list element at index number.
func (e *editor) replace(number int, c *cell) {
	e.space.store.storeExternal(c)
	if !e.large {
		e.run.replace(number, c)
		e.grow()
		return
	}
	t := e.tree()
	p, rest := t.toRow(number, e.count())
	leaf := t.edit(&p)
	leaf.replace(rest, c)
	t.put(&p, &leaf, inMiddle)
	e.meta.root = t.root
}

func (r *run) replace(number int, c *cell) {
	w := r.skip(number)
	r.releaseRows(w.at, w.next)
	r.store.rowScratch = appendRow(r.store.rowScratch[:0], List, c, nil)
	r.splice(w.at, w.next, r.store.rowScratch, 0, 0)
	r.markIfExternal(c, nil)
}
