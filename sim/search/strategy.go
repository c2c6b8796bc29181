package search

import (
	"math"
	"math/rand/v2"
)

// A Strategy chooses the trials of one search. The pool makes one call at a time.
type Strategy interface {
	// Next returns the next trial, or false if it has none now. The pool asks again after each
	// outcome, so a strategy can wait for one. If no trial is running, false ends the search.
	Next() (Trial, bool)
	// Learn receives the outcome of each trial, in the order in which they end.
	Learn(outcome *Outcome)
}

// Consecutive returns the strategy that tries the seeds of the controls' shard in order.
func Consecutive(c *Controls) Strategy {
	s := &consecutive{seeds: c.Seeds, shard: c.Shard}
	if c.Endless {
		s.seeds.Last = math.MaxUint64
	}
	return s
}

type consecutive struct {
	seeds Range
	shard Shard
	tried uint64
}

func (s *consecutive) Next() (Trial, bool) {
	seed, ok := s.shard.Seed(s.seeds, s.tried)
	s.tried++
	return Trial{Seed: seed}, ok
}

func (*consecutive) Learn(*Outcome) {}

// RandomSeed returns a seed of at most nine digits, which is easy to copy.
func RandomSeed() uint64 { return rand.Uint64N(1_000_000_000) }

// SeedBlock divides the distance by which fresh seeds move, so that a subject can treat the first
// of them like the seeds from 1.
const SeedBlock = 1000

// moveToFreshSeeds moves a range to seeds that have probably never run. Each shard draws its own
// distance. Shards still cannot overlap, because their number divides every distance.
func moveToFreshSeeds(seeds Range, shard Shard) Range {
	blocks := 1 + RandomSeed()/SeedBlock
	distance := blocks * SeedBlock * max(shard.Count, 1)
	return Range{First: seeds.First + distance, Last: seeds.Last + distance}
}
