package keyspace

import (
	"encoding/binary"
	"fmt"
	"math/bits"
)

// reference is the address of a block: a chunk index and an offset in 16-byte units. Its 32 bits
// address 64 GiB.
//
//	31        16 15         0
//	┌───────────┬────────────┐
//	│ chunk     │ unit       │    0 is nil: the first unit of chunk 0 is never allocated
//	└───────────┴────────────┘
type reference uint32

const (
	noReference reference = 0
	unitBytes             = 16
	unitBits              = 16
	chunkUnits            = 1 << unitBits // 1 MiB
	maxChunks             = 1 << (32 - unitBits)
	// firstChunkUnits is the initial size of chunk 0. It doubles while it is the only chunk, so
	// that a small dataset uses little memory.
	firstChunkUnits = 256
	// maxClass is the number of free lists. There is one per block size; the last one also holds
	// all larger blocks.
	maxClass = 256
)

func makeReference(chunk int, unit uint32) reference {
	return reference(chunk)<<unitBits | reference(unit)
}

func (r reference) chunk() int   { return int(r >> unitBits) }
func (r reference) unit() uint32 { return uint32(r) & (1<<unitBits - 1) }

// arena allocates blocks from pointer-free chunks, which the garbage collector does not scan.
//
//	chunk   │ live │ free │ live │ live │ free    │ live │ never allocated
//	        ▲                                            ▲
//	        blocks are contiguous                        chunk.used
//
// An allocation tries the free list of its size, then splits the next larger free block, and
// finally takes from the end of the newest chunk. A freed block is merged with a free block that
// directly follows it. Compaction removes the remaining fragmentation; see evacuation.
type arena struct {
	chunks []chunk
	// vacant lists the indexes of released chunks.
	vacant []uint32
	// newest is the chunk that bumpAllocate uses.
	newest int
	// lists[size-1] is the head of the free list for that size. The links are in the blocks.
	lists [maxClass]reference
	// listed has one bit per non-empty free list.
	listed [maxClass / 64]uint64
	// live and used are sums over all chunks, in units.
	live, used uint64
	// held is the total size of all chunks in bytes.
	held int64
	// limit is the chunk size in units: chunkUnits, unless SetChunkUnits changed it.
	limit      uint32
	evacuation evacuation
	// freed counts the units freed since the last mutation's share of compaction.
	freed uint32
	// evacuated counts the chunks that compaction has released since data was last freed.
	evacuated int
	// allocated, if not nil, is called with each new full-size chunk.
	allocated func(chunk []byte)
}

type chunk struct {
	bytes []byte
	// used counts the units in live or free blocks; live counts those in live blocks.
	used, live uint32
}

// A free block stores its size in the header's bits from sizeShift up. If it is on a free list, the
// links to the next and previous blocks follow the header.
const (
	sizeShift      = 8
	nextOffset     = headerBytes
	previousOffset = headerBytes + 4
)

func (h header) freeUnits() uint32 { return uint32(h >> sizeShift) }

// blockUnits returns the size of a block, live or free.
func (h header) blockUnits() uint32 {
	if h.live() {
		return h.units()
	}
	return h.freeUnits()
}

// at returns the memory from the start of a block to the end of its chunk.
func (a *arena) at(ref reference) block {
	return a.chunks[ref.chunk()].bytes[int(ref.unit())*unitBytes:]
}

// header returns the header of a block.
func (a *arena) header(ref reference) header {
	bytes, at := a.chunks[ref.chunk()].bytes, int(ref.unit())*unitBytes
	return header(binary.LittleEndian.Uint64(bytes[at : at+headerBytes : at+headerBytes]))
}

// slice returns length bytes of a block, with no spare capacity.
func (a *arena) slice(ref reference, offset, length int) []byte {
	bytes, at := a.chunks[ref.chunk()].bytes, int(ref.unit())*unitBytes+offset
	return bytes[at : at+length : at+length]
}

// address returns a pointer to the first byte of a block.
func (a *arena) address(ref reference) *byte {
	return &a.chunks[ref.chunk()].bytes[int(ref.unit())*unitBytes]
}

// allocate returns an uninitialized block. It may reallocate a chunk, so it invalidates slices
// obtained from the arena earlier.
func (a *arena) allocate(units uint32) reference {
	ref := a.reuse(units)
	if ref == noReference {
		ref = a.bumpAllocate(units)
	}
	a.chunks[ref.chunk()].live += units
	a.live += uint64(units)
	return ref
}

// reuse takes the smallest free block that is large enough and puts the remainder on a free list.
func (a *arena) reuse(units uint32) reference {
	class, ok := a.classFrom(units)
	if !ok {
		return noReference
	}
	ref := a.lists[class]
	size := a.at(ref).header().freeUnits()
	a.unlist(ref)
	if size > units {
		a.list(makeReference(ref.chunk(), ref.unit()+units), size-units)
	}
	return ref
}

