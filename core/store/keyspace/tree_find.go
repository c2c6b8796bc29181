package keyspace

import (
	"bytes"
	"math"
	"math/bits"
)

// take appends a step to the path and returns the ID of the chosen child.
func (p *path) take(node uint32, inner []byte, index int) uint32 {
	p.steps[p.height] = step{node: node, child: uint32(index)}
	p.height++
	return nodeAt(inner, index)
}

// toHash returns the path to the leaf where a hash belongs.
func (t *tree) toHash(hash uint64) (p path) {
	t.store.findHash(&p, t.root, hash)
	return p
}

// findHash is toHash without the copy of the result.
func (s *store) findHash(p *path, node uint32, hash uint64) {
	if known := s.pathCache.known(node, hash); known != nil {
		*p = *known
		return
	}
	for p.height = 0; ; {
		inner, isInner := s.node(node)
		if !isInner {
			p.leaf = node
			return
		}
		node = p.take(node, inner, childOfKey(inner, hash))
	}
}

// leafOfHash returns the content of the leaf where a hash belongs. It is faster than toHash.
func (s *store) leafOfHash(node uint32, hash uint64) []byte {
	if known := s.pathCache.known(node, hash); known != nil {
		node = known.leaf
	}
	for {
		content, isInner := s.node(node)
		if !isInner {
			return content
		}
		node = nodeAt(content, childOfKey(content, hash))
	}
}

// leafRange is the leaf of a tree to which the hashes from low to high belong.
type leafRange struct {
	root, leaf uint32
	low, high  uint64
}

// leafNear is like leafOfHash, but saves the descent for a hash in r, which it updates. That is the
// common case while iterating over another tree that is ordered by hash.
func (s *store) leafNear(r *leafRange, root uint32, hash uint64) []byte {
	if r.root != root || hash < r.low || hash > r.high {
		r.root, r.leaf, r.low, r.high = root, root, 0, math.MaxUint64
	}
	for {
		content, isInner := s.node(r.leaf)
		if !isInner {
			return content
		}
		index := childOfKey(content, hash)
		if index > 0 {
			r.low = keyAt(content, index)
		}
		if index+1 < len(content)/childBytes {
			r.high = keyAt(content, index+1) - 1
		}
		r.leaf = nodeAt(content, index)
	}
}

// childOfKey returns the index of the last child whose separator is at most key. The binary search
// is branchless, because the comparisons are unpredictable.
func childOfKey(inner []byte, key uint64) (low int) {
	for left := len(inner) / childBytes; left > 1; {
		half := left / 2
		_, before := bits.Sub64(key, keyAt(inner, low+half), 0)
		low += half & (int(before) - 1) // adds 0 if key is before that child
		left -= half
	}
	return low
}

// toRow returns the path to the leaf that holds the row at index number, and the row's index in
// that leaf. total is the tree's row count. If number equals total, the result is the position
// after the last row.
func (t *tree) toRow(number, total int) (p path, rest int) {
	node := t.root
	for {
		inner, isInner := t.store.node(node)
		if !isInner {
			p.leaf = node
			return p, number
		}
		index := 0
		if number > total/2 { // count from the nearer end
			index = len(inner)/childBytes - 1
			left := total - countAt(inner, index)
			for left > number {
				index--
				left -= countAt(inner, index)
			}
			number -= left
		} else {
			for last := len(inner)/childBytes - 1; index < last && number >= countAt(inner, index); index++ {
				number -= countAt(inner, index)
			}
		}
		total = countAt(inner, index)
		node = p.take(node, inner, index)
	}
}

// next moves p to the next leaf. It returns false if there is none.
func (t *tree) next(p *path) bool {
	for level := p.height - 1; level >= 0; level-- {
		step := p.steps[level]
		inner, _ := t.store.node(step.node)
		if step.index()+1 == len(inner)/childBytes {
			continue
		}
		p.height = level
		node := p.take(step.node, inner, step.index()+1)
		for {
			inner, isInner := t.store.node(node)
			if !isInner {
				p.leaf = node
				return true
			}
			node = p.take(node, inner, 0)
		}
	}
	return false
}

// previous moves p to the previous leaf. It returns false if there is none.
func (t *tree) previous(p *path) bool {
	for level := p.height - 1; level >= 0; level-- {
		step := p.steps[level]
		if step.index() == 0 {
			continue
		}
		inner, _ := t.store.node(step.node)
		p.height = level
		node := p.take(step.node, inner, step.index()-1)
		for {
			inner, isInner := t.store.node(node)
			if !isInner {
				p.leaf = node
				return true
			}
			node = p.take(node, inner, len(inner)/childBytes-1)
		}
	}
	return false
}

