package rdb

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// A collection within Redis's default limits is written as a single listpack or intset, so that
// Redis keeps it in that compact encoding. Larger ones are written element by element.
const (
	maxPacked       = 8 << 10
	maxPackedHash   = 512
	maxPackedOthers = 128
	maxPackedText   = 64
	maxIntset       = 512
	// Strings of maxCompressed bytes or more are not compressed, because that would take too long.
	// For the exception in payloads, see appendRepetitive.
	maxCompressed = 64 << 10
)

// valueWriter writes one value incrementally. The value must not change meanwhile.
type valueWriter struct {
	// begun is set once everything before the elements has been written.
	begun bool
	// next is the index of the next element of a collection, or byte of a string.
	next int
	// packed is the value's compact encoding, if it uses one. It is valid until the Encoder begins
	// another value.
	packed []byte
	// minTime is the earliest expiry time of a hash's fields.
	minTime int64
	streamWriter
}

// appendType chooses a value's encoding and appends its type byte.
func (w *valueWriter) appendType(e *Encoder, dst []byte, value keyspace.Value) []byte {
	switch value.Type() {
	case keyspace.String:
		return append(dst, typeString)
	case keyspace.Stream:
		return append(dst, e.Format.streamType())
	case keyspace.PlainSet:
		if w.packed = e.packIntegers(value); w.packed != nil {
			return append(dst, typeIntset)
		}
		return append(dst, typeSet)
	case keyspace.List:
		if w.packed = e.packRows(value, math.MaxInt); w.packed != nil {
			return append(dst, typeListpacks)
		}
		return append(dst, typeList)
	case keyspace.Hash:
		if value.HasFieldTimes() && e.Format == Valkey9 {
			return append(dst, typeValkeyHash)
		} else if value.HasFieldTimes() {
			return append(dst, typeTimedHash)
		}
		if w.packed = e.packRows(value, maxPackedHash); w.packed != nil {
			return append(dst, typeHashListpack)
		}
		return append(dst, typeHash)
	}
	if w.packed = e.packRows(value, maxPackedOthers); w.packed != nil {
		return append(dst, typeSortedPack)
	}
	return append(dst, typeSortedSet)
}

// packRows returns a collection as a listpack, or nil if it is too large.
func (e *Encoder) packRows(value keyspace.Value, most int) []byte {
	if value.Count() > min(most, maxPacked/2) {
		return nil
	}
	e.pack = listpackWriter{data: e.pack.data[:0]}
	if value.Type() == keyspace.List {
		e.pack.data, e.pack.count = value.PackList(e.pack.data, maxPacked)
		if len(e.pack.data) > maxPacked {
			return nil
		}
	}
	for row := range value.Rows(e.pack.count) {
		longest := 0
		if number, ok := row.Integer(); ok {
			e.pack.integer(number)
		} else {
			text := row.Text(&e.scratch)
			e.pack.text(text)
			longest = len(text)
		}
		switch value.Type() {
		case keyspace.List:
			longest = 0
		case keyspace.Hash:
			if number, ok := row.ValueInteger(); ok {
				e.pack.integer(number)
				break
			}
			text := row.ValueText(&e.scratch)
			e.pack.text(text)
			longest = max(longest, len(text))
		case keyspace.SortedSet:
			e.packScore(row.Score())
		}
		if longest > maxPackedText || len(e.pack.data) > maxPacked {
			return nil
		}
	}
	return e.pack.finish()
}

// packScore adds a score to the listpack as a string.
//
// float: a number as it is stored
func (e *Encoder) packScore(score keyspace.Score) {
	number := score.Float()
	text := "inf"
	switch {
	case math.Abs(number) < 1e6 && number == math.Trunc(number): // its text would have no exponent
		e.pack.integer(int64(number))
		return
	case math.IsInf(number, -1):
		text = "-inf"
	case !math.IsInf(number, 1):
		e.pack.text(strconv.AppendFloat(e.scores[:0], number, 'g', -1, 64))
		return
	}
	e.pack.text([]byte(text))
}

