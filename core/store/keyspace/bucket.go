package keyspace

import "math/bits"

// lanesPerBucket is the number of keys that a bucket holds.
const lanesPerBucket = 12

// bucket is one cache line of a table: twelve lanes, each with a tag and a reference, and an
// overflow count.
//
//	0            8        12         16                                  64
//	┌────────────┬────────┬──────────┬───────────────────────────────────┐
//	│ 8 tags     │ 4 tags │ overflow │ 12 references of 4 bytes          │
//	└────────────┴────────┴──────────┴───────────────────────────────────┘
//
// A search compares all tags at once, as two words. It usually reads only this line and the entry
// that it is looking for, because another key has the same tag with probability 1/255.
type bucket struct {
	// lowTags and highTags hold one byte per lane, with lane 0 in the lowest byte. Tag 0 marks a
	// free lane.
	lowTags  uint64
	highTags uint32
	// overflow counts the keys that are stored after this bucket but whose home is this bucket or
	// an earlier one. A search stops at the first bucket with a count of 0, so removal needs no
	// tombstones. The technique comes from Bronson and Shi's F14.
	overflow   uint32
	references [lanesPerBucket]reference
}

// tagOf returns the tag of a hash, 1 to 255. It uses the low half of the hash, because the keys of
// a bucket share their leading bits.
func tagOf(hash uint64) uint8 { return uint8(hash&0xffff_ffff*255>>32) + 1 }

// lanes is a set of lanes: bit 8i represents lane i, and bit 8i+1 lane 8+i. This layout is the
// cheapest to compute in match.
type lanes uint64

// first returns the lane of the lowest set bit. The set must not be empty.
func (l lanes) first() int {
	place := bits.TrailingZeros64(uint64(l))
	return place>>3 | place&1<<3
}

// rest returns the set without its first lane.
func (l lanes) rest() lanes { return l & (l - 1) }

const (
	everyByte   = 0x0101_0101_0101_0101
	lowSevens   = 0x7f7f_7f7f_7f7f_7f7f
	highTagBits = 0x8080_8080 // the top bits of highTags' four bytes
)

// zeroBytes returns a word that has 0x80 in each byte where word has 0, and 0 in the others.
func zeroBytes(word uint64) uint64 {
	return ^((word&lowSevens + lowSevens) | word | lowSevens)
}

// match returns the lanes with the given tag. Tag 0 matches the free lanes.
func (b *bucket) match(tag uint8) lanes {
	pattern := uint64(tag) * everyByte
	low := zeroBytes(b.lowTags ^ pattern)
	high := zeroBytes(uint64(b.highTags)^pattern) & highTagBits
	return lanes(low>>7 | high>>6)
}

// allLanes is the set of all lanes.
const allLanes lanes = everyByte | 0x0202_0202

// used returns the lanes that hold a key.
func (b *bucket) used() lanes { return allLanes &^ b.match(0) }

// put fills a lane.
func (b *bucket) put(lane int, tag uint8, ref reference) {
	b.setTag(lane, tag)
	b.references[lane] = ref
}

// clear empties a lane.
func (b *bucket) clear(lane int) { b.put(lane, 0, noReference) }

// tag returns the tag of a lane.
func (b *bucket) tag(lane int) uint8 {
	if lane < 8 {
		return uint8(b.lowTags >> (8 * uint(lane)))
	}
	return uint8(b.highTags >> (8 * uint(lane-8)))
}

func (b *bucket) setTag(lane int, tag uint8) {
	if lane < 8 {
		shift := 8 * uint(lane)
		b.lowTags = b.lowTags&^(0xff<<shift) | uint64(tag)<<shift
		return
	}
	shift := 8 * uint(lane-8)
	b.highTags = b.highTags&^(0xff<<shift) | uint32(tag)<<shift
}
