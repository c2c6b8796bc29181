package seal

const (
	windowWords = 33
	// windowSize is how far a number may trail the highest one and still be checked for replay. The
	// bitmap has one extra word, so that the window advances by whole words.
	windowSize = 64 * (windowWords - 1)
)

// A window is the anti-replay window of RFC 4303, section 3.4.3, implemented as in RFC 6479.
type window struct {
	// next is the highest accepted number plus one, or 0 if there is none.
	next uint64
	// bits covers the numbers from next-windowSize to next-1. Number n is bit n%64 of word n/64,
	// and the words form a ring.
	bits [windowWords]uint64
}

// isFresh reports whether a number has certainly not been accepted before.
func (w *window) isFresh(number uint64) bool {
	switch {
	case number >= w.next:
		return true
	case w.next-number > windowSize:
		return false
	}
	return w.bits[number/64%windowWords]&(1<<(number%64)) == 0
}

// accept marks a fresh number as seen.
func (w *window) accept(number uint64) {
	if number >= w.next {
		if w.next > 0 {
			w.clear((w.next-1)/64, number/64)
		}
		w.next = number + 1
	}
	w.bits[number/64%windowWords] |= 1 << (number % 64)
}

// clear zeroes the words from after+1 to last. Word indexes are absolute, not reduced to the ring.
func (w *window) clear(after, last uint64) {
	for i := range min(last-after, windowWords) {
		w.bits[(after+1+i)%windowWords] = 0
	}
}
