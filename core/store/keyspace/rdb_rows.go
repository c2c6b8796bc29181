package keyspace

import "slices"

// DUMP and snapshots write large collections in Redis's formats, which package rdb describes. A
// short string or an integer is encoded there almost as in a run, so whole leaves are
// translated. Compared with decoding each Row, that saves up to a half of the time to save
// large collections.

// The encodings of RDB strings.
const (
	// maxPlainText is the longest string that Redis never compresses.
	maxPlainText = 20
	rdbInt8      = 0xc0
	rdbInt16     = 0xc1
	rdbInt32     = 0xc2
)

// rdbInteger returns an integer as an RDB string, in a little-endian word, and its size.
func rdbInteger(number int32) (word uint64, size uint8) {
	switch word = uint64(number) << 8; number {
	case int32(int8(number)):
		return word | rdbInt8, 2
	case int32(int16(number)):
		return word | rdbInt16, 3
	}
	return word | rdbInt32, 5
}

// AppendRDB appends up to limit rows from index number on, as an RDB file lists them in a
// collection that is not packed. It returns how many it has appended. It calls other to append each
// row with a long string or an integer of more than 32 bits, and stops if other returns false.
func (v Value) AppendRDB(dst []byte, number, limit int, other func([]byte, Row) ([]byte, bool)) (_ []byte, count int) {
	if limit = min(limit, v.Count()-number); limit <= 0 {
		return dst, 0
	}
	var r run
	var t tree
	var p path
	if v.isLarge() {
		t = v.tree()
		p, number = t.toRow(number, v.Count())
		r = t.leaf(&p)
	} else {
		r = v.run()
	}
	at := r.offset(number)
	for r.data = v.store.padded(r.data); count < limit; {
		if at == len(r.data) {
			t.next(&p)
			r = t.leaf(&p)
			r.data, at = v.store.padded(r.data), r.start()
		}
		var added int
		dst, at, added = r.appendShortRows(dst, at, limit-count)
		if count += added; count == limit || at == len(r.data) {
			continue
		}
		var more bool
		dst, more = other(dst, r.rowAt(at))
		at = r.row(at).next
		if count++; !more {
			break
		}
	}
	return dst, count
}

// appendShortRows is the fast path of AppendRDB, for a padded run. It appends up to limit rows from
// an offset on, and returns the offset of the next row.
func (r *run) appendShortRows(dst []byte, at, limit int) (_ []byte, next, count int) {
	const maxGrowth = 5 // a member and a score may take two bytes here, and ten there
	data, kind, out := r.data, r.kind, len(dst)
	dst = slices.Grow(dst, maxGrowth*(len(data)-at)+len(span{}))
	codes := uint8(1)
	if kind.isPair() {
		codes = 2
	}
	for ; at < len(data) && count < limit; count++ {
		source, target := spanAt(data, at), spanAt(dst, out)
		from, to := codes, uint8(0)
		for i := range codes {
			var size, written uint8
			switch code := source[i]; {
			case i == 1 && kind == SortedSet:
				score := scoreFrom(code, readNumber(code, source[:], int(from)))
				target.setWord(to, score.bits())
				size, written = dataSizes[code], 8
			case code <= maxPlainText:
				target[to] = code
				target.copyFixed(to+1, source, from)
				size, written = code, 1+code
			case isShortInteger(code):
				var number int32
				var word uint64
				number, size = shortInteger(code, source.word(from))
				word, written = rdbInteger(number)
				target.setWord(to, word)
			default:
				return dst[:out], at, count
			}
			from += size
			to += written
		}
		at += int(from)
		out += int(to)
	}
	return dst[:out], at, count
}

// PackList is a fast path that appends the leading elements of a list as entries of a listpack. It
// stops at a long string or an integer of more than 32 bits, and at the first leaf that begins
// with more than limit bytes in dst. It returns how many elements it has appended.
func (v Value) PackList(dst []byte, limit int) (_ []byte, count int) {
	if !v.isLarge() {
		r := v.run()
		return r.packShortRows(dst)
	}
	t := v.tree()
	p, _ := t.toRow(0, v.Count())
	for more := true; more && len(dst) <= limit; more = t.next(&p) {
		leaf := t.leaf(&p)
		var added int
		dst, added = leaf.packShortRows(dst)
		count += added
		if added < leaf.count() {
			break
		}
	}
	return dst, count
}

// packShortRows is PackList for one run.
func (r *run) packShortRows(dst []byte) (_ []byte, count int) {
	const maxGrowth = 2 // an element may take one byte here, and two there
	data, out := r.store.padded(r.data), len(dst)
	dst = slices.Grow(dst, maxGrowth*len(data)+len(span{}))
	for at := r.start(); at < len(data); count++ {
		source, target := spanAt(data, at), spanAt(dst, out)
		switch code := source[0]; {
		case code <= maxPackedText:
			out += int(target.putPackedText(0, source, 1, code))
			at += 1 + int(code)
		case isShortInteger(code):
			number, size := shortInteger(code, source.word(1))
			out += int(target.putPacked(0, int64(number)))
			at += 1 + int(size)
		default:
			return dst[:out], count
		}
	}
	return dst[:out], count
}
