package keyspace

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// take adds an inner node to a path and returns the part of the child that is taken.
func (p *path) take(part uint32, node []byte, index int) uint32 {
	p.steps[p.height] = step{part: part, child: uint32(index)}
	p.height++
	return readChild(node, index*childBytes).part
}

// toHash returns the path to the leaf where a hash belongs.
func (t *tree) toHash(hash uint64) (p path) {
	if known := t.store.descents.known(t.top, hash); known != nil {
		return *known
	}
	part := t.top
	for {
		node, inner := t.store.part(part)
		if !inner {
			p.leaf = part
			return p
		}
		part = p.take(part, node, childOfHash(node, hash))
	}
}

// childOfHash returns the index of the child of an inner node below which a hash belongs. Hashes leave nothing to predict, so there is no branch but for the end.
func childOfHash(node []byte, hash uint64) (low int) {
	for left := len(node) / childBytes; left > 1; {
		half := left / 2
		_, before := bits.Sub64(hash, keyAt(node, low+half), 0)
		low += half & (int(before) - 1) // all of it, or nothing if the hash comes before that child
		left -= half
	}
	return low
}

// toRow returns the path to the leaf that has the row with a number, and the number of the row there. If there are only so many rows, it is
// the place behind the last one. total is the number of rows of the tree.
func (t *tree) toRow(number, total int) (p path, rest int) {
	part := t.top
	for {
		node, inner := t.store.part(part)
		if !inner {
			p.leaf = part
			return p, number
		}
		index := 0
		if number > total/2 { // the end is nearer
			index = len(node)/childBytes - 1
			left := total - countAt(node, index)
			for left > number {
				index--
				left -= countAt(node, index)
			}
			number -= left
		} else {
			for last := len(node)/childBytes - 1; index < last && number >= countAt(node, index); index++ {
				number -= countAt(node, index)
			}
		}
		total = countAt(node, index)
		part = p.take(part, node, index)
	}
}

// next leads a path to the leaf on the right. It reports false if there is none.
func (t *tree) next(p *path) bool {
	for level := p.height - 1; level >= 0; level-- {
		step := p.steps[level]
		node, _ := t.store.part(step.part)
		if step.index()+1 == len(node)/childBytes {
			continue
		}
		p.height = level
		part := p.take(step.part, node, step.index()+1)
		for {
			node, inner := t.store.part(part)
			if !inner {
				p.leaf = part
				return true
			}
			part = p.take(part, node, 0)
		}
	}
	return false
}

// previous leads a path to the leaf on the left. It reports false if there is none.
func (t *tree) previous(p *path) bool {
	for level := p.height - 1; level >= 0; level-- {
		step := p.steps[level]
		if step.index() == 0 {
			continue
		}
		node, _ := t.store.part(step.part)
		p.height = level
		part := p.take(step.part, node, step.index()-1)
		for {
			node, inner := t.store.part(part)
			if !inner {
				p.leaf = part
				return true
			}
			part = p.take(part, node, len(node)/childBytes-1)
		}
	}
	return false
}

// key returns what divides the leaf at the end of a path from the one to its left. There must be one.
func (t *tree) key(p *path) uint64 {
	for level := p.height - 1; level >= 0; level-- {
		if step := p.steps[level]; step.index() > 0 {
			node, _ := t.store.part(step.part)
			return keyAt(node, step.index())
		}
	}
	return 0
}

// first returns the first row below a part.
func (t *tree) first(part uint32) (run, row) {
	for {
		content, inner := t.store.part(part)
		if !inner {
			r := run{store: t.store, kind: t.kind, data: content}
			return r, r.row(r.start())
		}
		part = readChild(content, 0).part
	}
}

// Bound is a place among the members of a sorted set, or the texts of a dictionary: behind those that come before it, and before all others.
type Bound struct {
	order boundOrder
	// inclusive says that what is equal comes before the bound.
	inclusive bool
	score     Score
	member    []byte
}

// boundOrder says what a Bound compares.
type boundOrder uint8

