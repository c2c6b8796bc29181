// Package tally keeps the sum and the maximum of many sizes, such as one for each client, so that
// INFO need not visit them.
package tally

import "slices"

// Tally holds a size for each index. All sizes of the zero value are 0.
type Tally struct {
	sizes []int
	sum   int
	// bound is at least the largest size. It is exact unless stale is set.
	bound int
	stale bool
}

// At returns the size at an index.
func (t *Tally) At(index int) int {
	if index >= len(t.sizes) {
		return 0
	}
	return t.sizes[index]
}

// Set sets the size at an index. It must not be negative.
func (t *Tally) Set(index, size int) {
	if size != t.At(index) {
		t.change(index, size)
	}
}

func (t *Tally) change(index, size int) {
	for index >= len(t.sizes) {
		t.sizes = append(t.sizes, 0)
	}
	old := t.sizes[index]
	t.sizes[index] = size
	t.sum += size - old
	switch {
	case size >= t.bound:
		t.bound = size
		t.stale = false
	case old == t.bound:
		t.stale = true
	}
}

// Sum returns the sum of all sizes.
func (t *Tally) Sum() int { return t.sum }

// Max returns the largest size. It visits the sizes only if the largest one has shrunk since the
// last call.
func (t *Tally) Max() int {
	if t.sum == 0 {
		return 0
	}
	if t.stale {
		t.bound = slices.Max(t.sizes)
		t.stale = false
	}
	return t.bound
}
