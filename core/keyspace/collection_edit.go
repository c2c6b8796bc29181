package keyspace

// set adds or updates a row: a hash's field and value, a set's member, or a sorted set's member and
// score.
func (e *editor) set(first, second *cell) {
	s := &e.space.store
	if e.kind == SortedSet {
		e.setScore(first, second)
		return
	}
	hash := uint64(0)
	if e.large || e.run.grouped() {
		hash = s.hashCell(first)
	}
	if e.large {
		e.setInTree(first, second, hash)
		return
	}
	e.run.set(first, second, hash)
	e.grow()
}

// set adds or updates a row of a hash or set, and returns the change in the number of rows.
func (r *run) set(first, second *cell, hash uint64) (change int) {
	s := r.store
	if r.head()&flagIntegers != 0 {
		if first.code >= codeSmallInteger && first.code < codeScore {
			return r.setInteger(first)
		}
		r.endIntegers()
		if r.regroup(); r.grouped() {
			hash = s.hashCell(first)
		}
	}
	w, found := r.find(first, hash)
	if found && !r.kind.isPair() {
		return 0
	}
	from, to := w.at, w.next
	if !found {
		_, to = r.span(hash)
		from, change = to, 1
		s.storeExternal(first)
	} else {
		*first = r.element(&w) // keep the field's external index
		if w.secondCode == codeExternal {
			s.releaseExternal(uint32(readNumber(codeExternal, r.data, w.secondData)))
		}
	}
	if r.kind.isPair() {
		s.storeExternal(second)
	}
	s.rowScratch = appendRow(s.rowScratch[:0], r.kind, first, second)
	r.splice(from, to, s.rowScratch, change, hash)
	r.markIfExternal(first, second)
	return change
}

func (e *editor) setInTree(first, second *cell, hash uint64) {
	t, l := e.tree(), &e.space.store.lastLookup
	p := &l.at.path
	if !e.found || l.ref != *e.at.reference() || l.at.hash != hash { // no path cached by setField
		*p = t.toHash(hash)
	}
	l.ref = noReference
	leaf := t.edit(p)
	change := leaf.set(first, second, hash)
	if change == 0 && !e.kind.isPair() {
		return
	}
	t.put(p, &leaf, inMiddle)
	e.meta.root, e.meta.count = t.root, e.meta.count+int64(change)
}

// setScore adds a member to a sorted set, or moves it to its new score.
func (e *editor) setScore(member, score *cell) {
	var at memberPos
	old, found := e.score(member, &at)
	switch {
	case found && old == score.score():
		return
	case found:
		*member = e.takeRow(member, old, at.row)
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
	if !found {
		e.meta.count++
	}
	e.setMember(member, score, &at)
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
	t.put(&p, &leaf, added)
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

// memberPos is the position of a sorted set's member in the member index, or in the run of a small
// sorted set, where path is unused.
type memberPos struct {
	path path
	row  row
	hash uint64
}

// setMember stores a member's score in the member index, at the position found by score. The main
// tree owns any external string.
func (e *editor) setMember(member, score *cell, place *memberPos) {
	s := &e.space.store
	t := e.memberTree()
	leaf := t.edit(&place.path)
	from, to, change := place.row.at, place.row.next, 0
	if to == 0 { // new member
		_, to = leaf.span(place.hash)
		from, change = to, 1
	} else if leaf.inPlace && leaf.overwrite(&place.row, score) {
		return
	}
	s.rowScratch = appendRow(s.rowScratch[:0], Hash, member, score)
	leaf.splice(from, to, s.rowScratch, change, place.hash)
	t.put(&place.path, &leaf, inMiddle)
	e.meta.members = t.root
}

// score returns a member's score and stores its position in at.
func (e *editor) score(member *cell, at *memberPos) (score Score, found bool) {
	s := &e.space.store
	if e.found && s.lastLookup.take(*e.at.reference(), member) {
		*at = s.lastLookup.at
		return s.lastLookup.score, s.lastLookup.found
	}
	r := &e.run
	if e.large {
		at.hash = s.hashCell(member)
		t := e.memberTree()
		at.path = t.toHash(at.hash)
		leaf := t.leaf(&at.path)
		r = &leaf
	}
	return at.find(r, member)
}

// find searches r, the run that at leads to, for a member and returns its score.
func (at *memberPos) find(r *run, member *cell) (score Score, found bool) {
	if at.row, found = r.find(member, at.hash); !found {
		return 0, false
	}
	return r.score(&at.row), true
}

// takeRow removes a member's row from a sorted set, but not from the member index. The score and
// row are those found by editor.score. It returns the member with its external index, if any.
func (e *editor) takeRow(member *cell, score Score, w row) cell {
	r := &e.run
	var t tree
	var p path
	if e.large {
		t = e.tree()
		var scratch [MaxIntegerLength]byte
		p = t.toBound(&Bound{order: byScoreAndMember, inclusive: true, score: score, member: member.bytes(&scratch)})
		leaf := t.edit(&p)
		r = &leaf
		var found bool
		if w, found = r.find(member, 0); !found {
			panic("keyspace: sorted set member is not at its indexed score")
		}
	}
	taken := cell{code: w.code, number: member.number, text: member.text}
	if w.code == codeExternal {
		taken.number = readNumber(w.code, r.data, w.data())
	}
	r.splice(w.at, w.next, nil, -1, 0)
	if e.large {
		t.put(&p, r, inMiddle)
		e.meta.root = t.root
	}
	return taken
}

// remove removes an element from a hash, set or sorted set.
func (e *editor) remove(first *cell) {
	if e.kind == SortedSet {
		e.removeMember(first)
		return
	}
	s := &e.space.store
	hash := s.hashCell(first)
	if !e.large {
		e.run.remove(first, hash)
		e.run.regroup()
		return
	}
	if e.meta.root == 0 {
		return
	}
	t := e.tree()
	p := t.toHash(hash)
	leaf := t.edit(&p)
	if !leaf.remove(first, hash) {
		return
	}
	t.put(&p, &leaf, inMiddle)
	e.meta.root = t.root
	e.meta.count--
}

// remove removes a row of a hash or set and reports whether it existed.
func (r *run) remove(first *cell, hash uint64) bool {
	w, found := r.find(first, hash)
	if !found {
		return false
	}
	r.releaseRows(w.at, w.next)
	r.splice(w.at, w.next, nil, -1, hash)
	return true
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

func (e *editor) removeMember(member *cell) {
	if e.count() == 0 {
		return
	}
	var at memberPos
	score, found := e.score(member, &at)
	if !found {
		return
	}
	if !e.large {
		e.run.releaseRows(at.row.at, at.row.next)
		e.run.splice(at.row.at, at.row.next, nil, -1, 0)
		return
	}
	w := e.openLeaf(member, score)
	e.run.releaseRows(w.at, w.next)
	e.run.splice(w.at, w.next, nil, -1, 0)
	t := e.memberTree()
	leaf := t.edit(&at.path)
	leaf.splice(at.row.at, at.row.next, nil, -1, at.hash)
	t.put(&at.path, &leaf, inMiddle)
	e.meta.members = t.root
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
	w, found := e.run.find(member, 0)
	if !found {
		panic("keyspace: sorted set member is not at its indexed score")
	}
	return w
}

// closeLeaf writes back the open leaf, if any.
func (e *editor) closeLeaf() {
	if e.leafIsOpen {
		t := e.tree()
		t.put(&e.space.store.leafPath, &e.run, inMiddle)
		e.meta.root, e.leafIsOpen = t.root, false
	}
}
