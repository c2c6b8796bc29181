// Package preempt copies long byte strings in pieces, between which the Go runtime can preempt the
// goroutine.
//
// A single copy cannot be preempted, and one of 512 MiB into fresh memory can take seconds. A
// garbage collection that starts meanwhile waits for it and holds up all other goroutines,
// including the one that tells the shard that the node is alive (core.BusySignal).
package preempt

// Piece is the most bytes that are copied without a chance of preemption.
const Piece = 1 << 20

// Append is the built-in append for bytes.
func Append(dst, src []byte) []byte {
	size := len(dst) + len(src)
	if size > cap(dst) && size > Piece {
		// The margin is for a trailer, which would otherwise move all the bytes again.
		const margin = 64
		dst = Append(make([]byte, 0, max(size+margin, len(dst)+len(dst)/4)), dst)
	}
	for ; len(src) > Piece; src = src[Piece:] {
		dst = appendPiece(dst, src[:Piece])
	}
	return append(dst, src...)
}

// appendPiece is not inlined, because the goroutine is preempted at the call.
//
//go:noinline
func appendPiece(dst, piece []byte) []byte { return append(dst, piece...) }
