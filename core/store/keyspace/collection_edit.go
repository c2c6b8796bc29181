package keyspace

// set adds or updates a row: a hash's field and value, a set's member, or a sorted set's member and
// score.
func (e *editor) set(first, second *cell) {
	switch {
	case e.kind == SortedSet:
		e.setScore(first, second)
	case e.large:
		e.setInTree(e.locate(first), first, second)
	default:
		hash := uint64(0)
		if e.run.grouped() {
			hash = e.space.store.hashCell(first)
		}
		e.run.set(first, second, hash)
		e.grow()
	}
}

// locate searches for a field or member, unless the command has just done so. The result
// is valid until the next search.
func (e *editor) locate(element *cell) *elementPos {
	s := &e.space.store
	l := &s.lastLookup
	if e.found && l.take(*e.at.reference(), element) {
		return &l.at
	}
	l.ref = noReference
	switch {
	case !e.large:
		if e.run.grouped() {
			l.at.hash = s.hashCell(element)
		}
		l.at.find(&e.run, element)
	case e.kind == SortedSet:
		l.at.search(s, e.kind, e.meta.index, element, s.hashCell(element))
	default:
		l.at.search(s, e.kind, e.meta.root, element, s.hashCell(element))
	}
	return &l.at
}

// set adds or updates a row of a hash or set.
func (r *run) set(first, second *cell, hash uint64) {
	if r.head()&flagIntegers != 0 {
		if first.code >= codeSmallInteger && first.code < codeScore {
			r.setInteger(first)
			return
		}
		r.endIntegers()
		if r.regroup(); r.grouped() {
			hash = r.store.hashCell(first)
		}
	}
	if w, found := r.find(first, hash); !found || r.kind.isPair() {
		r.setAt(&w, found, first, second, hash)
	}
}

// setAt replaces the row w of a hash if found is set, and otherwise adds a row to a hash or set. It
// returns the change in the number of rows. A field keeps its expiry time.
func (r *run) setAt(w *row, found bool, first, second *cell, hash uint64) (change int) {
	s := r.store
	from, to := w.at, w.next
	if !found {
		_, to = r.span(hash)
		from, change = to, 1
		s.storeExternal(first)
	} else {
		*first = r.element(w) // keep the field's external index
		if w.secondCode == codeExternal {
			s.releaseExternal(uint32(readNumber(codeExternal, r.data, w.secondData)))
		}
	}
	if r.kind.isPair() {
		s.storeExternal(second)
	}
	if found {
		s.rowScratch = appendField(s.rowScratch[:0], first, second, r.timeOf(w))
	} else {
		s.rowScratch = appendRow(s.rowScratch[:0], r.kind, first, second)
	}
	r.splice(from, to, s.rowScratch, change, hash)
	r.markIfExternal(first, second)
	return change
}

// setInTree is set for a large hash or set. at is the position of first.
func (e *editor) setInTree(at *elementPos, first, second *cell) {
	if at.found && !e.kind.isPair() {
		return
	}
	t := e.tree()
	leaf := t.edit(&at.path)
	if at.found && leaf.inPlace && second.code < codeLongText && leaf.overwrite(&at.row, second) {
		return
	}
	change := leaf.setAt(&at.row, at.found, first, second, at.hash)
	t.put(&at.path, &leaf, inMiddle)
	e.meta.root, e.meta.count = t.root, e.meta.count+int64(change)
}

// setScore adds a member to a sorted set, or moves it to its new score.
func (e *editor) setScore(member, score *cell) { e.setScoreAt(e.locate(member), member, score) }

// setScoreAt is setScore for a member whose position is known.
func (e *editor) setScoreAt(at *elementPos, member, score *cell) {
	switch {
	case at.found && at.score == score.score():
		return
	case at.found:
		e.takeRow(at, member)
	default:
		e.space.store.storeExternal(member)
	}
	var scratch [MaxIntegerLength]byte
	bound := Bound{order: byScoreAndMember, inclusive: true, score: score.score(), member: member.bytes(&scratch)}
	if !e.large {
		offset, _ := e.run.toBound(&bound)
		e.run.insertRow(offset, member, score)
		e.grow()
		return
	}
	t := e.tree()
	t.insertAt(&bound, member, score)
	e.meta.root = t.root
	if !at.found {
		e.meta.count++
	}
	e.setMember(member, score, at)
}

// insertAt inserts a row of a sorted set at bound.
func (t *tree) insertAt(bound *Bound, member, score *cell) {
	if t.root == 0 {
		only := run{store: t.store, kind: t.kind}
		only.clear()
		only.insertRow(headBytes, member, score)
		*t = newTree(t.store, &only)
		return
	}
	p := t.toBound(bound)
	leaf := t.edit(&p)
	at, _ := leaf.toBound(bound)
	added := t.edge(&p, at == leaf.start(), at == len(leaf.data))
	leaf.insertRow(at, member, score)
	t.putSorted(&p, &leaf, added)
}

// edge classifies an insertion into the leaf at p. first and last describe the position within that
// leaf.
func (t *tree) edge(p *path, first, last bool) edge {
	if !first && !last {
		return inMiddle
	}
	for _, step := range p.steps[:p.height] {
		inner, _ := t.store.node(step.node)
		first = first && step.index() == 0
		last = last && step.index() == len(inner)/childBytes-1
	}
	switch {
	case last:
		return atEnd
	case first:
		return atStart
	}
	return inMiddle
}

// insertRow inserts a row at a byte offset.
func (r *run) insertRow(at int, first, second *cell) {
	s := r.store
	s.rowScratch = appendRow(s.rowScratch[:0], r.kind, first, second)
	r.splice(at, at, s.rowScratch, 1, 0)
	r.markIfExternal(first, second)
}

