package tally

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestTallyMatchesItsSizes(t *testing.T) {
	var tally Tally
	sizes, random := make([]int, 5), rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		index := random.IntN(len(sizes))
		sizes[index] = random.IntN(2) * random.IntN(8)
		tally.Set(index, sizes[index])
		if random.IntN(3) > 0 { // Max must also be right after several changes
			continue
		}
		sum := 0
		for _, size := range sizes {
			sum += size
		}
		if tally.Sum() != sum || tally.Max() != slices.Max(sizes) || tally.At(index) != sizes[index] {
			t.Fatalf("sum %d and maximum %d of %v", tally.Sum(), tally.Max(), sizes)
		}
	}
}
