package command

import (
	"encoding/binary"
	"math/bits"
)

// This file merges and counts all registers of a HyperLogLog. It works on the dense encoding
// itself, because unpacking the registers without vector instructions would take longer than
// either. hyperloglog_amd64.go has faster versions for CPUs with AVX2.

// denseRegisters is a dense hyperLogLog without its header.
type denseRegisters [denseLength - hyperLogLogHeader]byte

func (h hyperLogLog) denseRegisters() *denseRegisters {
	return (*denseRegisters)(h[hyperLogLogHeader:])
}

// registerUnion is the union of some HyperLogLogs.
type registerUnion struct {
	// memory is a dense hyperLogLog. Its header is zero, which includes denseEncoding.
	memory [denseLength]byte
	used   bool
}

func (u *registerUnion) registers() hyperLogLog { return u.memory[:] }

// add merges h into the union. It reports false if h is corrupt.
func (u *registerUnion) add(h hyperLogLog) bool {
	own, first := u.registers(), !u.used
	u.used = true
	switch {
	case !h.isDense():
		return h.eachRun(func(index int, rank uint8, length int) {
			for i := index; i < index+length; i++ {
				own.setRegister(i, max(own.register(i), rank))
			}
		})
	case first:
		copy(own[hyperLogLogHeader:], h[hyperLogLogHeader:])
	default:
		own.denseRegisters().raise(h.denseRegisters())
	}
	return true
}

// raiseByWords is the portable implementation of raise.
func (d *denseRegisters) raiseByWords(other *denseRegisters) {
	for at := 0; at < len(d); at += 24 {
		raisePacked((*[24]byte)(d[at:at+24]), (*[24]byte)(other[at:at+24]))
	}
}

// raisePacked raises each of 32 dense registers to at least its counterpart in other. It treats the
// three words of each as one number, because registers straddle them.
func raisePacked(own, other *[24]byte) {
	// These are the highest bits of the registers in each word.
	const high0, high1, high2 = 0x0820820820820820, 0x2082082082082082, 0x8208208208208208
	le := binary.LittleEndian
	a0, a1, a2 := le.Uint64(own[:]), le.Uint64(own[8:]), le.Uint64(own[16:])
	b0, b1, b2 := le.Uint64(other[:]), le.Uint64(other[8:]), le.Uint64(other[16:])
	// The difference keeps a highest bit if a is at least b in the register's other bits.
	d0, borrow := bits.Sub64(a0|high0, b0&^high0, 0)
	d1, borrow := bits.Sub64(a1|high1, b1&^high1, borrow)
	d2, _ := bits.Sub64(a2|high2, b2&^high2, borrow)
	// Where the highest bits differ, that of a decides instead.
	d0, d1, d2 = choose(a0^b0, a0, d0)&high0, choose(a1^b1, a1, d1)&high1, choose(a2^b2, a2, d2)&high2
	// Subtracting a register's lowest bit from its highest sets all bits below that.
	m0, borrow := bits.Sub64(d0, d0>>5|d1<<59, 0)
	m1, borrow := bits.Sub64(d1, d1>>5|d2<<59, borrow)
	m2, _ := bits.Sub64(d2, d2>>5, borrow)
	le.PutUint64(own[:], choose(m0|d0, a0, b0))
	le.PutUint64(own[8:], choose(m1|d1, a1, b1))
	le.PutUint64(own[16:], choose(m2|d2, a2, b2))
}

// choose returns the bits of a where mask is set, and those of b elsewhere.
func choose(mask, a, b uint64) uint64 { return b ^ (a^b)&mask }

// A block is the unit in which dense registers are skipped if they are 0, as most are in the union
// of sparse inputs.
const (
	blockRegisters = 64
	blockBytes     = blockRegisters * registerBits / 8
)

// isZeroBlock reports whether all dense registers of the block that begins at index are 0.
func (h hyperLogLog) isZeroBlock(index int) bool {
	b, le := (*[blockBytes]byte)(h[hyperLogLogHeader+index/8*registerBits:]), binary.LittleEndian
	return le.Uint64(b[:])|le.Uint64(b[8:])|le.Uint64(b[16:])|le.Uint64(b[24:])|le.Uint64(b[32:])|le.Uint64(b[40:]) == 0
}

// ranks is a histogram of register values.
type ranks [1 << registerBits]int

// count returns the histogram of the registers. It reports false if h is corrupt.
func (h hyperLogLog) count() (counted ranks, ok bool) {
	if h.isDense() {
		return h.countDense(), true
	}
	// Counting the runs of one byte by that byte saves a branch that the CPU cannot predict.
	var shortRuns [256]int
	total := 0
	for at := hyperLogLogHeader; at < len(h) && total <= registerCount; at++ {
		length := int(shortRunLengths[h[at]])
		shortRuns[h[at]]++
		if length == 0 {
			if _, length, _ = readRun(h[at:]); length == 0 {
				return counted, false
			}
			at++
		}
		total += length
	}
	counted[0] = registerCount
	for first := 0x80; first < len(shortRuns); first++ {
		rank, length, _ := readRun([]byte{byte(first)})
		counted[rank] += length * shortRuns[first]
		counted[0] -= length * shortRuns[first]
	}
	return counted, total == registerCount
}

// countByWords is the portable implementation of countDense. It keeps eight partial histograms,
// because neighbours often have the same rank, and an increment would then wait for the previous
// one.
func (h hyperLogLog) countByWords() (counted ranks) {
	var parts [8][len(counted)]uint32
	for index := 0; index < registerCount; index += blockRegisters {
		if h.isZeroBlock(index) {
			continue
		}
		// Each word begins two bytes before its registers, so that the last one ends within h.
		block := (*[2 + blockBytes]byte)(h[hyperLogLogHeader-2+index/8*registerBits:])
		for at := 0; at <= len(block)-8; at += 6 {
			x := binary.LittleEndian.Uint64(block[at : at+8])
			parts[0][x>>16&63]++
			parts[1][x>>22&63]++
			parts[2][x>>28&63]++
			parts[3][x>>34&63]++
			parts[4][x>>40&63]++
			parts[5][x>>46&63]++
			parts[6][x>>52&63]++
			parts[7][x>>58&63]++
		}
	}
	counted[0] = registerCount
	for rank := 1; rank < len(counted); rank++ {
		for i := range parts {
			counted[rank] += int(parts[i][rank])
		}
		counted[0] -= counted[rank]
	}
	return counted
}
