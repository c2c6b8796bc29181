package rdb

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/internal/listpack"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// listpackWriter makes a listpack.
type listpackWriter struct {
	data  []byte
	count int
}

// text adds a string, encoded as an integer if possible.
func (w *listpackWriter) text(text []byte) {
	if mayBeInteger(text) {
		if number, ok := keyspace.ParseInteger(text); ok {
			w.integer(number)
			return
		}
	}
	start := len(w.data)
	switch length := len(text); {
	case length < 1<<6:
		w.data = append(w.data, 0x80|byte(length))
	case length < 1<<12:
		w.data = append(w.data, 0xe0|byte(length>>8), byte(length))
	default:
		w.data = binary.LittleEndian.AppendUint32(append(w.data, 0xf0), uint32(length))
	}
	w.data = append(w.data, text...)
	w.end(start)
}

func (w *listpackWriter) integer(number int64) {
	w.count++
	start := len(w.data)
	data := slices.Grow(w.data, listpack.MaxIntegerSize)
	size := listpack.PutInteger((*[listpack.MaxIntegerSize]byte)(data[start:cap(data)]), number)
	w.data = data[:start+size]
}

// end appends the entry's backlen, which allows backward traversal.
func (w *listpackWriter) end(start int) {
	entry := len(w.data) - start
	w.count++
	if entry < 1<<7 { // the common case
		w.data = append(w.data, byte(entry))
		return
	}
	size := listpack.BacklenSize(entry)
	for i := size - 1; i >= 0; i-- {
		b := byte(entry>>(7*i)) & 0x7f
		if i < size-1 {
			b |= 0x80
		}
		w.data = append(w.data, b)
	}
}

// finish adds the header and the terminator, and returns the listpack. It uses up the writer, whose
// memory can be used for the next one.
func (w *listpackWriter) finish() []byte {
	var header [6]byte
	binary.LittleEndian.PutUint32(header[:], uint32(len(header)+len(w.data)+1))
	binary.LittleEndian.PutUint16(header[4:], uint16(min(w.count, math.MaxUint16)))
	w.data = append(slices.Insert(w.data, 0, header[:]...), endOfPack)
	return w.data
}

// ListpackSize returns how many bytes an element takes in a listpack.
func ListpackSize(e keyspace.Element) int {
	if number, ok := e.Integer(); ok {
		return listpack.IntegerSize(number)
	}
	return listpack.TextSize(e.Len())
}