// key returns the separator between the leaf at the end of p and the previous leaf, which must
// exist.
func (t *tree) key(p *path) uint64 {
	for level := p.height - 1; level >= 0; level-- {
		if step := p.steps[level]; step.index() > 0 {
			inner, _ := t.store.node(step.node)
			return keyAt(inner, step.index())
		}
	}
	return 0
}

// first returns the first row of a subtree.
func (t *tree) first(node uint32) (r run, w row) {
	for {
		content, isInner := t.store.node(node)
		if !isInner {
			r.store, r.kind, r.data = t.store, t.kind, content
			return r, r.row(r.start())
		}
		node = readChild(content, 0).node
	}
}

// Bound is a position between two members of a sorted set, or between two strings of a dictionary.
type Bound struct {
	order boundOrder
	// inclusive is set if equal rows come before the bound.
	inclusive bool
	score     Score
	member    []byte
}

// boundOrder selects what a Bound compares.
type boundOrder uint8

const (
	byScore boundOrder = iota
	byMember
	byScoreAndMember
	// byText is the order of a dictionary. The score holds the string's textPrefix.
	byText
)

// BeforeScore returns the position before all members with the given score.
func BeforeScore(score Score) Bound { return Bound{score: score} }

// AfterScore returns the position after all members with the given score.
func AfterScore(score Score) Bound { return Bound{score: score, inclusive: true} }

// BeforeMember returns the lexicographic position before member, for a sorted set whose scores are
// all equal.
func BeforeMember(member []byte) Bound { return Bound{order: byMember, member: member} }

// AfterMember returns the lexicographic position after member, for a sorted set whose scores are
// all equal.
func AfterMember(member []byte) Bound {
	return Bound{order: byMember, member: member, inclusive: true}
}

// isAfter reports whether the bound comes after a row.
func (b *Bound) isAfter(r *run, w *row) bool {
	if b.order != byMember && b.order != byText {
		if s := r.score(w); s != b.score || b.order == byScore {
			return s < b.score || s == b.score && b.inclusive
		}
	}
	var scratch [MaxIntegerLength]byte
	order := bytes.Compare(r.store.textOf(w.code, r.data[w.data():], &scratch), b.member)
	return order < 0 || order == 0 && b.inclusive
}

// precedes reports whether the first row of a child comes before the bound. index must not be 0.
func (t *tree) precedes(b *Bound, inner []byte, index int) bool {
	if b.order != byMember {
		if key := Score(keyAt(inner, index)); key != b.score || b.order == byScore {
			return key < b.score || key == b.score && b.inclusive
		}
	}
	r, w := t.first(readChild(inner, index*childBytes).node)
	return b.isAfter(&r, &w)
}

// toBound returns the path to the leaf with the last row before a bound, or the first leaf.
func (t *tree) toBound(b *Bound) (p path) {
	node := t.root
	for {
		inner, isInner := t.store.node(node)
		if !isInner {
			p.leaf = node
			return p
		}
		index := t.childOfBound(b, inner)
		t.store.prefetchLeaf(readChild(inner, index*childBytes))
		node = p.take(node, inner, index)
	}
}

// leafOfBound returns the content of the leaf to which toBound leads. It is faster.
func (t *tree) leafOfBound(b *Bound) []byte {
	for node := t.root; ; {
		content, isInner := t.store.node(node)
		if !isInner {
			return content
		}
		below := readChild(content, t.childOfBound(b, content)*childBytes)
		t.store.prefetchLeaf(below)
		node = below.node
	}
}

// childOfBound returns the index of the child with the last row before a bound, or 0.
func (t *tree) childOfBound(b *Bound, inner []byte) int {
	low, high := 0, len(inner)/childBytes
	if b.order != byMember { // only the children with an equal separator need a closer look
		if high = childOfKey(inner, uint64(b.score)) + 1; keyAt(inner, high-1) != uint64(b.score) {
			return high - 1
		}
		if high > 1 && keyAt(inner, high-2) < uint64(b.score) {
			low = high - 2
		}
	}
	for high-low > 1 {
		middle := (low + high) / 2
		if t.store.nodes.bytes > uncachedNodeBytes { // one of the two is compared next
			t.store.prefetchNode(nodeAt(inner, (low+middle)/2))
			t.store.prefetchNode(nodeAt(inner, (middle+high)/2))
		}
		if t.precedes(b, inner, middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// before returns the number of rows in the leaves before the one at the end of p.
func (t *tree) before(p *path) (rows int) {
	for _, step := range p.steps[:p.height] {
		inner, _ := t.store.node(step.node)
		for i := range step.index() {
			rows += countAt(inner, i)
		}
	}
	return rows
}

// rank returns the number of rows before a bound.
func (t *tree) rank(b *Bound) int {
	p := t.toBound(b)
	leaf := t.leaf(&p)
	_, inLeaf := leaf.toBound(b)
	return t.before(&p) + inLeaf
}
