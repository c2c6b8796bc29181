package keyspace

// rowsAtOnce limits the elements inserted into a leaf before it is written back and split.
const rowsAtOnce = 256

// insert inserts elements into a list before index number. It calls next until that returns false.
func (e *editor) insert(number int, next func() ([]byte, bool)) {
	for more := true; more; {
		var count int
		if e.large {
			count, more = e.insertInTree(number, next)
		} else {
			count, more = e.run.insert(e.run.offset(number), len(e.run.data)+e.space.store.maxRun, next)
			e.grow()
		}
		number += count
	}
}

// insert inserts elements at a byte offset until the run reaches limit bytes. It returns how many
// it inserted and whether next may have more.
func (r *run) insert(at, limit int, next func() ([]byte, bool)) (count int, more bool) {
	s := r.store
	rows := s.rowScratch[:0]
	external := false
	for more = true; count < rowsAtOnce && len(r.data)+len(rows) < limit; count++ {
		var text []byte
		if text, more = next(); !more {
			break
		}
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
	return count, more
}

func (e *editor) insertInTree(number int, next func() ([]byte, bool)) (count int, more bool) {
	t := e.tree()
	total := e.count()
	p, rest := t.toRow(number, total)
	leaf := t.edit(&p)
	added := inMiddle
	switch number {
	case total:
		added = atEnd
	case 0:
		added = atStart
	}
	count, more = leaf.insert(leaf.offset(rest), len(leaf.data)+e.space.store.maxRun, next)
	t.put(&p, &leaf, added)
	e.meta.root, e.meta.count = t.root, e.meta.count+int64(count)
	return count, more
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
	to := from
	for range count {
		to = r.row(to).next
	}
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
