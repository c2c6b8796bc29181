package keyspace

import "encoding/binary"

// moveMember implements setOne for a large sorted set, if LocateScore has just found the member. It
// changes three leaves: the one that the member leaves, the one that it enters, and that of the
// member index. Each must stay in its block. That saves a fifth of the time of such a ZADD.
func (s *Space) moveMember(mutation *Mutation, ref reference, h header) bool {
	const scoreEnd = 1 + 8
	text, rest := cutElement(mutation.Value[scoreEnd:])
	score, l := Score(binary.BigEndian.Uint64(mutation.Value[1:])), &s.store.lastLookup
	var member, second cell
	member.set(text)
	if len(rest) > 0 || member.code >= codeLongText || !l.holds(ref, &member) || !l.at.found || l.at.score == score {
		return false
	}
	second.code, second.number = encodeScore(score)
	moved := appendRow(s.store.rowScratch[:0], SortedSet, &member, &second)
	s.store.rowScratch = moved
	t, old := tree{store: &s.store, kind: SortedSet, root: readMeta(s.store.arena.at(ref).inlineText(h)).root}, &l.at.row
	leaving := Bound{order: byScoreAndMember, inclusive: true, score: l.at.score, member: text}
	entering := Bound{order: byScoreAndMember, inclusive: true, score: score, member: text}
	var way fork
	way.find(&t, &leaving, &entering)
	var from, to, index blockLeaf
	if size := old.next - old.at; way.from == way.to || !index.open(&t, l.at.path.leaf, len(moved)-size) ||
		!from.open(&t, way.from, -size) || !to.open(&t, way.to, len(moved)) {
		return false
	}
	w := from.findScored(&member, l.at.score)
	at, _ := to.toBound(&entering)
	from.splice(w.at, w.next, nil, -1, 0)
	to.splice(at, at, moved, 1, 0)
	if !index.overwrite(old, &second) {
		index.splice(old.at, old.next, moved, 0, l.at.hash)
	}
	from.close()
	to.close()
	index.close()
	way.moveCount()
	s.recordUse(ref)
	return true
}

// fork holds the two leaves between which a row moves.
type fork struct {
	from, to uint32
	// children holds, for each of the levels at which the paths to the leaves differ, the entries
	// of both in their inner nodes.
	children [maxHeight]struct{ from, to *[childBytes]byte }
	levels   int
}

// find is tree.toBound for two bounds. It follows both paths together, so that their cache misses
// overlap. All leaves have the same depth.
func (f *fork) find(t *tree, from, to *Bound) {
	s := t.store
	for f.from, f.to = t.root, t.root; ; {
		left, isInner := s.node(f.from)
		if !isInner {
			return
		}
		right := left
		if f.to != f.from {
			right, _ = s.node(f.to)
		}
		left, right = left[t.childOfBound(from, left)*childBytes:], right[t.childOfBound(to, right)*childBytes:]
		a, b := readChild(left, 0), readChild(right, 0)
		s.prefetchLeaf(a)
		s.prefetchLeaf(b)
		if f.from, f.to = a.node, b.node; f.from != f.to {
			level := &f.children[f.levels]
			level.from, level.to = (*[childBytes]byte)(left), (*[childBytes]byte)(right)
			f.levels++
		}
	}
}

// moveCount updates the row counts of the inner nodes.
func (f *fork) moveCount() {
	for _, level := range f.children[:f.levels] {
		addCountAt(level.from[:], 0, -1)
		addCountAt(level.to[:], 0, 1)
	}
}

// blockLeaf is a leaf that is edited within its block.
type blockLeaf struct {
	run
	block block
}

// open opens a leaf. It returns false if, after growing by change bytes, the leaf
// might need another block, a split or a merge.
func (l *blockLeaf) open(t *tree, node uint32, change int) bool {
	s := t.store
	b := s.arena.at(*s.nodes.references.at(int(node)))
	h := b.header()
	l.block, l.store, l.kind, l.data = b, s, t.kind, b[nodeHeaderBytes:nodeHeaderBytes+h.contentLength():int(h.units())*unitBytes]
	size := len(l.data) + change
	return !h.isShared() && size <= min(cap(l.data), s.leafBytes) && size >= s.leafBytes/smallNode && 2*nodeUnits(size) >= h.units()
}

// close records the leaf's new length.
func (l *blockLeaf) close() { l.block.setHeader(l.block.header().withAccess(uint32(len(l.data)))) }
