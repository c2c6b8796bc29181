package command

import "github.com/klauspost/cpuid/v2"

// bits.OnesCount64 checks for the POPCNT instruction at every use. A loop in assembly does not,
// which saves about two thirds of the time of BITCOUNT on a bitmap that is in the CPU's cache.
// AVX-512 counts eight words at once, which saves over half of the rest.

var (
	hasPOPCNT   = cpuid.CPU.Supports(cpuid.POPCNT)
	hasVPOPCNTQ = cpuid.CPU.Supports(cpuid.AVX512F, cpuid.AVX512VPOPCNTDQ)
)

// vectorBytes is the size of the blocks that countWithVPOPCNTQ counts.
const vectorBytes = 128

// countWithVPOPCNTQ counts the set bits of text, whose length is a positive multiple of vectorBytes.
//
//go:noescape
func countWithVPOPCNTQ(text []byte) int

// countWithPOPCNT counts the set bits of text, whose length is a positive multiple of 32.
//
//go:noescape
func countWithPOPCNT(text []byte) int

// countBlocks counts the set bits in a prefix of text, and returns the bytes after it.
func countBlocks(text []byte) (count int, rest []byte) {
	const piece = 1 << 20
	for hasPOPCNT && len(text) >= 32 {
		found, size := countPiece(text[:min(len(text), piece)])
		count += found
		text = text[size:]
	}
	return count, text
}

// countPiece counts the set bits in the first size bytes of text, which has at least 32. It is not
// inlined, because the goroutine is preempted at the call, and never in assembly.
//
//go:noinline
func countPiece(text []byte) (count, size int) {
	if hasVPOPCNTQ && len(text) >= 4*vectorBytes {
		size = len(text) &^ (vectorBytes - 1)
		return countWithVPOPCNTQ(text[:size]), size
	}
	size = len(text) &^ 31
	return countWithPOPCNT(text[:size]), size
}
