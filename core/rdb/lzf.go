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

// lzfHash hashes the three bytes at the start of text.
func lzfHash(text []byte) uint16 {
	h := uint32(text[0])<<16 | uint32(text[1])<<8 | uint32(text[2])
	return uint16(h>>(24-lzfHashBits) - h*5)
}

// record stores a position and returns the previous one with the same hash, or 0 for none. Position
// 0 can therefore never be matched.
func (z *lzfCompressor) record(text []byte, position int) (before int) {
	slot := &z.seen[lzfHash(text[position:])]
	if *slot > z.base {
		before = int(*slot - z.base)
	}
	*slot = z.base + uint32(position)
	return before
}

// lzfOutput is compressed output under construction. Its last run of literals is open: the length
// has not been written yet.
type lzfOutput struct {
	bytes []byte
	// literals is the length of the open run, whose length byte is at bytes[len-literals-1].
	literals int
}

func (o *lzfOutput) literal(b byte) {
	o.bytes = append(o.bytes, b)
	o.literals++
	if o.literals == lzfMaxLiterals {
		o.closeRun()
		o.openRun()
	}
}

func (o *lzfOutput) openRun() {
	o.bytes = append(o.bytes, 0)
	o.literals = 0
}

// closeRun writes the length of the open run, or removes the run if it is empty.
func (o *lzfOutput) closeRun() {
	start := len(o.bytes) - o.literals - 1
	if o.literals == 0 {
		o.bytes = o.bytes[:start]
		return
	}
	o.bytes[start] = byte(o.literals - 1)
}

func (o *lzfOutput) match(distance, length int) {
	o.closeRun()
	high, code := byte((distance-1)>>8), length-2
	if code < 7 {
		o.bytes = append(o.bytes, high|byte(code<<5))
	} else {
		o.bytes = append(o.bytes, high|7<<5, byte(code-7))
	}
	o.bytes = append(o.bytes, byte(distance-1))
	o.openRun()
}

// compress returns the compressed text, or false if that would exceed limit bytes. Like LibLZF, it
// already gives up when it comes close to the limit. The result is valid until the next call.
func (z *lzfCompressor) compress(text []byte, limit int) ([]byte, bool) {
	if uint64(z.base)+uint64(len(text)) > math.MaxUint32 {
		*z = lzfCompressor{}
	}
	defer func() { z.base += uint32(len(text)) }() // invalidates this input's positions
	out := lzfOutput{bytes: slices.Grow(z.output, limit+4)}
	if limit < maxCompressed {
		z.output = out.bytes
	}
	out.openRun()
	i := 0
	for i < len(text)-2 {
		before := z.record(text, i)
		length := 0
		if before != 0 { // saves a call for most literals
			length = matchLength(text, before, i)
		}
		if length == 0 {
			if len(out.bytes) >= limit {
				return nil, false
			}
			out.literal(text[i])
			i++
			continue
		}
		if len(out.bytes)+4 >= limit {
			return nil, false
		}
		out.match(i-before, length)
		i += length
		if i >= len(text)-2 {
			break
		}
		// Record only the last two positions within the match.
		z.record(text, i-2)
		z.record(text, i-1)
	}
	if len(out.bytes)+3 > limit {
		return nil, false
	}
	for ; i < len(text); i++ {
		out.literal(text[i])
	}
	out.closeRun()
	return out.bytes, true
}

// matchLength returns the length of the longest encodable match between the bytes at before and at
// position, or 0 if there is none.
func matchLength(text []byte, before, position int) int {
	if position-before > lzfMaxDistance {
		return 0
	}
	if string(text[before:before+lzfMinMatch]) != string(text[position:position+lzfMinMatch]) {
		return 0
	}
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
