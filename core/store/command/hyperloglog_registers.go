package command

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// hyperLogLog is a string that estimates the number of distinct elements added to it. An element's
// hash selects one of 16,384 registers and has a rank: its number of trailing zero bits, plus one.
// The register keeps the highest rank.
//
//	0      4          5        8              16
//	┌──────┬──────────┬────────┬──────────────┬───────────┐
//	│ HYLL │ encoding │ unused │ cached count │ registers │
//	└──────┴──────────┴────────┴──────────────┴───────────┘
//
// The count is little-endian. Its highest bit is set if it is stale.
//
// Dense registers have 6 bits each, starting at the lowest bit of the first byte. Sparse registers
// are run-length encoded:
//
//	00nnnnnn             n+1 registers that are 0
//	01nnnnnn nnnnnnnn    the same, up to 16,384
//	1vvvvvnn             n+1 registers that are v+1
//
// The format is Redis's, so that values can be exchanged. The runs depend on the order of updates,
// in the same way as in Redis.
type hyperLogLog []byte

const (
	hyperLogLogMagic  = "HYLL"
	hyperLogLogHeader = 16
	registerBits      = 6
	registerIndexBits = 14
	registerCount     = 1 << registerIndexBits
	denseLength       = hyperLogLogHeader + registerCount*registerBits/8
	// maxRank is the rank of a hash whose non-index bits are all zero.
	maxRank = 64 - registerIndexBits + 1

	encodingAt, denseEncoding, sparseEncoding = 4, 0, 1
	cachedCountAt, staleAt, staleBit          = 8, 15, 0x80
)

// The longest runs and the highest rank that the sparse encoding can express.
const (
	maxShortZeros = 64
	maxRankRun    = 4
	maxSparseRank = 32
)

// newHyperLogLog returns an empty HyperLogLog.
func newHyperLogLog() hyperLogLog {
	h := make(hyperLogLog, hyperLogLogHeader, hyperLogLogHeader+16)
	copy(h, hyperLogLogMagic)
	h[encodingAt] = sparseEncoding
	return appendRun(h, 0, registerCount)
}

// isHyperLogLog reports whether text has a valid header and, if it is dense, the right length.
// Sparse registers are validated when they are read.
func isHyperLogLog(text []byte) bool {
	return len(text) >= hyperLogLogHeader && string(text[:len(hyperLogLogMagic)]) == hyperLogLogMagic &&
		(text[encodingAt] == sparseEncoding || text[encodingAt] == denseEncoding && len(text) == denseLength)
}

func (h hyperLogLog) isDense() bool { return h[encodingAt] == denseEncoding }

// cached returns the cached count, if it is still valid.
func (h hyperLogLog) cached() (count uint64, ok bool) {
	return binary.LittleEndian.Uint64(h[cachedCountAt:]), h[staleAt]&staleBit == 0
}

// register returns a dense register.
func (h hyperLogLog) register(index int) uint8 {
	at, shift := hyperLogLogHeader+index*registerBits/8, index*registerBits%8
	word := uint(h[at])
	if shift > 8-registerBits {
		word |= uint(h[at+1]) << 8
	}
	return uint8(word >> shift & (1<<registerBits - 1))
}

func (h hyperLogLog) setRegister(index int, rank uint8) {
	at, shift := hyperLogLogHeader+index*registerBits/8, index*registerBits%8
	mask, word := uint(1<<registerBits-1)<<shift, uint(rank)<<shift
	h[at] = h[at]&^byte(mask) | byte(word)
	if shift > 8-registerBits {
		h[at+1] = h[at+1]&^byte(mask>>8) | byte(word>>8)
	}
}

// readRun decodes the sparse run at the start of text. size is 0 if the run is truncated.
func readRun(text []byte) (rank uint8, length, size int) {
	switch first := text[0]; {
	case first&0x80 != 0:
		return first>>2&0x1f + 1, int(first&3) + 1, 1
	case first&0x40 == 0:
		return 0, int(first) + 1, 1
	case len(text) < 2:
		return 0, 0, 0
	default:
		return 0, int(first&0x3f)<<8 + int(text[1]) + 1, 2
	}
}

// appendRun appends a run. A non-zero run has at most maxRankRun registers.
func appendRun(dst []byte, rank uint8, length int) []byte {
	switch {
	case length == 0:
		return dst
	case rank > 0:
		return append(dst, 0x80|(rank-1)<<2|byte(length-1))
	case length <= maxShortZeros:
		return append(dst, byte(length-1))
	default:
		return append(dst, 0x40|byte((length-1)>>8), byte(length-1))
	}
}

// eachRun visits the non-zero runs. It reports false if the number of registers is wrong.
func (h hyperLogLog) eachRun(visit func(index int, rank uint8, length int)) bool {
	index := 0
	for at := hyperLogLogHeader; at < len(h); {
		rank, length, size := readRun(h[at:])
		if size == 0 || index+length > registerCount {
			return false
		}
		if rank > 0 {
			visit(index, rank, length)
		}
		index, at = index+length, at+size
	}
	return index == registerCount
}

