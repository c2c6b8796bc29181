package sim

import "github.com/ember-cluster/ember/core/random"

// Random is a deterministic stream of random numbers. Its methods include IntN, Between, Duration,
// Chance, Exponential and Shuffle.
type Random = random.Stream

// NewRandom returns the stream that a seed has for one use, such as "inputs". Streams for different
// uses are unrelated, so drawing more from one does not change the others.
func NewRandom(seed uint64, use string) *Random { return random.Derive(seed, use) }
