package resp

import (
	"math/bits"
	"slices"

	"github.com/ember-cluster/ember/core/internal/preempt"
)

// A buffer that grows is copied each time, and its earlier arrays stay in memory until they are
// collected. A Writer with a PieceSize therefore sets a full buffer aside, and begins a new one:
//
//	offset 0                         before            Len
//	       │ pieces[0] │ pieces[1] │ … │ Buf            │
//
// A string, a number or an error never spans two pieces.

const (
	// margin is the room that a string or an aggregate leaves for its framing, and for the numbers
	// that follow it. Their methods do not check for room, because that would slow small replies.
	margin = 128
	// usualElement is a guess at the size of an element, and maxReserved limits the bytes that an
	// aggregate reserves by it.
	usualElement, maxReserved = 16, 16 << 20
)

// Len returns the number of bytes written, which is the offset of the next one.
func (w *Writer) Len() int { return w.before + len(w.Buf) }

// Reset empties the writer, and keeps the memory of Buf.
func (w *Writer) Reset() {
	w.Buf = w.Buf[:0]
	w.Overflowed = false
	if w.before > 0 {
		w.pieces = nil
		w.before = 0
	}
}

// From returns the bytes from an offset to the end of their piece. It returns none from Len on.
func (w *Writer) From(offset int) []byte {
	if offset >= w.before {
		return w.Buf[min(offset-w.before, len(w.Buf)):]
	}
	piece, at := w.locate(offset)
	return w.pieces[piece][at:]
}

// EndsInError reports whether the last reply, which begins at an offset, is an error.
func (w *Writer) EndsInError(offset int) bool {
	at := uint(offset - w.before)
	return at < uint(len(w.Buf)) && w.Buf[at] == '-'
}

// locate returns the place in pieces of an offset that precedes Buf.
func (w *Writer) locate(offset int) (piece, at int) {
	piece, at = len(w.pieces), offset-w.before
	for at < 0 {
		piece--
		at += len(w.pieces[piece])
	}
	return piece, at
}

// Truncate drops the bytes from an offset on.
func (w *Writer) Truncate(offset int) {
	if offset < w.before {
		piece, at := w.locate(offset)
		w.Buf = w.pieces[piece]
		w.pieces = slices.Delete(w.pieces, piece, len(w.pieces))
		w.before = offset - at
	}
	w.Buf = w.Buf[:offset-w.before]
}

// Insert moves the few bytes that write writes to an earlier offset. It lets a command write
// elements before it knows their number.
func (w *Writer) Insert(offset int, write func()) {
	end := len(w.Buf)
	w.inserting = true
	write()
	w.inserting = false
	header := append(make([]byte, 0, 64), w.Buf[end:]...)
	if at := offset - w.before; at >= 0 {
		copy(w.Buf[at+len(header):], w.Buf[at:])
		copy(w.Buf[at:], header)
		return
	}
	piece, at := w.locate(offset)
	split := w.pieces[piece]
	w.Buf = w.Buf[:end]
	w.pieces = slices.Replace(w.pieces, piece, piece+1, split[:at:at], append([]byte(nil), header...), split[at:])
	w.before += len(header)
}

// lacks reports whether Buf has no room for size bytes and the margin.
func (w *Writer) lacks(size int) bool { return cap(w.Buf)-len(w.Buf)-margin < size }

// grow makes room for size bytes and the margin. It reports false if they would pass Limit.
func (w *Writer) grow(size int) bool {
	if w.inserting {
		return true
	}
	if w.Limit > 0 && size > w.Limit-w.Len() {
		return false
	}
	size += margin
	capacity := len(w.Buf) + max(size, len(w.Buf))
	switch {
	case w.PieceSize == 0:
	case w.Len()+size <= w.PieceSize:
		capacity = min(1<<bits.Len(uint(len(w.Buf)+size)), w.PieceSize)
	default:
		if len(w.Buf) > 0 {
			w.pieces = append(w.pieces, w.Buf)
			w.before += len(w.Buf)
		}
		// A multiple of size wastes nothing if the next elements are alike.
		w.Buf = make([]byte, 0, size*(w.PieceSize/4/size+1))
		return true
	}
	if w.Limit > 0 {
		capacity = min(capacity-margin, w.Limit) + margin
	}
	w.Buf = preempt.Append(make([]byte, 0, capacity), w.Buf)
	return true
}
