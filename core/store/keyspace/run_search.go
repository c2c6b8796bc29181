package keyspace

import (
	"bytes"
	"encoding/binary"
	"math"
)

// This file searches a run. A row's offset depends on the codes of the row before it, so a plain
// loop waits for two loads in each row. But the rows of a run often have the same codes, as IDs and
// timestamps do. Several searches therefore begin with a loop of a fixed stride, which only checks
// the codes, so that the CPU can run ahead. That saves a third of the time of LINDEX.

// find returns the row of an element. hash is used only if the run is grouped.
func (r *run) find(c *cell, hash uint64) (row, bool) {
	if r.head()&flagIntegers != 0 {
		return r.findInteger(c)
	}
	from, to := r.span(hash)
	return r.findBetween(c, from, to)
}

// findScored returns the row of a sorted set's member that has the given score.
func (r *run) findScored(member *cell, score Score) row {
	from, _ := r.skipScores(score)
	w, found := r.findBetween(member, from, len(r.data))
	if !found {
		panic("keyspace: sorted set member is not at its indexed score")
	}
	return w
}

// findBetween returns the row of an element, if it is between two offsets.
func (r *run) findBetween(c *cell, at, to int) (row, bool) {
	data, wanted := r.data[:to], signatureOf(c)
	for {
		if r.kind.isPair() {
			at = wanted.skipPairs(data, at)
		} else {
			at = wanted.skipElements(data, at)
		}
		if at == to {
			return row{}, false
		}
		w := r.row(at)
		if w.code == c.code && r.store.is(c, data, w.data()) {
			return w, true
		}
		at = w.next
	}
}

// signature tells an element from most others in one comparison. It has the element's code, and the
// two bytes that are the most likely to differ: the last of a string, or the lowest of an integer.
type signature struct {
	// bits has the code above the two bytes. mask omits the bytes that the element lacks.
	bits, mask uint32
	// end is the offset after those bytes in the element's data.
	end int
}

func signatureOf(c *cell) signature {
	code, size := uint32(c.code)<<16, int(dataSizes[c.code])
	switch isText := c.code <= maxShortText; {
	case size == 0 || c.code == codeExternal:
		return signature{code, 0xff0000, 0}
	case isText && size > 1:
		return signature{code | uint32(uint16At(c.text, size-2)), 0xffffff, size}
	case isText:
		return signature{code | uint32(c.text[0])<<8, 0xffff00, 1}
	case size > 1:
		return signature{code | uint32(uint16(c.number)), 0xffffff, 2}
	}
	return signature{code | uint32(uint8(c.number))<<8, 0xffff00, 1}
}

func uint16At(data []byte, at int) uint16 { return binary.LittleEndian.Uint16(data[at : at+2 : at+2]) }

// matches reports whether an element of a run has the signature. Its data begin at offset start.
func (s signature) matches(code uint8, data []byte, start int) bool {
	end := start + s.end
	return end <= len(data) && (uint32(code)<<16|uint32(uint16At(data, end-2)))&s.mask == s.bits
}

// skipElements returns the offset of the next row of a set that has the signature, or len(data).
func (s signature) skipElements(data []byte, at int) int {
	// Integers are often of one size.
	if code := uint8(s.bits >> 16); code > codeInteger && code < codeScore {
		stride := 1 + int(dataSizes[code])
		for at < len(data) && data[at] == code && uint16At(data, at+1) != uint16(s.bits) {
			at += stride
		}
	}
	for at < len(data) && !s.matches(data[at], data, at+1) {
		at += 1 + dataSize(data[at], data, at+1)
	}
	return at
}

// skipPairs is skipElements for a run of pairs.
func (s signature) skipPairs(data []byte, at int) int {
	for at < len(data) && !s.matches(data[at], data, at+2) {
		middle := at + 2 + dataSize(data[at], data, at+2)
		at = middle + dataSize(data[at+1], data, middle)
	}
	return at
}

// skip returns the row at index number, which must be in range.
func (r *run) skip(number int) row { return r.row(r.advance(r.start(), number)) }

// offset returns the offset of the row at index number, or the run's length if number is the row
// count.
func (r *run) offset(number int) int {
	if number == r.count() {
		return len(r.data)
	}
	return r.advance(r.start(), number)
}

// advance returns the offset after the count rows that begin at an offset.
func (r *run) advance(at, count int) int {
	switch {
	case count <= 0:
		return at
	case r.kind.isPair():
		return advancePairs(r.data, at, count)
	}
	return advanceElements(r.data, at, count)
}