// classFrom returns the first non-empty free list whose blocks have at least the given size.
func (a *arena) classFrom(units uint32) (class int, ok bool) {
	class = classOf(units)
	word := class / 64
	rest := a.listed[word] >> (class % 64) << (class % 64)
	for rest == 0 {
		if word++; word == len(a.listed) {
			return 0, false
		}
		rest = a.listed[word]
	}
	return word*64 + bits.TrailingZeros64(rest), true
}

func classOf(units uint32) int { return int(min(units, maxClass)) - 1 }

// bumpAllocate takes a block from the end of the newest chunk.
func (a *arena) bumpAllocate(units uint32) reference {
	if len(a.chunks) == 0 || a.chunks[a.newest].used+units > a.limit {
		a.addChunk()
	}
	c := &a.chunks[a.newest]
	if need := int(c.used+units) * unitBytes; need > len(c.bytes) {
		a.growChunk(c, max(need, 2*len(c.bytes)))
	}
	ref := makeReference(a.newest, c.used)
	c.used += units
	a.used += uint64(units)
	return ref
}

// addChunk starts a new chunk. The unused end of the previous one becomes a free block.
func (a *arena) addChunk() {
	first := len(a.chunks) == 0
	if !first {
		c := &a.chunks[a.newest]
		a.growChunk(c, int(a.limit)*unitBytes)
		if rest := a.limit - c.used; rest > 0 {
			a.used += uint64(rest)
			c.used = a.limit
			a.list(makeReference(a.newest, a.limit-rest), rest)
		}
	}
	if n := len(a.vacant); n > 0 {
		a.newest = int(a.vacant[n-1])
		a.vacant = a.vacant[:n-1]
	} else {
		if len(a.chunks) == maxChunks {
			panic(fmt.Sprintf("keyspace: %d chunks of %d bytes are full", maxChunks, chunkUnits*unitBytes))
		}
		a.newest = len(a.chunks)
		a.chunks = append(a.chunks, chunk{})
	}
	c := &a.chunks[a.newest]
	if first {
		a.growChunk(c, firstChunkUnits*unitBytes)
	} else {
		a.growChunk(c, int(a.limit)*unitBytes)
	}
	if a.newest == 0 {
		a.markUnlisted(noReference, 1)
		c.used = 1
		a.used++
	}
}

// growChunk grows a chunk to size bytes, or to the chunk size limit if that is less.
func (a *arena) growChunk(c *chunk, size int) {
	size = min(size, int(a.limit)*unitBytes)
	if size <= len(c.bytes) {
		return
	}
	grown := make([]byte, size)
	if a.allocated != nil && size == chunkUnits*unitBytes {
		a.allocated(grown)
	}
	copy(grown, c.bytes)
	a.held += int64(size - len(c.bytes))
	c.bytes = grown
}

// free frees a block.
func (a *arena) free(ref reference, units uint32) {
	c := &a.chunks[ref.chunk()]
	c.live -= units
	a.live -= uint64(units)
	a.freed += units
	if a.evacuation.passed(ref) {
		a.markUnlisted(ref, units)
		return
	}
	if after := ref.unit() + units; after < c.used {
		next := makeReference(ref.chunk(), after)
		if h := a.at(next).header(); !h.live() && h.listed() {
			a.unlist(next)
			units += h.freeUnits()
		}
	}
	a.list(ref, units)
}

// shrink frees the end of a block.
func (a *arena) shrink(ref reference, from, to uint32) {
	if from > to {
		a.free(makeReference(ref.chunk(), ref.unit()+to), from-to)
	}
}

// markUnlisted marks a block as free without putting it on a free list.
func (a *arena) markUnlisted(ref reference, units uint32) {
	a.at(ref).setHeader(header(units) << sizeShift)
}

// list pushes a free block onto the free list for its size.
func (a *arena) list(ref reference, units uint32) {
	class := classOf(units)
	head := a.lists[class]
	b := a.at(ref)
	b.setHeader(headerListed | header(units)<<sizeShift)
	b.setLink(nextOffset, head)
	b.setLink(previousOffset, noReference)
	if head != noReference {
		a.at(head).setLink(previousOffset, ref)
	}
	a.lists[class] = ref
	a.listed[class/64] |= 1 << (class % 64)
}

// unlist removes a block from its free list.
func (a *arena) unlist(ref reference) {
	b := a.at(ref)
	next, previous := b.link(nextOffset), b.link(previousOffset)
	if next != noReference {
		a.at(next).setLink(previousOffset, previous)
	}
	if previous != noReference {
		a.at(previous).setLink(nextOffset, next)
		return
	}
	class := classOf(b.header().freeUnits())
	a.lists[class] = next
	if next == noReference {
		a.listed[class/64] &^= 1 << (class % 64)
	}
}

func (b block) link(offset int) reference {
	return reference(binary.LittleEndian.Uint32(b[offset:]))
}

func (b block) setLink(offset int, ref reference) {
	binary.LittleEndian.PutUint32(b[offset:], uint32(ref))
}
