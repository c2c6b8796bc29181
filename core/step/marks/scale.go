package marks

import "math/bits"

// Scale makes a node's size thresholds small, so that a simulation with little data copies values
// in parts, fills windows and overflows backlogs. It is the percentage of its binary digits that
// each threshold keeps, from 1 to 100: at 50, 64 KiB becomes 256 bytes and a batch of 1024 becomes
// 32. A larger threshold therefore never falls below a smaller one. 0, the value in production,
// changes nothing.
//
// Unlike a Point, a Scale does not change while a node runs, because code may consult a threshold
// twice for the same data.
type Scale uint8

// Of returns the threshold to use in place of size, which must be positive.
func (s Scale) Of(size int) int {
	if s == 0 {
		return size
	}
	return 1 << ((bits.Len(uint(size)) - 1) * int(s) / 100)
}
