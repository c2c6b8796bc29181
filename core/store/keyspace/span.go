package keyspace

import (
	"encoding/binary"
	"math"
	"slices"
)

// span is the view that a fast path has of one short row or record, and of the bytes after it. An
// offset of type uint8 needs no bounds check in it, even for a copy of fixedBytes.
type span [math.MaxUint8 + fixedBytes]byte

// fixedBytes is the size of the copies with which the fast paths move a shorter string. That is
// much faster than a copy of the exact size.
const fixedBytes = 32

// spanAt returns the span at an offset. It may extend into the capacity of data.
func spanAt(data []byte, at int) *span { return (*span)(within(data, at, len(span{}))) }

// word returns the eight bytes at an offset, little-endian.
func (s *span) word(at uint8) uint64 { return binary.LittleEndian.Uint64(s[at:]) }

func (s *span) setWord(at uint8, word uint64) { binary.LittleEndian.PutUint64(s[at:], word) }

func (s *span) bigEndianWord(at uint8) uint64 { return binary.BigEndian.Uint64(s[at:]) }

func (s *span) setBigEndianWord(at uint8, word uint64) { binary.BigEndian.PutUint64(s[at:], word) }

// equal reports whether size bytes at an offset equal those at an offset of other. size is not 0.
func (s *span) equal(at uint8, other *span, otherAt, size uint8) bool {
	for ; size > 8; size -= 8 {
		if s.word(at+size-8) != other.word(otherAt+size-8) {
			return false
		}
	}
	return (s.word(at)^other.word(otherAt))<<(-8*int(size)&63) == 0
}

// copyFixed copies fixedBytes from an offset of source to an offset of s.
func (s *span) copyFixed(to uint8, source *span, from uint8) {
	const half = fixedBytes / 2 // the compiler copies no more than this without a call
	*(*[half]byte)(s[to:]) = [half]byte(source[from:])
	*(*[half]byte)(s[int(to)+half:]) = [half]byte(source[int(from)+half:])
}

// padded returns a copy of data that has a span at every offset. It is valid until the next
// call.
func (s *store) padded(data []byte) []byte {
	s.paddedScratch = append(slices.Grow(s.paddedScratch[:0], len(data)+len(span{})), data...)
	return s.paddedScratch
}
