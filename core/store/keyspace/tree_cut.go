package keyspace

import "encoding/binary"

// Bulk removals such as LTRIM and XTRIM detach whole subtrees and free them lazily. Only the leaves
// at the two ends of the range are edited.
//
//	inner node   │ a │ b │ c │ d │ e │     removing from the middle of a to the middle of d
//	                  └─────┘              detached
//	               └┐           └┐         edited

// cutSubtrees detaches adjacent subtrees that start at row number and hold at most count rows in
// total. It takes them from one inner node, the highest possible. It returns the number of rows
// removed, and their size in bytes, which awaits lazy freeing.
func (t *tree) cutSubtrees(number, count, total int) (rows int, bytes int64) {
	p, rest := t.toRow(number, total)
	if rest != 0 {
		return 0, 0
	}
	highest := p.height
	for highest > 0 && (highest == p.height || p.steps[highest].index() == 0) {
		highest--
	}
	for level := highest; level < p.height; level++ {
		step := p.steps[level]
		inner, _ := t.store.node(step.node)
		to := step.index()
		for to < len(inner)/childBytes && rows+countAt(inner, to) <= count {
			rows += countAt(inner, to)
			to++
		}
		if rows == 0 {
			continue
		}
		for index := step.index(); index < to; index++ {
			subtree := readChild(inner, index*childBytes).node
			bytes += t.store.sizeOf(subtree)
			t.store.freeLater(subtree)
		}
		t.removeChildren(&p, level, to)
		return rows, bytes
	}
	return 0, 0
}

// removeChildren removes children of the inner node at a level of the path, from the path's child
// up to but excluding index to.
func (t *tree) removeChildren(p *path, level, to int) {
	s := t.store
	changed := replacement{from: p.steps[level].index(), to: to, children: s.children[:0]}
	for ; level >= 0; level-- {
		t.replaceChildren(p, level, &changed)
	}
	s.children = changed.children
	t.setRoot(changed.children)
}

// sizeOf returns the size in bytes of a subtree and its external strings.
func (s *store) sizeOf(node uint32) int64 {
	b := s.nodeBlock(node)
	h := b.header()
	bytes, content := int64(h.units())*unitBytes, within(b, nodeHeaderBytes, h.contentLength())
	if h.encoding() == innerEncoding {
		s.prefetchChildren(content)
		for index := range len(content) / childBytes {
			bytes += s.sizeOf(nodeAt(content, index))
		}
		return bytes
	}
	if binary.LittleEndian.Uint16(content)&flagExternal == 0 {
		return bytes
	}
	r := run{store: s, kind: List, data: content}
	if r.head()&flagPairs != 0 {
		r.kind = Hash
	}
	r.externalTexts(func(number uint32) { bytes += s.outside.at(number).length() })
	return bytes
}