// setMember stores a member's score in the member index, at the position found by locate. The main
// tree owns any external string.
func (e *editor) setMember(member, score *cell, place *elementPos) {
	s := &e.space.store
	t := e.memberTree()
	leaf := t.edit(&place.path)
	from, to, change := place.row.at, place.row.next, 0
	if !place.found {
		_, to = leaf.span(place.hash)
		from, change = to, 1
	} else if leaf.inPlace && leaf.overwrite(&place.row, score) {
		return
	}
	s.rowScratch = appendRow(s.rowScratch[:0], Hash, member, score)
	leaf.splice(from, to, s.rowScratch, change, place.hash)
	t.put(&place.path, &leaf, inMiddle)
	e.meta.index = t.root
}

// takeRow removes the row of a member that was found from a sorted set, but not from the member
// index. It stores the external index, if any, in member.
func (e *editor) takeRow(at *elementPos, member *cell) {
	if !e.large {
		e.run.takeRow(at.row, member)
		return
	}
	t := e.tree()
	t.takeMember(member, at.score)
	e.meta.root = t.root
}

// takeMember is takeRow for a tree that has member with the given score.
func (t *tree) takeMember(member *cell, score Score) {
	var scratch [MaxIntegerLength]byte
	p := t.toBound(&Bound{order: byScoreAndMember, inclusive: true, score: score, member: member.bytes(&scratch)})
	leaf := t.edit(&p)
	leaf.takeRow(leaf.findScored(member, score), member)
	t.putSorted(&p, &leaf, inMiddle)
}

func (r *run) takeRow(w row, member *cell) {
	if w.code == codeExternal {
		member.number = readNumber(w.code, r.data, w.data())
	}
	r.splice(w.at, w.next, nil, -1, 0)
}

// remove removes an element from a hash, set or sorted set. more is set if other members follow.
func (e *editor) remove(element *cell, more bool) {
	switch {
	case e.kind == SortedSet:
		e.removeMember(e.locate(element), element, more)
	case e.large:
		e.removeFromTree(e.locate(element), element)
	default:
		hash := uint64(0)
		if e.run.grouped() {
			hash = e.space.store.hashCell(element)
		}
		e.run.remove(element, hash)
		e.run.regroup()
	}
}

// removeFromTree is remove for a large hash or set. at is the position of element.
func (e *editor) removeFromTree(at *elementPos, element *cell) {
	if at.found {
		e.removeRow(at)
	}
	if at.time != 0 {
		e.unindexTime(element, at.time)
	}
}

// removeRow removes a row that was found from a large hash or set, but not from the time index.
func (e *editor) removeRow(at *elementPos) {
	t := e.tree()
	leaf := t.edit(&at.path)
	leaf.releaseRows(at.row.at, at.row.next)
	leaf.splice(at.row.at, at.row.next, nil, -1, at.hash)
	t.put(&at.path, &leaf, inMiddle)
	e.meta.root = t.root
	e.meta.count--
}

// remove removes a row of a hash or set.
func (r *run) remove(first *cell, hash uint64) {
	if w, found := r.find(first, hash); found {
		r.releaseRows(w.at, w.next)
		r.splice(w.at, w.next, nil, -1, hash)
	}
}

// releaseRows frees the external strings of the rows between two offsets.
func (r *run) releaseRows(from, to int) {
	for from < to && r.hasExternal() {
		w := r.row(from)
		if w.code == codeExternal {
			r.store.releaseExternal(uint32(readNumber(codeExternal, r.data, w.data())))
		}
		if r.kind.isPair() && w.secondCode == codeExternal {
			r.store.releaseExternal(uint32(readNumber(codeExternal, r.data, w.secondData)))
		}
		from = w.next
	}
}

// removeMember is remove for a sorted set. at is the position of member.
func (e *editor) removeMember(at *elementPos, member *cell, more bool) {
	if !at.found {
		return
	}
	if e.large && (more || e.leafIsOpen) {
		e.run.takeRow(e.openLeaf(member, at.score), member)
	} else {
		e.takeRow(at, member)
	}
	if member.code == codeExternal {
		e.space.store.releaseExternal(uint32(member.number))
	}
	if !e.large {
		return
	}
	t := e.memberTree()
	leaf := t.edit(&at.path)
	leaf.splice(at.row.at, at.row.next, nil, -1, at.hash)
	t.put(&at.path, &leaf, inMiddle)
	e.meta.index = t.root
	e.meta.count--
}

// openLeaf copies the leaf that contains member into e.run and returns the member's row. Members
// that are removed together are often adjacent, so the leaf is written back only when another one
// is needed or the editor closes.
func (e *editor) openLeaf(member *cell, score Score) row {
	if e.leafIsOpen {
		if w, found := e.run.find(member, 0); found {
			return w
		}
		e.closeLeaf()
	}
	t, p := e.tree(), &e.space.store.leafPath
	var scratch [MaxIntegerLength]byte
	*p = t.toBound(&Bound{order: byScoreAndMember, inclusive: true, score: score, member: member.bytes(&scratch)})
	leaf := t.leaf(p)
	leaf.countBefore = uint16(leaf.count())
	leaf.data = append(e.run.data[:0], leaf.data...)
	e.run, e.leafIsOpen = leaf, true
	return e.run.findScored(member, score)
}

// closeLeaf writes back the open leaf, if any.
func (e *editor) closeLeaf() {
	if e.leafIsOpen {
		t := e.tree()
		t.putSorted(&e.space.store.leafPath, &e.run, inMiddle)
		e.meta.root, e.leafIsOpen = t.root, false
	}
}