func advanceElements(data []byte, at, count int) int {
	code := data[at]
	stride := 1 + int(dataSizes[code])
	for count > 0 && code != codeLongText {
		for ; count > 0 && data[at] == code; count-- {
			at += stride
		}
		if count == 0 || code <= codeInteger {
			break
		}
		// Most integers are of one size, so the stride pays again after an exception.
		at += 1 + dataSize(data[at], data, at+1)
		count--
	}
	for ; count > 0; count-- {
		at += 1 + dataSize(data[at], data, at+1)
	}
	return at
}

func advancePairs(data []byte, at, count int) int {
	if first, second := data[at], data[at+1]; first != codeLongText && second < codeLongText {
		codes, stride := uint16At(data, at), 2+int(dataSizes[first])+int(dataSizes[second])
		for ; count > 0 && uint16At(data, at) == codes; count-- {
			at += stride
		}
	}
	for ; count > 0; count-- {
		middle := at + 2 + dataSize(data[at], data, at+2)
		at = middle + dataSize(data[at+1], data, middle)
	}
	return at
}

// toBound returns the offset and index of the first row after a bound.
func (r *run) toBound(b *Bound) (at, before int) {
	if b.order == byMember || b.order == byText {
		at, before = r.skipPrefixes(textPrefix(b.member))
	} else {
		at, before = r.skipScores(b.score)
	}
	for range 2 { // the bound is usually next to the row reached
		if at == len(r.data) {
			return at, before
		}
		w := r.row(at)
		if !b.isAfter(r, &w) {
			return at, before
		}
		at, before = w.next, before+1
	}
	return r.gallop(b, at, before)
}

// gallop continues toBound from a row, given by its offset and index.
func (r *run) gallop(b *Bound, at, before int) (int, int) {
	// Many rows may have the bound's score or prefix, so the steps double until one goes too far.
	// That needs sorted rows, and members are not sorted if their scores differ.
	doubles := b.order != byMember
	for step, count := 1, r.count(); before < count; {
		step = min(step, count-before)
		w := r.row(r.advance(at, step-1))
		switch {
		case b.isAfter(r, &w):
			at, before = w.next, before+step
			if doubles {
				step *= 2
			}
		case step == 1:
			return at, before
		default:
			count = before + step - 1
			step, doubles = step/2, false
		}
	}
	return at, before
}

// skipScores is a fast path for toBound. It skips rows whose score is less than the given one,
// though not always all of them. It returns the offset reached and the number of rows skipped.
func (r *run) skipScores(score Score) (at, rows int) {
	data, floor := r.data, score.floor()
	for at = r.start(); at+1 < len(data); {
		code, second := data[at], data[at+1]
		start, size := at+2+int(dataSizes[code]), int(dataSizes[second])
		if code == codeLongText || start+8 > cap(data) {
			break
		}
		word := binary.LittleEndian.Uint64(data[start : start+8 : start+8])
		number := int64(second - codeSmallInteger)
		if unused := uint(64-8*size) % 64; size > 0 {
			number = int64(word<<unused) >> unused // the shifts discard the extra bytes
		}
		if second == codeScore && Score(word) >= score || second != codeScore && number >= floor {
			break
		}
		at = start + size
		rows++
	}
	return at, rows
}

// skipPrefixes is like skipScores, for the rows whose textPrefix is less than the given one.
func (r *run) skipPrefixes(prefix uint64) (at, rows int) {
	const window = 2 + 8 // the codes and a prefix
	data, at := r.data, r.start()
	for at+window <= len(data) && data[at] <= maxShortText && data[at+1] != codeLongText {
		codes, stride := uint16At(data, at), 2+int(data[at])+int(dataSizes[data[at+1]])
		beyond := uint64(math.MaxUint64) >> (8 * uint(data[at])) // the bytes after a short string
		for ; at+window <= len(data); rows++ {
			row := within(data, at, window)
			if binary.LittleEndian.Uint16(row) != codes {
				break
			}
			if binary.BigEndian.Uint64(row[2:])&^beyond >= prefix {
				return at, rows
			}
			at += stride
		}
	}
	return at, rows
}

// findText returns a dictionary's row of text or, if there is none, the position at which to insert
// it.
func (r *run) findText(text []byte) (w row, found bool) {
	for at, _ := r.skipPrefixes(textPrefix(text)); at < len(r.data); at = w.next {
		w = r.row(at)
		if order := bytes.Compare(r.store.textOf(w.code, r.data[w.data():], nil), text); order >= 0 {
			return w, order == 0
		}
	}
	return row{at: len(r.data), next: len(r.data)}, false
}
