package command

import (
	"math/rand/v2"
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

func TestUnionAndHistogramAgreeWithSingleRegisters(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 4))
	histogram := func(registers *[registerCount]uint8) (counted ranks) {
		for _, rank := range registers {
			counted[rank]++
		}
		return counted
	}
	for range 40 {
		var all registerUnion
		var want [registerCount]uint8
		for range 3 {
			var own [registerCount]uint8
			h, highest := newHyperLogLog(), []int{2, maxSparseRank, 63}[r.IntN(3)]
			for range r.IntN(1 << r.IntN(18)) {
				i, rank := r.IntN(registerCount), uint8(1+r.IntN(highest))
				h, _ = h.raise(i, rank, 1000)
				own[i], want[i] = max(own[i], rank), max(want[i], rank)
			}
			if counted, ok := h.count(); !ok || counted != histogram(&own) || !all.add(h) {
				t.Fatalf("the ranks are %v (valid: %t), want %v", counted, ok, histogram(&own))
			}
		}
		for i, rank := range want {
			if got := all.registers().register(i); got != rank {
				t.Fatalf("register %d is %d, want %d", i, got, rank)
			}
		}
		if got := all.registers().countDense(); got != histogram(&want) {
			t.Fatalf("the union's ranks are %v, want %v", got, histogram(&want))
		}
	}
}

// The portable code agrees with the assembly, which TestUnionAndHistogramAgreeWithSingleRegisters
// checks if the CPU has it.
func TestPortableRegisterCodeAgrees(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 5))
	draw := func() hyperLogLog {
		h := make(hyperLogLog, denseLength)
		for range r.IntN(1 << r.IntN(17)) {
			h.setRegister(r.IntN(registerCount), uint8(r.IntN(1<<registerBits)))
		}
		return h
	}
	for i := range 50 {
		h, other := draw(), draw()
		want := *h.denseRegisters()
		want.raiseByWords(other.denseRegisters())
		h.denseRegisters().raise(other.denseRegisters())
		if *h.denseRegisters() != want || h.countDense() != h.countByWords() {
			t.Fatalf("union %d or its histogram differs", i)
		}
	}
}
