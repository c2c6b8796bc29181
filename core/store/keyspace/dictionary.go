package keyspace

import (
	"encoding/binary"
	"iter"
)

// dictionary is a tree that maps byte strings to values, in lexicographic order. Streams are built
// from dictionaries. Rows are pairs, as in a hash, but never use the integer encoding, so
// reading them needs no scratch buffer. The separator between two leaves is the first eight bytes
// of the right leaf's first string.
type dictionary struct {
	tree
	// nests is set if each value starts with the roots of two trees that it owns.
	nests bool
}

// flagNests marks the leaves of a dictionary that nests. It reuses flagIntegers, which has no other
// meaning in a run of pairs.
const flagNests = flagIntegers

func (s *store) dictionary(root uint32, nests bool) dictionary {
	return dictionary{tree: tree{store: s, kind: Stream, root: root}, nests: nests}
}

// textCell is like cellOf, but never uses the integer encoding.
func textCell(text []byte) cell { return cell{code: textCode(len(text)), text: text} }

// textPrefix returns the first eight bytes of text as a number. It preserves order, but different
// strings may have the same prefix.
func textPrefix(text []byte) uint64 {
	switch n := len(text); {
	case n >= 8:
		return binary.BigEndian.Uint64(text)
	case n >= 4: // two halves that overlap
		return uint64(binary.BigEndian.Uint32(text))<<32 | uint64(binary.BigEndian.Uint32(text[n-4:]))<<(64-8*n)
	}
	return bigEndian(text) << (64 - 8*len(text))
}

// textBound returns the position before text or, if inclusive, after it.
func textBound(text []byte, inclusive bool) Bound {
	return Bound{order: byText, score: Score(textPrefix(text)), member: text, inclusive: inclusive}
}

// texts returns the string and the value of a dictionary's row.
func (r Row) texts() (text, value []byte) {
	if first, second := int(r.codes[0]), int(r.codes[1]); max(first, second) <= maxShortText {
		return within(r.codes, 2, first), within(r.codes, 2+first, second)
	}
	return r.Text(nil), r.ValueText(nil)
}

// following returns the next row of a dictionary's leaf, if there is one. r must be a result of
// find or following, whose capacity ends with the leaf, or the zero Row.
func (r Row) following() (Row, bool) {
	rest := r.codes[:cap(r.codes)]
	if len(rest) > 0 {
		rest = rest[advancePairs(rest, 0, 1):]
	}
	if len(rest) == 0 {
		return Row{}, false
	}
	return Row{store: r.store, codes: rest[:2]}, true
}

// find returns the row of text.
func (d *dictionary) find(text []byte) (Row, bool) {
	if d.root == 0 {
		return Row{}, false
	}
	content, isInner := d.store.node(d.root)
	if isInner {
		content = d.leafOfBound(&Bound{order: byText, score: Score(textPrefix(text)), member: text, inclusive: true})
	}
	leaf := run{store: d.store, kind: d.kind, data: content}
	w, found := leaf.findText(text)
	return leaf.asRow(w), found
}

// textPos is the row of a string in a dictionary, or the position at which to insert it. It is
// valid until that dictionary changes.
type textPos struct {
	path  path
	row   row
	found bool
}

// locate stores the position of text in at, and returns its value or nil. It lets a caller read and
// then change a row with one search.
func (d *dictionary) locate(text []byte, at *textPos) (value []byte) {
	at.found = false
	if d.root == 0 {
		return nil
	}
	at.path.height, at.path.leaf = 0, d.root
	content, isInner := d.store.node(d.root)
	if isInner {
		content = d.follow(&Bound{order: byText, score: Score(textPrefix(text)), member: text, inclusive: true}, &at.path, content)
	}
	leaf := run{store: d.store, kind: d.kind, data: content}
	if at.row, at.found = leaf.findText(text); !at.found {
		return nil
	}
	return d.store.textOf(at.row.secondCode, content[at.row.secondData:], nil)
}

// follow extends p, which ends at an inner node with the given content, as toBound would. It
// returns the content of the leaf.
func (t *tree) follow(b *Bound, p *path, content []byte) []byte {
	for isInner := true; isInner; {
		index := t.childOfBound(b, content)
		t.store.prefetchLeaf(readChild(content, index*childBytes))
		p.leaf = p.take(p.leaf, content, index)
		content, isInner = t.store.node(p.leaf)
	}
	return content
}

// set sets the value of text and reports whether text is new.
func (d *dictionary) set(text, value []byte) bool {
	var at textPos
	d.locate(text, &at)
	d.setAt(&at, text, value)
	return !at.found
}

// setAt sets the value of text, whose position locate has found.
func (d *dictionary) setAt(at *textPos, text, value []byte) {
	p, w := &at.path, at.row
	if at.found && int(w.secondCode) == len(value) && len(value) <= maxShortText && !d.store.isShared(p.leaf) {
		content, _ := d.store.node(p.leaf)
		copy(content[w.secondData:], value)
		return
	}
	first, second := cell{code: textCode(len(text)), text: text}, cell{code: textCode(len(value)), text: value}
	if d.root == 0 {
		only := run{store: d.store, kind: d.kind, data: d.store.leafScratch}
		only.clear()
		if d.nests {
			only.setHead(only.head() | flagNests)
		}
		d.insert(&only, headBytes, &first, &second)
		d.store.leafScratch = only.data
		d.tree = newTree(d.store, &only)
		return
	}
	leaf := d.edit(p)
	if !at.found {
		added := d.edge(p, w.at == leaf.start(), w.at == len(leaf.data))
		d.insert(&leaf, w.at, &first, &second)
		d.put(p, &leaf, added)
		return
	}
	first = leaf.element(&w) // keep the string's external index
	if w.secondCode == codeExternal {
		d.store.releaseExternal(uint32(readNumber(codeExternal, leaf.data, w.secondData)))
	}
	d.store.storeExternal(&second)
	d.store.rowScratch = appendRow(d.store.rowScratch[:0], d.kind, &first, &second)
	leaf.splice(w.at, w.next, d.store.rowScratch, 0, 0)
	leaf.markIfExternal(&first, &second)
	d.put(p, &leaf, inMiddle)
}

