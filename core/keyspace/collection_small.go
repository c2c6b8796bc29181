package keyspace

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/decimal"
)

// Most collections are small, and many get all their rows at once: from one HSET, a RESTORE or a
// dump. This file has the fast path that converts such an Add directly to a run.

const (
	// fewRows is the number of rows up to which an elementFilter seldom errs. No run of so few rows
	// is grouped.
	fewRows = groupedAbove
	// maxShortElement is the length of the longest element that the fast path takes.
	maxShortElement = 64
	scoreBytes      = 8
)

// fewAndDistinct is a fast check that the Value of an Add has at most fewRows rows, with short
// elements, and no field or member twice. It may return false in error.
func (s *store) fewAndDistinct(value []byte) bool {
	if len(value) < 2 || len(value) > s.maxRun {
		return false
	}
	var sums [fewRows]uint64
	kind, data, count := Type(value[0]), s.padded(value), 0
	for at := 1; at < len(data); count++ {
		if kind == SortedSet {
			at += scoreBytes
		}
		row := spanAt(data, at)
		length := row[0]
		if length > maxShortElement || count == len(sums) {
			return false
		}
		if length > 8 {
			sums[count] = (row.word(1)+uint64(length))*goldenOdd + row.word(length-7)
		} else {
			sums[count] = row.word(1)<<(64-8*length) + uint64(length)
		}
		at += 1 + int(length)
		if kind == Hash {
			if row[1+length] > maxShortElement {
				return false
			}
			at += 1 + int(row[1+length])
		}
	}
	var seen elementFilter
	for _, sum := range sums[:count] {
		if !seen.addSum(sum) {
			return false
		}
	}
	return true
}

// fillNew gives a new collection the rows of an Add, if they are few, short and distinct, and in
// the order in which a run stores them. Otherwise it returns false and does nothing.
func (e *editor) fillNew(value []byte) bool {
	s, kind := &e.space.store, e.kind
	mayBeIntegers := kind == PlainSet && len(value) > 2 && value[2] <= '9' // which a run sorts
	if mayBeIntegers {
		return e.run.fillIntegers(value)
	}
	if !s.fewAndDistinct(value) {
		return false
	}
	e.run.data = slices.Grow(e.run.data, len(value)+fewRows+len(span{}))
	data, rows := s.padded(value), e.run.data
	out, count, greatest := headBytes, uint16(0), Score(0)
	for at := 1; at < len(data); count++ {
		source, row := spanAt(data, at), spanAt(rows, out)
		var from, to uint8
		switch kind {
		case PlainSet:
			from, to = row.putElement(0, 1, source, 0)
		case Hash:
			from, to = row.putElement(0, 2, source, 0)
			from, to = row.putElement(1, to, source, from)
		case SortedSet:
			score := Score(source.bigEndianWord(0))
			if score <= greatest {
				return false
			}
			greatest = score
			from, to = row.putElement(0, 2, source, scoreBytes)
			code, number := encodeScore(score)
			row[1] = code
			row.setWord(to, number)
			to += dataSizes[code]
		}
		at += int(from)
		out += int(to)
	}
	if out+textsBytes > s.maxRun {
		return false
	}
	e.run.data = rows[:out]
	e.run.setHead(e.run.head()&^flagIntegers + count)
	return true
}

// putElement stores the short element of a mutation at offset from of source. It writes the code at
// offset code and the data at offset to, and returns the offsets after the element and the data.
func (s *span) putElement(code, to uint8, source *span, from uint8) (nextFrom, nextTo uint8) {
	length, word := source[from], source.word(from+1)
	if length <= fixedBytes && byte(word) > '9' {
		s[code] = length
		s.copyFixed(to, source, from+1)
		return from + 1 + length, to + length
	}
	if number, ok := parseDigits(word, uint(length)); ok {
		stored, size := storedInteger(number)
		s[code] = byte(stored)
		s.setWord(to, stored>>8)
		return from + 1 + length, to + size - 1
	}
	var c cell
	c.set(source[from+1:][:length])
	s[code] = c.code
	return from + 1 + length, uint8(len(c.appendData(s[:to])))
}

// LongestText returns the length of the longest field, value or member of a hash, set or sorted
// set. It ignores the integers of a set, and returns -1 if that has nothing else.
func (v Value) LongestText() int {
	if !v.isLarge() {
		r := v.run()
		return r.longestText()
	}
	t, longest := v.tree(), -1
	p, _ := t.toRow(0, v.Count())
	for more := true; more; more = t.next(&p) {
		leaf := t.leaf(&p)
		longest = max(longest, leaf.longestText())
	}
	return longest
}

func (r *run) longestText() int {
	data, codes, longest := r.data, 1, -1
	if r.kind.isPair() {
		codes = 2
	} else if r.head()&flagIntegers != 0 {
		return -1
	}
	for row := r.start(); row < len(data); {
		at := row + codes
		for i, code := range data[row:at] {
			switch {
			case code <= maxShortText:
				longest = max(longest, int(code))
			case code >= codeLongText:
				longest = max(longest, len(r.store.longTextOf(code, data[at:], nil)))
			case r.kind == Hash, r.kind == SortedSet && i == 0:
				longest = max(longest, decimal.Length(int64(readNumber(code, data, at))))
			}
			at += dataSize(code, data, at)
		}
		row = at
	}
	return longest
}