// dense returns h in the dense encoding. It reports false if h is corrupt.
func (h hyperLogLog) dense() (hyperLogLog, bool) {
	if h.isDense() {
		return h, true
	}
	converted := make(hyperLogLog, denseLength)
	copy(converted, h[:hyperLogLogHeader])
	converted[encodingAt] = denseEncoding
	ok := h.eachRun(func(index int, rank uint8, length int) {
		for i := range length {
			converted.setRegister(index+i, rank)
		}
	})
	return converted, ok
}

// runPosition locates the sparse run that holds a register.
type runPosition struct {
	// before is the offset of the previous run, or of this run if it is the first.
	before, at, size int
	rank             uint8
	length           int
	// offset is the register's index within the run.
	offset int
}

// find returns the sparse run that holds a register. It reports false if h is corrupt.
func (h hyperLogLog) find(index int) (runPosition, bool) {
	before := hyperLogLogHeader
	for at := hyperLogLogHeader; at < len(h); {
		length, size := int(shortRunLengths[h[at]]), 1
		if length == 0 {
			if _, length, size = readRun(h[at:]); size == 0 {
				break
			}
		}
		if index < length {
			rank, _, _ := readRun(h[at:])
			return runPosition{before: before, at: at, size: size, rank: rank, length: length, offset: index}, true
		}
		before, at, index = at, at+size, index-length
	}
	return runPosition{}, false
}

// shortRunLengths has the length of each run of one byte, and 0 for the first byte of another run.
// A lookup saves a branch on the kind of run, which the CPU cannot predict.
var shortRunLengths = func() (lengths [256]uint8) {
	for first := range lengths {
		_, length, _ := readRun([]byte{byte(first)})
		lengths[first] = uint8(length)
	}
	return lengths
}()

// rank returns a register in either encoding.
func (h hyperLogLog) rank(index int) (uint8, bool) {
	if h.isDense() {
		return h.register(index), true
	}
	p, ok := h.find(index)
	return p.rank, ok
}

// raise makes a register at least rank. It converts to the dense encoding if the sparse one cannot
// express the rank or would exceed sparseLimit bytes. The result may share memory with h. It
// reports false if h is corrupt.
func (h hyperLogLog) raise(index int, rank uint8, sparseLimit int64) (hyperLogLog, bool) {
	if !h.isDense() {
		p, ok := h.find(index)
		if !ok || p.rank >= rank {
			return h, ok
		}
		if rank <= maxSparseRank {
			if raised, fits := h.raiseSparse(p, rank, sparseLimit); fits {
				return raised, true
			}
		}
		if h, ok = h.dense(); !ok {
			return nil, false
		}
	}
	h.setRegister(index, max(rank, h.register(index)))
	return h, true
}

// raiseSparse splits the run that holds the register, whose rank must be lower. It reports false if
// the result would be too long.
func (h hyperLogLog) raiseSparse(p runPosition, rank uint8, sparseLimit int64) (hyperLogLog, bool) {
	var memory [5]byte // at most two runs of zeros and a rank
	runs := appendRun(memory[:0], p.rank, p.offset)
	runs = appendRun(runs, rank, 1)
	runs = appendRun(runs, p.rank, p.length-p.offset-1)
	if len(runs) > p.size && int64(len(h)+len(runs)-p.size) > sparseLimit {
		return h, false
	}
	return slices.Replace(h, p.at, p.at+p.size, runs...).joinRuns(p.before), true
}

// joinRuns merges adjacent runs of equal rank, up to the maximum run length. Like Redis, it checks
// five positions, starting at offset at.
func (h hyperLogLog) joinRuns(at int) hyperLogLog {
	for places := 5; places > 0 && at < len(h); places-- {
		rank, length, size := readRun(h[at:])
		if size == 0 {
			break
		}
		if rank > 0 && at+size < len(h) {
			if next, more, _ := readRun(h[at+size:]); next == rank && length+more <= maxRankRun {
				h = slices.Delete(h, at, at+size)
				appendRun(h[:at], rank, length+more)
				continue // the merged run may absorb the next one too
			}
		}
		at += size
	}
	return h
}

// registerOf returns an element's register and its rank.
func registerOf(element []byte) (index int, rank uint8) {
	hash := murmur64(element)
	return int(hash % registerCount), uint8(bits.TrailingZeros64(hash>>registerIndexBits|1<<(maxRank-1))) + 1
}

// murmur64 is Austin Appleby's MurmurHash64A, with Redis's seed.
func murmur64(text []byte) uint64 {
	const seed, multiplier, shift = 0xadc83b19, 0xc6a4a7935bd1e995, 47
	hash := seed ^ uint64(len(text))*multiplier
	for ; len(text) >= 8; text = text[8:] {
		word := binary.LittleEndian.Uint64(text) * multiplier
		hash = (hash ^ (word^word>>shift)*multiplier) * multiplier
	}
	if len(text) > 0 {
		var rest [8]byte
		copy(rest[:], text)
		hash = (hash ^ binary.LittleEndian.Uint64(rest[:])) * multiplier
	}
	hash = (hash ^ hash>>shift) * multiplier
	return hash ^ hash>>shift
}
