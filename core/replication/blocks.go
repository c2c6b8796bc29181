package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/step/marks"
)

// blocks stores the data of entries back to back, and reuses a block once its entries are dropped.
// Otherwise every replicated byte would cost a page fault and a share of a garbage collection.
type blocks struct {
	// current is the block being filled, and full are the earlier ones that still have entries.
	current block
	full    []block
	// spare are empty blocks of the largest size.
	spare [][]byte
}

type block struct {
	bytes []byte
	// last is the number of the entry that was added last. No remaining entry has a greater one.
	last uint64
}

const (
	// Block sizes double from firstBlock to maxBlock, so that a quiet shard stays small.
	firstBlock, maxBlock = 64 << 10, 1 << 20
	// maxInBlock is the size of the largest entry in a block, which bounds the unused room.
	maxInBlock = maxBlock / 4
	// maxSpare bounds the number of spare blocks.
	maxSpare = 2
)

// keep returns a copy of an entry's data, which is valid until release is called for the entry.
func (b *blocks) keep(e Entry, scale marks.Scale) []byte {
	if len(e.Data) > scale.Of(maxInBlock) {
		return slices.Clone(e.Data)
	}
	if cap(b.current.bytes)-len(b.current.bytes) < len(e.Data) {
		b.full = append(b.full, b.current)
		b.current.bytes = b.take(len(e.Data), scale)
	}
	start := len(b.current.bytes)
	b.current = block{append(b.current.bytes, e.Data...), e.Number}
	return slices.Clip(b.current.bytes[start:])
}

// take returns an empty block with room for size bytes.
func (b *blocks) take(size int, scale marks.Scale) []byte {
	if last := len(b.spare) - 1; last >= 0 {
		bytes := b.spare[last]
		b.spare = slices.Delete(b.spare, last, last+1)
		return bytes
	}
	doubled := max(2*cap(b.current.bytes), scale.Of(firstBlock), size)
	return make([]byte, 0, min(doubled, scale.Of(maxBlock)))
}

// release frees the blocks whose entries all have at most this number.
func (b *blocks) release(number uint64, scale marks.Scale) {
	for len(b.full) > 0 && b.full[0].last <= number {
		if bytes := b.full[0].bytes; cap(bytes) == scale.Of(maxBlock) && len(b.spare) < maxSpare {
			b.spare = append(b.spare, bytes[:0])
		}
		b.full = slices.Delete(b.full, 0, 1)
	}
}

// MayKeep reports whether Node.Apply may keep the data of an entry of this size, because the
// machine never reuses their memory.
func (m *Machine) MayKeep(size int) bool { return size > m.log.scale.Of(maxInBlock) }
