package keyspace

import (
	"encoding/binary"
	"slices"
)

// tree is a counted B+ tree: its leaves are runs, and its inner nodes store the number of rows
// under each child. All large collections use it, and differ only in the search key:
//
//	list        position
//	sorted set  (score, member)
//	hash, set   hash of the field or member
//
//	inner node   key 8 B │ child ID 4 B │ row count 4 B │ key │ child ID │ row count │ …
//
// The key of each child but the first is a separator: a score or hash that is no less than any in
// the previous child and no greater than any in this one. It is 0 in a list. Rows with equal scores
// may lie on both sides of a separator, and a search then compares the member of the child's first
// row. Rows with equal hashes are never separated.
//
// A full leaf is split in the middle, except that rows added at either end of the tree start a new
// leaf, so that queues and time series fill their leaves. A small node is merged with a sibling if
// the result has room to spare.
type tree struct {
	store *store
	kind  Type
	// root is the ID of the root node, or 0 if the tree is empty.
	root uint32
}

const (
	childBytes  = 16
	maxChildren = 62
	// maxHeight limits the inner nodes above a leaf. The high fan-out keeps real trees far below
	// it.
	maxHeight = 16
	// leafBytes is the size above which a leaf splits, except in tests.
	leafBytes = 768
	// A node below 1/smallNode of its maximum size is merged with a sibling, if that leaves
	// 1/mergeSlack of the maximum free.
	smallNode  = 4
	mergeSlack = 4
)

// child is an entry of an inner node.
type child struct {
	key         uint64
	node, count uint32
}

func readChild(inner []byte, at int) child {
	encoded := within(inner, at, childBytes)
	return child{
		key:   binary.LittleEndian.Uint64(encoded),
		node:  binary.LittleEndian.Uint32(encoded[8:]),
		count: binary.LittleEndian.Uint32(encoded[12:]),
	}
}

func appendChild(inner []byte, c child) []byte {
	inner = binary.LittleEndian.AppendUint64(inner, c.key)
	inner = binary.LittleEndian.AppendUint32(inner, c.node)
	return binary.LittleEndian.AppendUint32(inner, c.count)
}

func nodeAt(inner []byte, index int) uint32 {
	return binary.LittleEndian.Uint32(within(inner, index*childBytes+8, 4))
}

func setNodeAt(inner []byte, index int, node uint32) {
	binary.LittleEndian.PutUint32(within(inner, index*childBytes+8, 4), node)
}

func countAt(inner []byte, index int) int {
	return int(binary.LittleEndian.Uint32(within(inner, index*childBytes+12, 4)))
}

func addCountAt(inner []byte, index, change int) {
	count := within(inner, index*childBytes+12, 4)
	binary.LittleEndian.PutUint32(count, binary.LittleEndian.Uint32(count)+uint32(change))
}

func keyAt(inner []byte, index int) uint64 {
	return binary.LittleEndian.Uint64(within(inner, index*childBytes, 8))
}

// count returns the number of rows.
func (t *tree) count() int {
	if t.root == 0 {
		return 0
	}
	content, isInner := t.store.node(t.root)
	if isInner {
		return int(countRows(content))
	}
	return int(binary.LittleEndian.Uint16(content) & countMask)
}

// path leads from a tree's root to a leaf. It is valid until the tree changes.
type path struct {
	steps  [maxHeight]step
	height int
	leaf   uint32
}

// step is an inner node on a path, with the index of the child taken.
type step struct{ node, child uint32 }

func (s step) index() int { return int(s.child) }

// leaf returns the run at the end of a path, for reading only.
func (t *tree) leaf(p *path) run {
	data, _ := t.store.node(p.leaf)
	return run{store: t.store, kind: t.kind, data: data}
}

// edit returns the run at the end of a path for modification. The caller writes it back with put,
// unless it made no change. The run is edited in place while its block has room and is not shared.
func (t *tree) edit(p *path) (r run) {
	b := t.store.nodeBlock(p.leaf)
	h := b.header()
	end := nodeHeaderBytes + h.contentLength()
	r.store, r.kind, r.inPlace, r.data = t.store, t.kind, true, b[nodeHeaderBytes:end:int(h.units())*unitBytes]
	r.countBefore = uint16(r.count())
	if h.isShared() {
		r.copyOut(0)
	}
	return r
}

