package rdb

import "encoding/binary"

// Carry-less multiplication folds data into one block that has the same checksum, several times
// faster than tables can compute it. That saves over a third of the time to load a dump of long
// strings.
//
// Source: Gopal et al., "Fast CRC computation for generic polynomials using PCLMULQDQ instruction"
// (2009).

// foldBytes is the size of a block: four lanes of 16 bytes, which are folded independently.
const foldBytes = 64

var hasCLMUL = cpuFeatures()&(1<<1) != 0

// foldFactors move the two halves of a lane one block ahead. Each exponent is one less than the
// distance in bits, because the product of two reflected numbers is shifted by one bit.
var foldFactors = [2]uint64{powerOfX(8*foldBytes + 64 - 1), powerOfX(8*foldBytes - 1)}

// powerOfX returns xⁿ modulo the polynomial, reflected.
func powerOfX(n int) uint64 {
	power := uint64(1) << 63
	for range n {
		power = power>>1 ^ power&1*crcPolynomial
	}
	return power
}

// cpuFeatures returns ECX of CPUID's leaf 1.
func cpuFeatures() uint32

// foldWithCLMUL replaces block with one that has the checksum of block followed by data. The length
// of data is a positive multiple of foldBytes.
//
//go:noescape
func foldWithCLMUL(block *[foldBytes]byte, factors *[2]uint64, data []byte)

// foldPiece is not inlined, because the goroutine is preempted at the call, and never in assembly.
//
//go:noinline
func foldPiece(block *[foldBytes]byte, data []byte) { foldWithCLMUL(block, &foldFactors, data) }

// addBlocks extends a checksum with a prefix of data, and returns the bytes after that prefix.
func addBlocks(sum uint64, data []byte) (_ uint64, rest []byte) {
	const piece = 1 << 20
	if !hasCLMUL || len(data) < 3*foldBytes {
		return sum, data
	}
	block := [foldBytes]byte(data)
	binary.LittleEndian.PutUint64(block[:], sum^binary.LittleEndian.Uint64(data))
	for rest = data[foldBytes:]; len(rest) >= foldBytes; {
		size := min(len(rest)/foldBytes*foldBytes, piece)
		foldPiece(&block, rest[:size])
		rest = rest[size:]
	}
	return addWithTables(0, block[:]), rest
}
