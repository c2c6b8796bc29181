package rdb

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
)

// RDB compresses strings with LZF. A compressed string is a sequence of
//
//	000nnnnn  n+1 bytes             n+1 literal bytes (1 to 32)
//	lllddddd  dddddddd              copy l+2 bytes (3 to 8) from d+1 bytes back
//	111ddddd  llllllll dddddddd     copy l+9 bytes (9 to 264) from d+1 bytes back
//
// Source: Lehmann, LibLZF, http://oldhome.schmorp.de/marc/liblzf.html. The compressor makes the
// same choices as that library with Redis's settings, so that payloads are identical byte for byte.
const (
	lzfMaxLiterals = 32
	lzfMaxMatch    = 264
	lzfMaxDistance = 1 << 13
	lzfMinMatch    = 3
	// lzfMaxRatio is the highest possible compression ratio: three bytes encode a match of 264.
	lzfMaxRatio = lzfMaxMatch / 3
	lzfHashBits = 16
)

// lzfCompressor remembers the last position of each three-byte hash. It is reusable.
type lzfCompressor struct {
	// seen holds positions plus base. Values up to base are left over from earlier inputs.
	seen [1 << lzfHashBits]uint32
	base uint32
	// output is the buffer for the result of compress, unless that is large.
	output []byte
}

// threeBytes returns the bytes at a position as a big-endian number.
func threeBytes(text []byte, position int) uint32 {
	b := text[position : position+3 : position+3]
	return uint32(b[0])<<16 | uint32(b[1])<<8 | uint32(b[2])
}

// lastSeen returns the slot of seen for three bytes.
func (z *lzfCompressor) lastSeen(three uint32) *uint32 {
	return &z.seen[uint16(three>>(24-lzfHashBits)-three*5)]
}

// compress returns the compressed text, or false if that would exceed limit bytes. Like LibLZF, it
// already gives up when it comes close to the limit. The result is valid until the next call.
func (z *lzfCompressor) compress(text []byte, limit int) ([]byte, bool) {
	if uint64(z.base)+uint64(len(text)) > math.MaxUint32 {
		*z = lzfCompressor{}
	}
	base := z.base
	z.base += uint32(len(text)) // invalidates this input's positions for the next call
	out := slices.Grow(z.output, limit+4)[:limit+4]
	if limit < maxCompressed {
		z.output = out[:0]
	}
	// The output ends at size. Its last run of literals is open, and its length belongs at run.
	run, size, i := 0, 1, 0
	for i < len(text)-2 {
		three := threeBytes(text, i)
		slot := z.lastSeen(three)
		seen := *slot
		*slot = base + uint32(i)
		before := int(seen - base)
		if seen <= base || i-before > lzfMaxDistance || threeBytes(text, before) != three {
			if size >= limit {
				return nil, false
			}
			run, size = addLiteral(out, run, size, text[i])
			i++
			continue
		}
		if size+4 >= limit {
			return nil, false
		}
		length := matchLength(text, before, i)
		run = addMatch(out, closeRun(out, run, size), i-before, length)
		size, i = run+1, i+length
		if i < len(text)-2 { // record only the last two positions within the match
			*z.lastSeen(threeBytes(text, i-2)) = base + uint32(i-2)
			*z.lastSeen(threeBytes(text, i-1)) = base + uint32(i-1)
		}
	}
	if size+3 > limit {
		return nil, false
	}
	for _, b := range text[i:] {
		run, size = addLiteral(out, run, size, b)
	}
	return out[:closeRun(out, run, size)], true
}

// addLiteral adds a byte to the open run, and opens another run once that is full.
func addLiteral(out []byte, run, size int, b byte) (newRun, newSize int) {
	out[size] = b
	if size-run < lzfMaxLiterals {
		return run, size + 1
	}
	out[run] = lzfMaxLiterals - 1
	return size + 1, size + 2
}

// closeRun writes the length of the open run, or removes the run if it is empty. It returns the
// size of the output.
func closeRun(out []byte, run, size int) int {
	if size == run+1 {
		return run
	}
	out[run] = byte(size - run - 2)
	return size
}

// addMatch adds a match to an output that has no open run, and returns the size of the output.
func addMatch(out []byte, size, distance, length int) int {
	code := min(length-2, 7)
	out[size] = byte((distance-1)>>8 | code<<5)
	if code == 7 {
		size++
		out[size] = byte(length - 2 - 7)
	}
	out[size+1] = byte(distance - 1)
	return size + 2
}

// matchLength returns the length of the longest encodable match between the bytes at before and at
// position, which begin with the same three bytes.
func matchLength(text []byte, before, position int) int {
	// The last two bytes stay literals, except that LibLZF compares the first 19 bytes without
	// checking for the end.
	const unchecked = 19
	most := min(lzfMaxMatch, len(text)-position-2)
	switch {
	case most > unchecked-3:
		most = max(most, unchecked)
	default:
		most = max(most, lzfMinMatch)
	}
	if most == lzfMaxMatch && text[before+most-1] == text[position+most-1] && bytes.Equal(text[before:][:most], text[position:][:most]) {
		return most // as in the long runs of a bitmap
	}
	length := lzfMinMatch
	for ; length+8 <= most; length += 8 {
		if differs := binary.LittleEndian.Uint64(text[before+length:]) ^ binary.LittleEndian.Uint64(text[position+length:]); differs != 0 {
			return length + bits.TrailingZeros64(differs)/8
		}
	}
	for length < most && text[before+length] == text[position+length] {
		length++
	}
	return length
}

// decompress decompresses a string of known length. It returns false if the input is malformed or
// has another length. It never allocates more than the input could decode to.
func (r *reader) decompress(compressed []byte, length int) ([]byte, bool) {
	if length > len(compressed)*lzfMaxRatio {
		return nil, false
	}
	text, in, out := r.slab.alloc(length), 0, 0
	for in+1 < len(compressed) { // every item has at least two bytes
		control := int(compressed[in])
		in++
		if control < lzfMaxLiterals {
			size := control + 1
			if size > len(compressed)-in || size > length-out {
				return nil, false
			}
			copyShort(text[out:], compressed[in:], size)
			in, out = in+size, out+size
			continue
		}
		size := control>>5 + 2
		if size == 7+2 {
			size += int(compressed[in])
			if in++; in == len(compressed) {
				return nil, false
			}
		}
		start := out - (control&0x1f<<8 | int(compressed[in])) - 1
		in++
		if size == lzfMaxMatch { // a long run repeats such a match, and one copy is faster
			match := compressed[in-3 : in]
			for size < length && bytes.HasPrefix(compressed[in:], match) {
				size += lzfMaxMatch
				in += len(match)
			}
		}
		if start < 0 || size > length-out {
			return nil, false
		}
		for size > 0 { // a match may overlap its own output
			run := min(size, out-start)
			copyShort(text[out:], text[start:], run)
			out, size = out+run, size-run
		}
	}
	return text, in == len(compressed) && out == length
}

// copyShort copies size bytes, and may overwrite some bytes after them. Most LZF items are so short
// that a copy of fixed size is faster.
func copyShort(dst, src []byte, size int) {
	const fixed = 16
	if size <= fixed && len(dst) >= fixed && len(src) >= fixed {
		*(*[fixed]byte)(dst) = [fixed]byte(src)
	} else {
		copy(dst, src[:size])
	}
}
