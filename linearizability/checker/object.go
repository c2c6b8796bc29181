package checker

import (
	"math"
	"slices"
	"time"
)

// An Object is the specification against which [Check] checks a history. It defines the possible
// results of each operation. Most objects are easier to describe with a [Model]. Implement Object
// if an operation can involve several keys or depends on time.
//
// An Object identifies operations by their index in the history. V is the value of one key, and
// values must be immutable. A world is a slice that holds the value of each key in a partition.
// Check never calls the methods concurrently.
type Object[V any] interface {
	// Start returns the value of a key before the first operation.
	Start() V
	// Do adds to after every world that can result from applying the attempt to world, which it
	// must not modify. If a.Answered is set, it adds only the worlds in which the operation gives
	// its recorded reply. Adding none means that the operation cannot have happened here.
	Do(a *Attempt, world []V, after *Worlds[V])
	// Equal reports whether two values are equal.
	Equal(a, b V) bool
	// Hash returns a hash that is the same for equal values. Collisions slow the search down.
	Hash(value V) uint64
	// DescribeValue formats a key and its value for a report.
	DescribeValue(key string, value V) string
	// DescribeOperation formats an operation's request and reply for a report.
	DescribeOperation(number int) (input, output string)
}

// An Attempt is an operation that the search is trying to apply to a world.
type Attempt struct {
	// Number is the operation's index in the history.
	Number int
	// Places holds the positions of the operation's keys in the world, in the order of
	// Operation.Keys. Distinct holds the same positions, sorted and without duplicates.
	Places, Distinct []int
	// Answered is set if the operation's reply must match. Otherwise any reply is acceptable.
	Answered bool
	// Clock is the range of times that a server's clock can show when the operation takes effect,
	// given Options.MaxClockError and Options.ServerClock.
	Clock Interval
}

// Worlds is a set of worlds, in which [Object.Do] collects its results.
type Worlds[V any] struct {
	// A reference to the search would make each package that can reach this type compile all of it.
	object Object[V]
	budget *budget // is charged for comparisons
	all    [][]V
}

// Add adds world to the set. The caller must not modify world afterwards, and may pass the world
// that it received in Do. Once the step budget is spent, Add may drop the world.
func (s *Worlds[V]) Add(world []V) {
	if len(s.all) == 0 || s.budget.compare(len(s.all)) && !s.contains(world) {
		s.all = append(s.all, world)
	}
}

// All returns the worlds in the order in which they were added.
func (s *Worlds[V]) All() [][]V { return s.all }

// Empty returns a new, empty set, for the intermediate results of an operation with several steps.
func (s *Worlds[V]) Empty() *Worlds[V] { return &Worlds[V]{object: s.object, budget: s.budget} }

func (s *Worlds[V]) contains(world []V) bool {
	return slices.ContainsFunc(s.all, func(other []V) bool { return slices.EqualFunc(world, other, s.object.Equal) })
}

// Interval is the closed time interval from Low to High.
type Interval struct{ Low, High time.Duration }

// Plus returns the interval of all sums of a time in i and a time in later. The bounds saturate
// instead of overflowing.
func (i Interval) Plus(later Interval) Interval {
	return Interval{saturatingAdd(i.Low, later.Low), saturatingAdd(i.High, later.High)}
}

func saturatingAdd(a, b time.Duration) time.Duration {
	sum := a + b
	switch {
	case b > 0 && sum < a:
		return Never
	case b < 0 && sum > a:
		return math.MinInt64
	case a == Never: // Never minus any duration is still Never.
		return Never
	}
	return sum
}
