package command

import (
	"strconv"
	"testing"
)

// TestEstimatesMatchRedis adds more and more elements. The estimates come from Redis 7.0.15. They
// are stored in the value, so they must be identical on every architecture.
func TestEstimatesMatchRedis(t *testing.T) {
	h, added := newHyperLogLog(), 0
	for _, test := range []struct {
		elements int
		estimate uint64
	}{
		{0, 0}, {10, 10}, {100, 100}, {1000, 1003}, {10_000, 10_008}, {30_000, 29_718}, {100_000, 99_652}, {300_000, 301_212}, {1_000_000, 1_009_054},
	} {
		for ; added < test.elements; added++ {
			index, rank := registerOf([]byte("element " + strconv.Itoa(added)))
			h, _ = h.raise(index, rank, 3000)
		}
		counted, ok := h.count()
		if got := counted.estimate(); !ok || got != test.estimate {
			t.Errorf("%d elements are estimated as %d, by Redis as %d", test.elements, got, test.estimate)
		}
	}
}

// Clients can store registers that no element produces. Redis's reply is then meaningless, but must
// be identical everywhere.
func TestEstimateOfImpossibleRegisters(t *testing.T) {
	for rank, expected := range map[int]uint64{0: 0, maxRank + 1: infiniteEstimate, 63: infiniteEstimate} {
		var counted ranks
		counted[rank] = registerCount
		if got := counted.estimate(); got != expected {
			t.Errorf("registers of %d are estimated as %d, want %d", rank, got, expected)
		}
	}
}
