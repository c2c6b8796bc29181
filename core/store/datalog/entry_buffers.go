package datalog

import (
	"math/bits"
	"slices"
)

// entryBuffers recycles the memory of entries during a replay. A replicated log is almost all
// entries, of which the replay keeps only the last few, so allocating each would cost more than
// applying it. The zero value is ready to use.
type entryBuffers struct {
	// free holds the unused buffers by the logarithm of their capacity, which is a power of two.
	free [maxRecycledBits + 1][][]byte
}

// An entry of up to 1<<maxRecycledBits bytes is recycled. The keyspace never keeps part of such a
// small one.
const (
	maxRecycledBits = 20
	_               = uint(maxChunk - 1<<maxRecycledBits)
)

func isRecycled(size int) bool { return size > 0 && size <= 1<<maxRecycledBits }

// join returns a copy of the pieces, which have size bytes together.
func (b *entryBuffers) join(size int, pieces ...[]byte) []byte {
	if !isRecycled(size) {
		return slices.Concat(pieces...)
	}
	class := bits.Len(uint(size - 1))
	var data []byte
	if last := len(b.free[class]) - 1; last >= 0 {
		data = b.free[class][last]
		b.free[class] = b.free[class][:last]
	} else {
		data = make([]byte, 0, 1<<class)
	}
	for _, piece := range pieces {
		data = append(data, piece...)
	}
	return data
}

// recycle takes back the data of an entry. If they are small, they must be from join.
func (b *entryBuffers) recycle(data []byte) {
	if isRecycled(len(data)) {
		class := bits.Len(uint(len(data) - 1))
		b.free[class] = append(b.free[class], data[:0])
	}
}
