package command

import "bytes"

// Vector instructions save more than half of the time of PFCOUNT on 30 dense keys.

// hasAVX2 is set if the CPU has AVX2, and the operating system saves its registers.
var hasAVX2 = supportsAVX2()

func supportsAVX2() bool

// raiseWithAVX2 raises each register of own to at least its counterpart in other.
//
//go:noescape
func raiseWithAVX2(own, other *denseRegisters)

// unpackWithAVX2 stores each register in a byte, but omits those that are among 32 zeros in a row.
// It returns the number of bytes.
//
//go:noescape
func unpackWithAVX2(to *[registerCount]byte, from *denseRegisters) int

// raise raises each register to at least its counterpart in other.
func (d *denseRegisters) raise(other *denseRegisters) {
	if hasAVX2 {
		raiseWithAVX2(d, other)
	} else {
		d.raiseByWords(other)
	}
}

// countDense returns the histogram of dense registers. With vector instructions it is fastest to
// count one rank at a time, because few ranks occur.
func (h hyperLogLog) countDense() (counted ranks) {
	if !hasAVX2 {
		return h.countByWords()
	}
	var memory [registerCount]byte
	unpacked := memory[:unpackWithAVX2(&memory, h.denseRegisters())]
	counted[0] = registerCount - len(unpacked)
	for rank, left := 0, len(unpacked); left > 0; rank++ {
		count := bytes.Count(unpacked, []byte{byte(rank)})
		counted[rank] += count
		left -= count
	}
	return counted
}
