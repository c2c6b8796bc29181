package keyspace

import (
	"encoding/binary"

	"github.com/ember-cluster/ember/core/wire"
)

// The Value of a RemoveRange names the first and last members to remove from a sorted set, however
// many lie between them:
//
//	score 8 B, member       first
//	score 8 B, member       last
//
// The reader of a partial copy removes the members that it has in that range. The main tree drops
// whole subtrees, which are freed lazily. In the member index the same members are scattered, so
// they are removed with one full scan if there are many, and with individual lookups otherwise.

// AppendEnd appends one end of the range to the Value of a RemoveRange: the first member, then the
// last.
func AppendEnd(value []byte, score Score, member []byte) []byte {
	return AppendElement(AppendScore(value, score), member)
}

// Removing at least 1/fullScanFraction of a sorted set is faster with a full scan of the member
// index than with individual lookups.
const fullScanFraction = 64

// memberRange is the range of members between two bounds.
type memberRange struct{ low, high Bound }

func readRange(value []byte) (r memberRange) {
	bounds := wire.NewReader(value)
	r.low = Bound{order: byScoreAndMember, score: Score(bounds.Uint64()), member: bounds.Prefixed(maxText)}
	r.high = Bound{order: byScoreAndMember, inclusive: true, score: Score(bounds.Uint64()), member: bounds.Prefixed(maxText)}
	return r
}

func checkRange(e *Mutation, reader *wire.Reader) {
	bounds := wire.NewReader(e.Value)
	for range 2 {
		if !Score(bounds.Uint64()).valid() {
			bounds.Fail(wire.Malformed)
		}
		bounds.Prefixed(maxText)
	}
	if bounds.Finish() != nil {
		reader.Fail(wire.Malformed)
	}
}

// has reports whether a member with its score is in the range.
func (m *memberRange) has(r *run, w *row) bool {
	score := cell{code: w.secondCode, number: readNumber(w.secondCode, r.data, w.secondData)}
	if s := score.score(); s <= m.low.score || s >= m.high.score {
		return s >= m.low.score && s <= m.high.score && !m.low.isAfter(r, w) && m.high.isAfter(r, w)
	}
	return true
}

func (s *Space) removeRange(mutation *Mutation) {
	if s.kindOf(mutation) != SortedSet {
		return
	}
	var e editor
	e.open(s, mutation.Slot, mutation.Key, SortedSet)
	members := readRange(mutation.Value)
	if e.large {
		e.removeRange(&members)
	} else {
		e.run.removeRange(&members)
	}
	e.close()
}

// removeRange removes a range from the run of a small sorted set.
func (r *run) removeRange(members *memberRange) {
	from, before := r.toBound(&members.low)
	to, upTo := r.toBound(&members.high)
	if upTo > before {
		r.releaseRows(from, to)
		r.splice(from, to, nil, before-upTo, 0)
	}
}

// removeRange removes a range from a large sorted set.
func (e *editor) removeRange(members *memberRange) {
	s, t := &e.space.store, e.tree()
	first := t.rank(&members.low)
	count := t.rank(&members.high) - first
	switch {
	case count <= 0:
		return
	case count == e.count():
		e.held += s.sizeOf(e.meta.root) + s.sizeOf(e.meta.index)
		s.freeLater(e.meta.root)
		s.freeLater(e.meta.index)
		e.meta = meta{}
		return
	case count < e.count()/fullScanFraction:
		e.unindexMembers(first, count)
	default:
		filter := rangeFilter{tree: e.memberTree(), gone: members, children: s.children[:0]}
		e.meta.index = filter.apply()
	}
	e.cut(first, count)
}

// unindexMembers removes count members, starting at rank first, from the member index.
func (e *editor) unindexMembers(first, count int) {
	s, t, members := &e.space.store, e.tree(), e.memberTree()
	p, number := t.toRow(first, e.count())
	for leaf := t.leaf(&p); count > 0; leaf, number = t.leaf(&p), 0 {
		for at := leaf.offset(number); at < len(leaf.data) && count > 0; count-- {
			w := leaf.row(at)
			member := leaf.element(&w)
			hash := s.hashCell(&member)
			place := members.toHash(hash)
			found := members.edit(&place)
			row, there := found.find(&member, hash)
			if !there {
				panic("keyspace: sorted set member is missing from the member index")
			}
			found.splice(row.at, row.next, nil, -1, hash)
			members.put(&place, &found, inMiddle)
			at = w.next
		}
		t.next(&p)
	}
	e.meta.index = members.root
}