// packIntegers returns a set as an intset, or nil if it is too large or has a member that is not an
// integer.
func (e *Encoder) packIntegers(set keyspace.Value) []byte {
	if set.Count() > maxIntset {
		return nil
	}
	numbers := make([]int64, 0, 32)
	width := 2
	for row := range set.Rows(0) {
		number, ok := row.Integer()
		if !ok {
			return nil
		}
		switch {
		case number < math.MinInt32 || number > math.MaxInt32:
			width = 8
		case number < math.MinInt16 || number > math.MaxInt16:
			width = max(width, 4)
		}
		numbers = append(numbers, number)
	}
	slices.Sort(numbers)
	packed := binary.LittleEndian.AppendUint32(e.pack.data[:0], uint32(width))
	packed = binary.LittleEndian.AppendUint32(packed, uint32(len(numbers)))
	for _, number := range numbers {
		for range width {
			packed = append(packed, byte(number))
			number >>= 8
		}
	}
	e.pack.data = packed
	return packed
}

// appendAll appends the whole value, which follows the type byte and, in a file, the key.
func (w *valueWriter) appendAll(e *Encoder, dst []byte, value keyspace.Value) []byte {
	limit := 64 << 10
	if value.Type() == keyspace.String { // one append allocates the right size
		limit = math.MaxInt
	}
	for done := false; !done; {
		if dst, done = w.append(e, dst, value, limit); !done {
			dst = w.growAhead(dst, value)
		}
	}
	return dst
}

// growAhead enlarges a large buffer that is nearly full, to about the size that the whole value
// will need. append would grow it by only a quarter, and leave five times that size as garbage.
func (w *valueWriter) growAhead(dst []byte, value keyspace.Value) []byte {
	const large, margin, maxFactor = 128 << 10, 64 << 10, 32
	const reusable = 512 << 10 // the largest buffer that a command keeps
	if len(dst) < large || cap(dst)-len(dst) >= margin {
		return dst
	}
	written := int64(len(dst))
	size := 2 * written
	if left := int64(value.Count() - w.next); w.next > 0 && left > 0 { // assume equal rows
		more := min(written*left/int64(w.next), maxFactor*written)
		size = written + more + margin
		if size > reusable {
			size += written/8 + more/4
		} else {
			size = reusable
		}
	}
	return append(make([]byte, 0, min(size, math.MaxInt)), dst...)
}

// append appends the next part of a value, doing about limit bytes of work. It reports whether the
// value is complete. appendType must have been called.
func (w *valueWriter) append(e *Encoder, dst []byte, value keyspace.Value, limit int) (_ []byte, done bool) {
	switch {
	case value.Type() == keyspace.Stream:
		return w.appendStream(e, dst, value.Stream(), limit)
	case value.Type() == keyspace.String:
		return w.appendBytes(e, dst, value.Bytes(&e.scratch), limit)
	case w.packed != nil:
		if value.Type() == keyspace.List {
			dst = append(dst, 1, packedNode)
		}
		return e.appendText(dst, w.packed), true
	}
	if value.HasFieldTimes() {
		return w.appendTimedHash(e, dst, value, limit)
	}
	if !w.begun {
		w.begun = true
		dst = appendLength(dst, value.Count())
	}
	return w.appendRows(e, dst, value, limit)
}

// appendRows appends the next rows of a collection that is not packed.
func (w *valueWriter) appendRows(e *Encoder, dst []byte, value keyspace.Value, limit int) (_ []byte, done bool) {
	const rowCost = 2 * textCost
	start := e.work
	dst, count := value.AppendRDB(dst, w.next, limit/rowCost+1, func(dst []byte, row keyspace.Row) ([]byte, bool) {
		dst = e.appendRow(dst, value.Type(), row)
		return dst, e.work-start < limit
	})
	e.work += count * rowCost
	w.next += count
	return dst, w.next == value.Count()
}

func (e *Encoder) appendRow(dst []byte, kind keyspace.Type, row keyspace.Row) []byte {
	dst = e.appendText(dst, row.Text(&e.scratch))
	switch kind {
	case keyspace.Hash:
		return e.appendText(dst, row.ValueText(&e.scratch))
	case keyspace.SortedSet:
		return binary.LittleEndian.AppendUint64(dst, bitsOfScore(row.Score()))
	}
	return dst
}

func (w *valueWriter) appendBytes(e *Encoder, dst, text []byte, limit int) (_ []byte, done bool) {
	if len(text) < maxCompressed {
		return e.appendText(dst, text), true
	}
	if !w.begun {
		w.begun = true
		dst = appendLength(dst, len(text))
	}
	end := w.next + min(limit, len(text)-w.next)
	dst = append(dst, text[w.next:end]...)
	e.work += end - w.next
	w.next = end
	return dst, end == len(text)
}