const (
	byScore boundOrder = iota
	byMember
	byScoreAndMember
	// byText is the order of a dictionary. The score is the text's prefix.
	byText
)

// BeforeScore is the place before all members with a score.
func BeforeScore(score Score) Bound { return Bound{score: score} }

// BehindScore is the place behind all members with a score.
func BehindScore(score Score) Bound { return Bound{score: score, inclusive: true} }

// BeforeMember is the place before a member by its bytes, in a sorted set in which all scores are the same.
func BeforeMember(member []byte) Bound { return Bound{order: byMember, member: member} }

// BehindMember is the place behind a member by its bytes, in a sorted set in which all scores are the same.
func BehindMember(member []byte) Bound {
	return Bound{order: byMember, member: member, inclusive: true}
}

// follows reports whether a row comes before the bound.
func (b *Bound) follows(r *run, w *row) bool {
	if b.order != byMember && b.order != byText {
		score := cell{code: w.secondCode, number: readNumber(w.secondCode, r.data, w.secondData)}
		if s := score.score(); s != b.score || b.order == byScore {
			return s < b.score || s == b.score && b.inclusive
		}
	}
	var scratch [MaxIntegerLength]byte
	order := bytes.Compare(Element{r.element(w)}.Bytes(&scratch), b.member)
	return order < 0 || order == 0 && b.inclusive
}

// passes reports whether all that is left of a child, other than the first, comes before the bound.
func (t *tree) passes(b *Bound, node []byte, index int) bool {
	if b.order != byMember {
		if key := Score(keyAt(node, index)); key != b.score || b.order == byScore {
			return key < b.score || key == b.score && b.inclusive
		}
	}
	r, w := t.first(readChild(node, index*childBytes).part)
	return b.follows(&r, &w)
}

// toBound returns the path to the leaf with the last row before a bound, or the first leaf.
func (t *tree) toBound(b *Bound) (p path) {
	part := t.top
	for {
		node, inner := t.store.part(part)
		if !inner {
			p.leaf = part
			return p
		}
		low, high := 0, len(node)/childBytes
		for high-low > 1 {
			if middle := (low + high) / 2; t.passes(b, node, middle) {
				low = middle
			} else {
				high = middle
			}
		}
		part = p.take(part, node, low)
	}
}

// before returns the number of rows left of the leaf at the end of a path.
func (t *tree) before(p *path) (rows int) {
	for _, step := range p.steps[:p.height] {
		node, _ := t.store.part(step.part)
		for i := range step.index() {
			rows += countAt(node, i)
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

// skipScores returns the offset behind the rows of a sorted set from at on whose scores are integers below a score that is one too, and their number.
// So most rows are passed without more than a look at their numbers.
func (r *run) skipScores(at int, score Score) (behind, rows int) {
	bound := scoreCell(score)
	if bound.code == codeScore {
		return at, 0
	}
	limit, data := int64(bound.number), r.data
	for at < len(data) {
		code, second := data[at], data[at+1]
		start := at + 2 + dataSize(code, data, at+2)
		size := uint(dataSizes[second])
		var number int64
		switch {
		case second >= codeScore:
			return at, rows
		case second >= codeInteger && start+8 <= len(data): // what is behind the number is shifted away
			number = int64(binary.LittleEndian.Uint64(data[start:])<<(64-8*size)) >> (64 - 8*size)
		default:
			number = int64(readNumber(second, data, start))
		}
		if number >= limit {
			break
		}
		at = start + int(size)
		rows++
	}
	return at, rows
}

// toBound returns where the first row behind a bound is, or would be, and the number of rows before.
func (r *run) toBound(b *Bound) (at, before int) {
	at = r.start()
	if b.order == byScore || b.order == byScoreAndMember {
		at, before = r.skipScores(at, b.score)
	}
	for ; at < len(r.data); before++ {
		w := r.row(at)
		if !b.follows(r, &w) {
			break
		}
		at = w.next
	}
	return at, before
}