// copyOut moves a run that aliases a block into scratch memory, with room extra bytes of capacity.
func (r *run) copyOut(room int) {
	if !r.inPlace {
		return
	}
	scratch := &r.store.leafScratch
	if r.ofEntry {
		scratch = &r.store.runScratch
	}
	*scratch = append(slices.Grow((*scratch)[:0], len(r.data)+room), r.data...)
	r.data, r.inPlace = *scratch, false
}

// edge describes where rows were added, relative to the whole tree.
type edge int8

const (
	inMiddle edge = iota
	atEnd
	atStart
)

// put writes an edited run back to the leaf at the end of p. It invalidates p.
func (t *tree) put(p *path, r *run, added edge) {
	s := t.store
	change := r.count() - int(r.countBefore)
	if len(r.data) > s.leafBytes || r.count() == 0 || change < 0 && t.mergeCandidate(p, len(r.data)) >= 0 {
		r.copyOut(0)
		t.restructure(p, r, added)
		return
	}
	if !r.inPlace {
		t.setLeaf(p, s.unshare(p.leaf))
	}
	s.writeLeaf(p.leaf, r, added)
	if change == 0 {
		return
	}
	for _, step := range p.steps[:p.height] {
		inner, _ := s.node(step.node)
		addCountAt(inner, step.index(), change)
	}
}

// setLeaf makes a node the leaf at the end of p.
func (t *tree) setLeaf(p *path, node uint32) {
	p.leaf = node
	if p.height == 0 {
		t.root = node
		return
	}
	parent := p.steps[p.height-1]
	inner, _ := t.store.node(parent.node)
	setNodeAt(inner, parent.index(), node)
}

// replacement describes the children that replace those in [from, to) of an inner node.
type replacement struct {
	from, to int
	children []child
}

// replacement returns the replacement of the leaf at the end of p by children.
func (p *path) replacement(children []child) replacement {
	if p.height == 0 {
		return replacement{children: children}
	}
	from := p.steps[p.height-1].index()
	return replacement{from: from, to: from + 1, children: children}
}

// restructure implements put when a leaf must be split, merged or removed.
func (t *tree) restructure(p *path, r *run, added edge) {
	s := t.store
	changed := p.replacement(s.children[:0])
	if r.count() == 0 {
		s.freeNode(p.leaf)
	} else {
		t.mergeLeaf(p, r, &changed)
		changed.children = t.split(changed.children, child{node: p.leaf}, r, added)
	}
	t.replace(p, &changed)
}

// replace applies a replacement to the parent of the leaf at the end of p, and updates the nodes
// above it. It invalidates p.
func (t *tree) replace(p *path, changed *replacement) {
	for level := p.height - 1; level >= 0; level-- {
		t.replaceChildren(p, level, changed)
	}
	t.store.children = changed.children
	t.setRoot(changed.children)
}

// mergeCandidate returns the index of the sibling that the leaf at the end of p should be merged
// with if it had the given size, or -1.
func (t *tree) mergeCandidate(p *path, size int) int {
	if p.height == 0 {
		return -1
	}
	return t.store.mergeableSibling(p.steps[p.height-1], size)
}

// mergeableSibling implements mergeCandidate, given the leaf's parent.
func (s *store) mergeableSibling(parent step, size int) int {
	if size >= s.leafBytes/smallNode {
		return -1
	}
	inner, _ := s.node(parent.node)
	index := sibling(inner, parent.index())
	if index < 0 {
		return -1
	}
	data, _ := s.node(readChild(inner, index*childBytes).node)
	if len(data)+size > s.leafBytes-s.leafBytes/mergeSlack {
		return -1
	}
	return index
}

// mergeLeaf adds a sibling's rows to a run that has become small, if they fit.
func (t *tree) mergeLeaf(p *path, r *run, changed *replacement) {
	s := t.store
	index := t.mergeCandidate(p, len(r.data))
	if index < 0 {
		return
	}
	parent := p.steps[p.height-1]
	inner, _ := s.node(parent.node)
	node := readChild(inner, index*childBytes).node
	data, _ := s.node(node)
	other := run{store: s, kind: t.kind, data: slices.Clone(data)}
	if index < parent.index() {
		r.data = mergeRuns(&other, r)
		changed.from--
	} else {
		r.data = mergeRuns(r, &other)
		changed.to++
	}
	s.freeNode(node)
}

