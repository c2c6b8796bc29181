package rdb

import "testing"

func TestNumbersAreReadBack(t *testing.T) {
	sizes := map[uint64]int{
		0: 1, 1<<6 - 1: 1, 1 << 6: 2, 1<<14 - 1: 2, 1 << 14: 5,
		1<<31 - 1: 5, 1 << 31: 5, 1<<32 - 1: 5, 1 << 32: 9, 1<<64 - 1: 9,
	}
	for number, size := range sizes {
		encoded := appendNumber(nil, number)
		r := reader{data: encoded}
		if got := r.number(); got != number || len(encoded) != size {
			t.Errorf("%d is written as %x and read as %d", number, encoded, got)
		}
	}
}
