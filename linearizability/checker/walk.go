package checker

import (
	"cmp"
	"slices"
	"time"
)

// walk goes through a history in time order and tracks every possible configuration
// ("just-in-time linearization": Lowe, "Testing for linearizability", 2017, section 4). Porcupine
// looks for one valid order, whereas the walk finds the point at which none is left.
type walk[V any] struct {
	calls  []*call
	search *search[V]

	front *frontier[V]
	// open holds the indexes of the calls in flight, in order of their start.
	open []int
	// returned holds the indexes of the calls that have returned, in order.
	returned []int
	// starts holds a snapshot for each open call.
	starts map[int]start[V]
	// slack, unless it is 0, makes the walk a beam search. Each return then keeps only the
	// configurations that have done at most that many optional calls more than the fewest.
	// mostOptional is that limit during a return, and isNarrowed is set once it has excluded a configuration.
	slack, mostOptional int
	isNarrowed          bool
}

// start is a snapshot of the walk at the start of a call. Its slices are immutable.
type start[V any] struct {
	front    *frontier[V]
	open     []int
	returned []int
}

func (x *search[V]) walk(calls []*call, front *frontier[V]) *walk[V] {
	return &walk[V]{calls: calls, search: x, front: front, starts: map[int]start[V]{}}
}

// event is the start or the return of a call.
type event struct {
	at     time.Duration
	isEnd  bool // at the same instant starts come first, because intervals are closed
	number int  // index of the call
}

// events returns the starts of calls[from:] and the returns of all calls, in time order. A call
// that never returns has no return event.
func events(calls []*call, from int) []event {
	var all []event
	for i, c := range calls {
		if i >= from {
			all = append(all, event{at: c.begins, number: i})
		}
		if c.returns != Never {
			all = append(all, event{at: c.returns, isEnd: true, number: i})
		}
	}
	slices.SortFunc(all, func(a, b event) int {
		return cmp.Or(cmp.Compare(a.at, b.at), compareBool(a.isEnd, b.isEnd), cmp.Compare(a.number, b.number))
	})
	return all
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// run returns the index of the first call whose reply no configuration explains. It returns false
// if there is none or the budget is spent. The first inFlight calls have already started.
func (s *walk[V]) run(inFlight int) (int, bool) {
	for i := range inFlight {
		s.open = append(s.open, i)
	}
	for _, e := range events(s.calls, inFlight) {
		if !e.isEnd {
			s.starts[e.number] = start[V]{s.front, slices.Clone(s.open), s.returned}
			s.open = append(s.open, e.number)
			continue
		}
		next := s.finish(e.number)
		if s.search.budget.spent {
			return 0, false
		}
		if len(next.configs) == 0 {
			return e.number, true
		}
		s.front = next
		s.open = slices.DeleteFunc(slices.Clone(s.open), func(i int) bool { return i == e.number })
		s.returned = append(s.returned, e.number)
		delete(s.starts, e.number)
	}
	return 0, false
}

// finish returns the configurations in which the given call has taken effect, possibly after other
// open calls. It visits sets of done calls in order of size, so that every path to a set has been
// merged before the set is extended.
func (s *walk[V]) finish(number int) *frontier[V] {
	finished := newFrontier(s.search)
	reached := newFrontier(s.search)
	related := s.related(number)
	fewest := len(s.calls)
	for _, c := range s.front.configs {
		reached.add(c.done, c.state)
		fewest = min(fewest, s.countOptional(c.done))
	}
	s.mostOptional = fewest + s.slack
	hasOptional := slices.ContainsFunc(s.open, func(i int) bool { return s.calls[i].optional() })
	undominated := minimal[V]{walk: s, kept: map[uint64][]keptWorld[V]{}}
	for size := 0; size <= len(s.open); size++ {
		for i := 0; i < len(reached.configs); i++ {
			c := reached.configs[i]
			if len(c.done) != size {
				continue
			}
			if hasOptional {
				c.state = undominated.filter(c)
			}
			if c.state == nil {
				continue
			}
			if slices.Contains(c.done, number) {
				finished.add(withoutIndex(c.done, number), c.state)
				continue
			}
			s.extend(reached, c, related)
		}
	}
	return finished
}

// related returns the open calls that share keys with the given one, directly or transitively. The
// remaining calls commute with it, so they can take effect later.
func (s *walk[V]) related(number int) []int {
	related := []int{number}
	unrelated := withoutIndex(s.open, number)
	for i := 0; i < len(related) && len(unrelated) > 0; i++ {
		rest := unrelated[:0]
		for _, other := range unrelated {
			if shareKey(s.calls[related[i]], s.calls[other]) {
				related = append(related, other)
			} else {
				rest = append(rest, other)
			}
		}
		unrelated = rest
	}
	return related
}

func shareKey(a, b *call) bool {
	return slices.ContainsFunc(a.Distinct, func(pos int) bool { return slices.Contains(b.Distinct, pos) })
}

// extend adds to reached each configuration that follows from c by applying one more of calls.
func (s *walk[V]) extend(reached *frontier[V], c config[V], calls []int) {
	var classes []int
	isAtLimit := s.slack > 0 && s.countOptional(c.done) >= s.mostOptional
	for _, next := range calls {
		class := s.calls[next].class
		if _, done := slices.BinarySearch(c.done, next); done || slices.Contains(classes, class) {
			continue
		}
		if isAtLimit && s.calls[next].optional() {
			s.isNarrowed = true
			continue
		}
		if class != 0 {
			classes = append(classes, class)
		}
		if after := s.search.after(c.state, s.calls[next]); after != nil {
			reached.add(withIndex(c.done, next), after)
		}
	}
}