// sibling returns the index of an adjacent child, or -1 if there is none.
func sibling(inner []byte, index int) int {
	if index+1 < len(inner)/childBytes {
		return index + 1
	}
	return index - 1
}

// replaceChildren applies changed to the inner node at a level of the path. It then updates changed
// to describe the resulting change to that node's parent.
func (t *tree) replaceChildren(p *path, level int, changed *replacement) {
	s := t.store
	node := p.steps[level].node
	content, _ := s.node(node)
	if len(changed.children) > 0 {
		changed.children[0].key = keyAt(content, changed.from)
	}
	inner := append(s.nodeScratch[:0], content[:changed.from*childBytes]...)
	for _, c := range changed.children {
		inner = appendChild(inner, c)
	}
	inner = append(inner, content[changed.to*childBytes:]...)
	*changed = replacement{children: changed.children[:0]}
	if level > 0 {
		changed.from = p.steps[level-1].index()
		changed.to = changed.from + 1
		if len(inner) > 0 && len(inner) < s.maxChildren*childBytes/smallNode {
			inner = t.mergeNode(p.steps[level-1], inner, changed)
		}
	}
	s.nodeScratch = inner
	if len(inner) == 0 {
		s.freeNode(node)
		return
	}
	changed.children = s.splitNode(changed.children, node, inner)
}

// splitNode writes the children in inner to as many nodes as they need, and appends those to nodes.
// The first reuses the ID node, unless that is 0.
func (s *store) splitNode(nodes []child, node uint32, inner []byte) []child {
	count := len(inner) / childBytes
	pieces := (count + s.maxChildren - 1) / s.maxChildren
	for i := range pieces {
		piece := inner[count*i/pieces*childBytes : count*(i+1)/pieces*childBytes]
		c := child{key: keyAt(piece, 0), node: node, count: countRows(piece)}
		if node != 0 {
			s.writeNode(node, piece)
			node = 0
		} else {
			c.node = s.makeNode(innerEncoding, piece)
		}
		nodes = append(nodes, c)
	}
	return nodes
}

// mergeNode adds a sibling's children to an inner node that has become small, if they fit.
func (t *tree) mergeNode(parent step, inner []byte, changed *replacement) []byte {
	s := t.store
	siblings, _ := s.node(parent.node)
	index := sibling(siblings, parent.index())
	if index < 0 {
		return inner
	}
	beside := readChild(siblings, index*childBytes)
	other, _ := s.node(beside.node)
	if len(other)+len(inner) > (s.maxChildren-s.maxChildren/mergeSlack)*childBytes {
		return inner
	}
	// The right node's first key was unused, and now becomes a separator.
	if index < parent.index() {
		binary.LittleEndian.PutUint64(inner, keyAt(siblings, parent.index()))
		inner = slices.Insert(inner, 0, other...)
		changed.from--
	} else {
		join := len(inner)
		inner = append(inner, other...)
		binary.LittleEndian.PutUint64(inner[join:], beside.key)
		changed.to++
	}
	s.freeNode(beside.node)
	return inner
}

func countRows(inner []byte) uint32 {
	sum := 0
	for i := range len(inner) / childBytes {
		sum += countAt(inner, i)
	}
	return uint32(sum)
}

// setRoot makes children the top level of the tree, adding or removing levels as necessary.
func (t *tree) setRoot(children []child) {
	s := t.store
	if len(children) == 0 {
		t.root = 0
		return
	}
	for len(children) > 1 {
		inner := s.nodeScratch[:0]
		for _, c := range children {
			inner = appendChild(inner, c)
		}
		s.nodeScratch = inner
		children = s.splitNode(children[:0], 0, inner)
	}
	t.root = children[0].node
	for {
		inner, isInner := s.node(t.root)
		if !isInner || len(inner) > childBytes {
			return
		}
		only := readChild(inner, 0).node
		s.freeNode(t.root)
		t.root = only
	}
}

// newTree builds a tree from the rows of a run.
func newTree(s *store, r *run) tree {
	t := tree{store: s, kind: r.kind}
	if r.kind.isHashed() && !r.grouped() {
		r.endIntegers()
		r.putInGroups()
	}
	s.children = t.split(s.children[:0], child{}, r, atEnd)
	t.setRoot(s.children)
	return t
}
