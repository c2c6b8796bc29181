package checker

import (
	"slices"
	"time"
)

// search applies operations to states and charges the work to a budget.
type search[V any] struct {
	object        Object[V]
	maxClockError time.Duration
	serverClock   func(id uint64) (Interval, bool)
	// keepsBoth makes step keep both outcomes of an optional call.
	keepsBoth bool
	// budget is charged for attempts and comparisons. If it is nil, comparisons are free and no
	// operation may be attempted.
	budget *budget
	// found is scratch space for the results of the current attempt.
	found Worlds[V]
}

// state is what is known after a sequence of operations. It is immutable once shared.
type state[V any] struct {
	// worlds are the possible worlds, without duplicates. There is at least one.
	worlds [][]V
	// now holds, for each key, the latest call time of the operations applied to it. The next
	// operation on that key cannot take effect earlier. It depends on the set of operations, not on
	// their order.
	now []time.Duration
	// sum is an order-independent hash of worlds, valid if hashed is set. It is computed lazily,
	// because a sequential partition never needs it.
	sum    uint64
	hashed bool
}

// setOf returns the set of the given worlds, which must differ.
func (x *search[V]) setOf(worlds [][]V) Worlds[V] {
	return Worlds[V]{object: x.object, budget: x.budget, all: worlds}
}

// start resets s to the initial state of a partition with the given number of keys, and returns s.
func (x *search[V]) start(s *state[V], keys int) *state[V] {
	s.worlds, s.hashed = append(s.worlds[:0], slices.Repeat([]V{x.object.Start()}, keys)), false
	s.now = append(s.now[:0], make([]time.Duration, keys)...)
	return s
}

// after returns the state after a call. It returns nil if the reply is impossible or the budget ran
// out before a matching world was found.
func (x *search[V]) after(before *state[V], c *call) *state[V] {
	next := &state[V]{}
	if !x.apply(before, c, next) {
		return nil
	}
	return next
}

// step is after for porcupine, which tries the earliest call first. An optional call that never
// took effect would stay the earliest, and be tried again at every later step, together with each
// subset of the others. With keepsBoth, the result also has the worlds in which the call had no
// effect. So porcupine passes the call once, and later replies select among the worlds.
func (x *search[V]) step(before *state[V], c *call) *state[V] {
	next := x.after(before, c)
	if next == nil || !x.keepsBoth || !c.optional() {
		return next
	}
	return x.join(before, next)
}

// apply overwrites next with the state that results from applying c to before. It reports whether
// it found, within the budget, a world that explains c's reply.
func (x *search[V]) apply(before *state[V], c *call, next *state[V]) bool {
	if !x.budget.take(len(before.worlds)) {
		return false
	}
	earliest := c.begins
	for _, pos := range c.Distinct {
		earliest = max(earliest, before.now[pos])
	}
	c.Clock = Interval{earliest, c.returns}.Plus(Interval{-x.maxClockError, x.maxClockError})
	if x.serverClock != nil {
		if clock, known := x.serverClock(c.operation.ID); known {
			c.Clock = clock
		}
	}
	x.found = x.setOf(next.worlds[:0])
	for _, world := range before.worlds {
		x.object.Do(&c.Attempt, world, &x.found)
	}
	next.worlds, next.hashed = x.found.all, false
	next.now = append(next.now[:0], before.now...)
	for _, pos := range c.Distinct {
		next.now[pos] = max(next.now[pos], c.begins)
	}
	return len(next.worlds) > 0
}

// mix is the finalizer of SplitMix64.
func mix(z uint64) uint64 {
	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9
	z = (z ^ (z >> 27)) * 0x94d049bb133111eb
	return z ^ (z >> 31)
}

// hash returns a hash that is the same for equal states.
func (x *search[V]) hash(s *state[V]) uint64 {
	if !s.hashed {
		s.sum = 0
		for _, world := range s.worlds {
			s.sum ^= x.hashWorld(world)
		}
		s.hashed = true
	}
	return s.sum
}

func (x *search[V]) hashWorld(world []V) uint64 {
	hash := uint64(0)
	for pos, value := range world {
		hash ^= mix(x.object.Hash(value) + uint64(pos+1)*0x9e3779b97f4a7c15)
	}
	return mix(hash)
}

// equal reports whether two states are equal. It returns false if the budget does not cover the
// comparison.
func (x *search[V]) equal(s, other *state[V]) bool {
	if s == other {
		return true
	}
	if x.hash(s) != x.hash(other) || len(s.worlds) != len(other.worlds) || !slices.Equal(s.now, other.now) ||
		!x.budget.compare(len(s.worlds)*len(s.worlds)) {
		return false
	}
	set := x.setOf(other.worlds)
	for _, world := range s.worlds {
		if !set.contains(world) {
			x.budget.collide()
			return false
		}
	}
	return true
}

// join returns the union of two states that result from the same set of operations.
func (x *search[V]) join(s, other *state[V]) *state[V] {
	worlds := x.setOf(slices.Clone(s.worlds))
	for _, world := range other.worlds {
		worlds.Add(world)
	}
	return &state[V]{worlds: worlds.all, now: other.now}
}

// project returns s restricted to the keys at the given positions. Other keys get their initial
// values.
func (x *search[V]) project(s *state[V], positions []int) *state[V] {
	none := x.start(&state[V]{}, len(s.now))
	worlds := x.setOf(nil)
	for _, world := range s.worlds {
		kept := slices.Clone(none.worlds[0])
		for _, pos := range positions {
			kept[pos] = world[pos]
		}
		worlds.Add(kept)
	}
	for _, pos := range positions {
		none.now[pos] = s.now[pos]
	}
	return &state[V]{worlds: worlds.all, now: none.now}
}