// append is like set, for a string that sorts after all others. The dictionary must not nest.
func (d *dictionary) append(text, value []byte) {
	if d.root == 0 {
		d.set(text, value)
		return
	}
	var p path
	for p.leaf = d.root; ; {
		inner, isInner := d.store.node(p.leaf)
		if !isInner {
			break
		}
		last := len(inner)/childBytes - 1
		addCountAt(inner, last, 1)
		p.leaf = p.take(p.leaf, inner, last)
	}
	leaf, size := d.edit(&p), 2+len(text)+len(value)
	room := min(cap(leaf.data), d.store.leafBytes) - len(leaf.data)
	// the common case
	if leaf.inPlace && size <= room && max(len(text), len(value)) <= maxShortText {
		leaf.data = append(append(append(leaf.data, byte(len(text)), byte(len(value))), text...), value...)
		leaf.setHead(leaf.head() + 1)
		// put would shrink the block of a new leaf
		b := d.store.arena.at(*d.store.nodes.references.at(int(p.leaf)))
		b.setHeader(b.header().withAccess(uint32(len(leaf.data))))
		return
	}
	leaf.countBefore++ // the inner nodes count the new row already
	first, second := textCell(text), textCell(value)
	if len(value) <= maxElementText && len(leaf.data)+size > d.store.leafBytes && d.appendLeaf(&p, &first, &second) {
		return
	}
	d.insert(&leaf, len(leaf.data), &first, &second)
	d.put(&p, &leaf, atEnd)
}

// appendLeaf is the part of append that puts a row into a new leaf after the last one, which p
// leads to. That is much faster than a split. It returns false if the leaf's parent has no room.
func (d *dictionary) appendLeaf(p *path, first, second *cell) bool {
	s := d.store
	if p.height == 0 || p.steps[p.height-1].index()+1 == s.maxChildren {
		return false
	}
	leaf := run{store: s, kind: d.kind, data: s.leafScratch}
	leaf.clear()
	d.insert(&leaf, headBytes, first, second)
	added := child{key: textPrefix(first.text), node: s.newNodeID(), count: 1}
	s.fillNode(added.node, text, leaf.data, max(0, s.leafBytes-len(leaf.data)))
	parent := p.steps[p.height-1]
	inner, _ := s.node(parent.node)
	addCountAt(inner, parent.index(), -1)
	s.leafScratch, s.nodeScratch = leaf.data, appendChild(append(s.nodeScratch[:0], inner...), added)
	s.writeNode(parent.node, s.nodeScratch)
	return true
}

func (d *dictionary) insert(r *run, at int, first, second *cell) {
	d.store.storeExternal(first)
	d.store.storeExternal(second)
	r.insertRow(at, first, second)
}

// remove removes the row of text and reports whether it existed.
func (d *dictionary) remove(text []byte) bool {
	var at textPos
	if d.locate(text, &at); at.found {
		d.removeAt(&at)
	}
	return at.found
}

// removeAt removes the row that locate has found.
func (d *dictionary) removeAt(at *textPos) {
	leaf := d.edit(&at.path)
	leaf.releaseRows(at.row.at, at.row.next)
	leaf.splice(at.row.at, at.row.next, nil, -1, 0)
	d.put(&at.path, &leaf, inMiddle)
}

// removeBefore removes all rows before text. It returns their number, and how many of their bytes
// await lazy freeing.
func (d *dictionary) removeBefore(text []byte) (removed int, held int64) {
	bound, start := textBound(text, false), textBound(nil, false)
	for d.root != 0 {
		end := d.toBound(&bound)
		if rows, bytes := d.cutSubtrees(0, d.before(&end), d.count()); rows > 0 {
			removed, held = removed+rows, held+bytes
			continue
		}
		p := d.toBound(&start)
		leaf := d.edit(&p)
		at, count := leaf.toBound(&bound)
		if count == 0 {
			break
		}
		more := at == len(leaf.data)
		leaf.releaseRows(leaf.start(), at)
		leaf.splice(leaf.start(), at, nil, -count, 0)
		d.put(&p, &leaf, inMiddle)
		if removed += count; !more {
			break
		}
	}
	return removed, held
}

// from iterates forward, starting at text.
func (d *dictionary) from(text []byte) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		if d.root == 0 {
			return
		}
		var start textPos
		d.locate(text, &start)
		p := &start.path
		leaf := d.leaf(p)
		for at := start.row.at; leaf.each(at, yield) && d.next(p); at = leaf.start() {
			leaf = d.leaf(p)
		}
	}
}

// backFrom iterates backward, starting at text.
func (d *dictionary) backFrom(text []byte) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		if d.root == 0 {
			return
		}
		bound := textBound(text, true)
		p := d.toBound(&bound)
		leaf := d.leaf(&p)
		_, before := leaf.toBound(&bound)
		for leaf.eachBackward(before-1, yield) && d.previous(&p) {
			leaf = d.leaf(&p)
			before = leaf.count()
		}
	}
}