// rangeFilter removes a range of members from the member index in one pass. It rebuilds the tree
// from the remaining leaves and merges small neighbours.
type rangeFilter struct {
	tree
	gone *memberRange
	// children holds the finished leaves.
	children []child
	// together holds the leaves to be merged next, and size their total size in bytes.
	together []child
	size     int
}

// apply runs the filter and returns the new root. At least one member must remain.
func (f *rangeFilter) apply() (root uint32) {
	f.visit(child{node: f.root})
	f.finish()
	f.store.children = f.children
	f.setRoot(f.children)
	return f.root
}

func (f *rangeFilter) visit(c child) {
	s := f.store
	inner, isInner := s.node(c.node)
	if !isInner {
		f.visitLeaf(c)
		return
	}
	s.prefetchChildren(inner)
	for at := 0; at < len(inner); at += childBytes {
		below := readChild(inner, at)
		if at == 0 {
			below.key = c.key
		}
		f.visit(below)
	}
	s.freeNode(c.node)
}

func (f *rangeFilter) visitLeaf(c child) {
	s := f.store
	leaf := f.edit(&path{leaf: c.node})
	before := len(leaf.data)
	leaf.removeAll(f.gone)
	switch c.count = uint32(leaf.count()); {
	case c.count == 0:
		s.freeNode(c.node)
		return
	case !leaf.inPlace && len(leaf.data) < before:
		c = s.writeChild(c, &leaf)
	case leaf.inPlace:
		b := s.arena.at(*s.nodes.references.at(int(c.node)))
		b.setHeader(b.header().withAccess(uint32(len(leaf.data))))
	}
	size := len(leaf.data) - groupedBytes
	if f.size+size > s.leafBytes-s.leafBytes/mergeSlack-groupedBytes {
		f.finish()
	}
	f.together, f.size = append(f.together, c), f.size+size
}

// finish merges the leaves in together into one.
func (f *rangeFilter) finish() {
	s := f.store
	if len(f.together) == 0 {
		return
	}
	one := f.together[0]
	leaf := f.edit(&path{leaf: one.node})
	if len(f.together) > 1 {
		one.count = f.merge(&leaf)
	}
	if leaf.inPlace || len(f.together) > 1 {
		one.node = s.unshare(one.node)
		s.writeLeaf(one.node, &leaf, inMiddle)
	}
	for _, c := range f.together[1:] {
		s.freeNode(c.node)
	}
	f.children, f.together, f.size = append(f.children, one), f.together[:0], 0
}

// merge fills leaf with the rows of all leaves in together and returns their number.
func (f *rangeFilter) merge(leaf *run) (count uint32) {
	s := f.store
	merged := append(s.leafScratch[:0], leaf.data[:groupedBytes]...)
	for group := range groups {
		for _, c := range f.together {
			node := f.leaf(&path{leaf: c.node})
			from := groupedBytes
			if group > 0 {
				from = node.end(group - 1)
			}
			merged = append(merged, node.data[from:node.end(group)]...)
		}
		binary.LittleEndian.PutUint16(merged[headBytes+2*group:], uint16(len(merged)))
	}
	for _, c := range f.together {
		count += c.count
	}
	s.leafScratch, leaf.data, leaf.inPlace = merged, merged, false
	leaf.setHead(leaf.head()&^countMask | uint16(count))
	return count
}

// removeAll removes the members in a range from a leaf of the member index, in place.
func (r *run) removeAll(gone *memberRange) {
	to, at, count := groupedBytes, groupedBytes, 0
	for group := range groups {
		for end := r.end(group); at < end; {
			w := r.row(at)
			if !gone.has(r, &w) {
				if to != at {
					copy(r.data[to:], r.data[at:w.next])
				}
				to += w.next - at
				count++
			}
			at = w.next
		}
		r.setEnd(group, to)
	}
	r.data = r.data[:to]
	r.setHead(r.head()&^countMask | uint16(count))
}
