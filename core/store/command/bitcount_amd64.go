package command

// bits.OnesCount64 checks for the POPCNT instruction at every use. A loop in assembly does not,
// which saves about two thirds of the time of BITCOUNT on a bitmap that is in the CPU's cache.

var hasPOPCNT = cpuFeatures()&(1<<23) != 0

// cpuFeatures returns ECX of CPUID's leaf 1.
func cpuFeatures() uint32

// countWithPOPCNT counts the set bits of text, whose length is a positive multiple of 32.
//
//go:noescape
func countWithPOPCNT(text []byte) int

// countBlocks counts the set bits in a prefix of text, and returns the bytes after it.
func countBlocks(text []byte) (count int, rest []byte) {
	const piece = 1 << 20
	for hasPOPCNT && len(text) >= 32 {
		size := min(len(text)&^31, piece)
		count += countPiece(text[:size])
		text = text[size:]
	}
	return count, text
}

// countPiece is not inlined, because the goroutine is preempted at the call, and never in assembly.
//
//go:noinline
func countPiece(text []byte) int { return countWithPOPCNT(text) }
