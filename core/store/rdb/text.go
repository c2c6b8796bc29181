package rdb

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// A string is a length followed by its bytes, or a special encoding marked by the leading bits 11:
//
//	00nnnnnn             6-bit length      11000000 b               int8
//	01nnnnnn nnnnnnnn    14-bit length     11000001 bb              int16, little-endian
//	10000000 bbbb        32-bit length     11000010 bbbb            int32, little-endian
//	10000001 bbbbbbbb    64-bit length     11000011 size length …   LZF: compressed size,
//	                                                                length, data
const (
	length14     = 0x40
	length32     = 0x80
	length64     = 0x81
	encodedInt8  = 0xc0
	encodedInt16 = 0xc1
	encodedInt32 = 0xc2
	encodedLZF   = 0xc3

	// maxLengthSize is the largest encoded size of a length.
	maxLengthSize = 9
	// maxIntegerText is the length of the longest decimal int32.
	maxIntegerText = 11
	// minCompressed is the shortest string that the encoder tries to compress.
	minCompressed = 21
	// minSaving is how many bytes compression must save.
	minSaving = 4
	// textCost is the fixed cost per string, in bytes of work.
	textCost = 16
)

// Encoder writes values. The zero Encoder is ready for use.
type Encoder struct {
	// Wall is the current time in Unix milliseconds. Hash fields that have expired by then are
	// omitted.
	Wall int64
	// Format selects the encodings of streams and of hashes with expiring fields.
	Format  Format
	scratch [keyspace.MaxIntegerLength]byte
	// work approximates the time spent, as uncompressed bytes written plus fixed costs.
	work int
	// compressor is allocated on first use.
	compressor *lzfCompressor
	// pack is scratch space for a listpack, and scores for a formatted score.
	pack   listpackWriter
	scores [32]byte
}

// appendText appends a string in the encoding that Redis would choose.
func (e *Encoder) appendText(dst, text []byte) []byte {
	e.work += len(text) + textCost
	if len(text) <= maxIntegerText && mayBeInteger(text) {
		if number, ok := keyspace.ParseInteger(text); ok && number >= math.MinInt32 && number <= math.MaxInt32 {
			return appendInteger(dst, int32(number))
		}
	}
	if len(text) >= minCompressed {
		if compressed, ok := e.compress(text, len(text)-minSaving); ok {
			return appendCompressed(dst, compressed, len(text))
		}
	}
	return append(appendLength(dst, len(text)), text...)
}

func (e *Encoder) compress(text []byte, limit int) ([]byte, bool) {
	if e.compressor == nil {
		e.compressor = &lzfCompressor{}
	}
	return e.compressor.compress(text, limit)
}

func appendCompressed(dst, compressed []byte, length int) []byte {
	dst = appendLength(append(dst, encodedLZF), len(compressed))
	return append(appendLength(dst, length), compressed...)
}

// appendRepetitive appends a long string if it shrinks to a small fraction, like a sparse bitmap.
// Compressing such a string costs less than the checksum that it saves.
func (e *Encoder) appendRepetitive(dst, text []byte) (_ []byte, ok bool) {
	const sample, ratio, longest = 4 << 10, 16, 8 << 20
	if len(text) < maxCompressed || len(text) > longest {
		return dst, false
	}
	if _, ok := e.compress(text[len(text)/2:][:sample], sample/ratio); !ok {
		return dst, false
	}
	compressed, ok := e.compress(text, len(text)/ratio)
	if !ok {
		return dst, false
	}
	return appendCompressed(dst, compressed, len(text)), true
}

// mayBeInteger rejects most strings that are not integers, without the cost of a call.
func mayBeInteger(text []byte) bool { return len(text) > 0 && text[0] <= '9' }

func appendInteger(dst []byte, number int32) []byte {
	switch {
	case number >= math.MinInt8 && number <= math.MaxInt8:
		return append(dst, encodedInt8, byte(number))
	case number >= math.MinInt16 && number <= math.MaxInt16:
		return binary.LittleEndian.AppendUint16(append(dst, encodedInt16), uint16(number))
	}
	return binary.LittleEndian.AppendUint32(append(dst, encodedInt32), uint32(number))
}

// appendLength appends a length, which is below 2^32.
func appendLength(dst []byte, length int) []byte {
	switch {
	case length < 1<<6:
		return append(dst, byte(length))
	case length < 1<<14:
		return append(dst, length14|byte(length>>8), byte(length))
	}
	return binary.BigEndian.AppendUint32(append(dst, length32), uint32(length))
}

// appendNumber appends a number in the length encoding.
func appendNumber(dst []byte, number uint64) []byte {
	switch {
	case number <= math.MaxInt32:
		return appendLength(dst, int(number))
	case number <= math.MaxUint32: // an int of 32 bits would be negative
		return binary.BigEndian.AppendUint32(append(dst, length32), uint32(number))
	}
	return binary.BigEndian.AppendUint64(append(dst, length64), number)
}

// number reads a number in the length encoding.
func (r *reader) number() uint64 {
	if len(r.data) < maxLengthSize {
		r.fetch(maxLengthSize) // fewer bytes may remain
	}
	first := r.byte()
	switch {
	case first < length14:
		return uint64(first)
	case first < length32:
		return uint64(first&0x3f)<<8 | uint64(r.byte())
	case first == length32:
		if data := r.take(4); data != nil {
			return uint64(binary.BigEndian.Uint32(data))
		}
	case first == length64:
		if data := r.take(8); data != nil {
			return binary.BigEndian.Uint64(data)
		}
	}
	r.fail()
	return 0
}

// maxTextInFile is the longest string of a file. A dump may have one above
// keyspace.MaxStringLength, because earlier releases stored those. A client's payload may not.
const maxTextInFile = 1 << 30

// length reads the length of a string.
func (r *reader) length() int {
	number := r.number()
	if number > keyspace.MaxStringLength && (r.source == nil || number > maxTextInFile) {
		r.fail()
		return 0
	}
	return int(number)
}

// text reads a string in any of its forms.
func (r *reader) text() []byte {
	first := byte(0)
	if len(r.data) > 0 || r.fetch(1) {
		first = r.data[0]
	}
	if end := 1 + int(first); first < length14 && end <= len(r.data) { // the common case
		text := r.data[1:end:end]
		r.data = r.data[end:]
		return text
	}
	switch first {
	case encodedInt8:
		return r.integer(1)
	case encodedInt16:
		return r.integer(2)
	case encodedInt32:
		return r.integer(4)
	case encodedLZF:
		r.byte()
		size := r.length()
		length := r.length()
		text, ok := r.decompress(r.take(size), length)
		if !ok || r.failed {
			r.fail()
			return nil
		}
		return text
	}
	return r.take(r.length())
}

// nodeText is like text, but the result is valid only until the next call. Unless it is long, it
// has spare capacity, so that the fast paths can take its last entries too.
func (r *reader) nodeText() []byte {
	r.node.reset()
	r.slab, r.node = r.node, r.slab
	text := r.text()
	r.slab, r.node = r.node, r.slab
	if len(text) > slabSize/4 {
		return text
	}
	r.node.bytes = append(slices.Grow(r.node.bytes[:0], len(text)+len(entrySpan{})), text...)
	return r.node.bytes
}

// integer reads an encoding byte and the integer after it, and returns the integer as a string.
func (r *reader) integer(size int) []byte {
	r.byte()
	return r.packedInteger(size)
}

// packedInteger reads an integer of size bytes and returns it as a string.
func (r *reader) packedInteger(size int) []byte {
	data := r.take(size)
	if r.failed {
		return nil
	}
	return r.slab.decimal(littleEndian(data))
}
