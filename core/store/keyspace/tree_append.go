package keyspace

// appender adds many rows after the last row of a tree. It fills one leaf after another and updates
// the inner nodes once, which saves two thirds of the time to RESTORE a list. The tree must not be
// used between open and close.
type appender struct {
	tree *tree
	// last is the path to the tree's last leaf.
	last path
	// leaf holds the rows of the leaf that is being filled, and child its entry in the parent.
	leaf  run
	child child
}

// open prepares to append to a tree that is not empty.
func (a *appender) open(t *tree) {
	s, count := t.store, t.count()
	a.tree = t
	a.last, _ = t.toRow(count, count)
	a.leaf, a.child = t.leaf(&a.last), child{node: a.last.leaf}
	a.leaf.data, s.children = append(s.leafScratch[:0], a.leaf.data...), s.children[:0]
}

// room returns the number of bytes that still fit in the leaf. It may be negative.
func (a *appender) room() int { return a.tree.store.leafBytes - len(a.leaf.data) }

// nextLeaf writes the leaf, and starts an empty one with the given separator.
func (a *appender) nextLeaf(key uint64) {
	s := a.tree.store
	s.children = append(s.children, s.writeChild(a.child, &a.leaf))
	a.child = child{key: key}
	a.leaf.clear()
}

// add appends a row to the leaf, and stores its external strings.
func (a *appender) add(first, second *cell) {
	r := &a.leaf
	if r.store.storeExternal(first); r.kind.isPair() {
		r.store.storeExternal(second)
	}
	r.data = appendRow(r.data, r.kind, first, second)
	r.setHead(r.head() + 1)
	r.markIfExternal(first, second)
}

// close writes the last leaf and the inner nodes.
func (a *appender) close() {
	a.nextLeaf(0)
	s := a.tree.store
	s.leafScratch = a.leaf.data
	changed := a.last.replacement(s.children)
	a.tree.replace(&a.last, &changed)
}
