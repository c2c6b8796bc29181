package checker

import (
	"slices"
	"time"
)

// window is a part of an illegal history that is illegal by itself: no order of its calls explains
// their replies, starting from any of the states that were possible before it.
type window[V any] struct {
	keys []string
	// free is a search with no budget, for comparing states.
	free *search[V]
	// returned holds the calls that returned before the window, in order, as context for the report.
	returned []*call
	// before holds the configurations possible at the start of the window.
	before *frontier[V]
	// inFlight is the number of leading calls that were in flight at the start.
	inFlight int
	calls    []*call
	// positions are the positions of the keys that the calls use.
	positions []int
}

// contextOperations is the number of operations shown before a window.
const contextOperations = 4

// explain finds the first reply that no order explains, and reduces an illegal partition to a
// window.
//
// Each reduction keeps the window illegal for the same reason as the partition. The window ends
// when the offending call returns, and later replies are treated as unknown. It starts when the
// offending call began, and the frontier at that instant replaces the earlier history. explain then
// drops the calls that share no key with the offender, directly or transitively, and the reads that
// the violation does not need. Other writes stay, because without them a correct reply could look
// wrong.
func (x *search[V]) explain(p *partition) (Verdict, *window[V]) {
	front := newFrontier(x)
	front.add(nil, x.start(&state[V]{}, len(p.keys)))
	s := x.walk(p.calls, front)
	offender, found := s.run(0)
	switch {
	case x.budget.spent:
		return Undecided, nil
	case !found:
		return Legal, nil
	}
	began, end := s.starts[offender], p.calls[offender].returns
	var numbers []int
	for _, i := range began.open {
		if !p.calls[i].operation.Reads || began.front.mentions(i) {
			numbers = append(numbers, i)
		}
	}
	inFlight := len(numbers)
	for i := offender; i < len(p.calls) && p.calls[i].begins <= end; i++ {
		numbers = append(numbers, i)
	}
	whole := &window[V]{keys: p.keys, free: &search[V]{object: x.object, maxClockError: x.maxClockError, serverClock: x.serverClock}}
	for _, i := range began.returned {
		whole.returned = append(whole.returned, p.calls[i])
	}
	whole.fill(p.calls, numbers, inFlight, began.front, end)
	w := whole.around(slices.Index(numbers, offender), end)
	if !w.illegal(w.calls, x) { // The violation depends on other keys.
		w = whole
	}
	w.dropReads(x)
	return Illegal, w
}

// fill adds the calls with the given indexes to the window. The first inFlight of them are in
// flight at its start. It keeps the part of front that concerns those calls and their keys.
func (w *window[V]) fill(calls []*call, numbers []int, inFlight int, front *frontier[V], end time.Duration) {
	w.inFlight, w.before = inFlight, newFrontier(w.free)
	renumbered := map[int]int{}
	for i, number := range numbers {
		renumbered[number] = i
		w.calls = append(w.calls, until(calls[number], end))
		w.positions = append(w.positions, calls[number].Places...)
	}
	slices.Sort(w.positions)
	w.positions = slices.Compact(w.positions)
	for _, c := range front.configs {
		var done []int
		for _, number := range c.done {
			if i, ok := renumbered[number]; ok {
				done = append(done, i)
			}
		}
		slices.Sort(done)
		w.before.add(done, w.free.project(c.state, w.positions))
	}
}

// around returns the part of the window that shares keys with the offending call, directly or
// transitively.
func (w *window[V]) around(offender int, end time.Duration) *window[V] {
	related := newGroups(len(w.keys))
	for _, c := range w.calls {
		for _, pos := range c.Places {
			related.join(c.Places[0], pos)
		}
	}
	root := related.find(w.calls[offender].Places[0])
	var numbers []int
	inFlight := 0
	for i, c := range w.calls {
		if related.find(c.Places[0]) == root {
			numbers = append(numbers, i)
			if i < w.inFlight {
				inFlight++
			}
		}
	}
	part := &window[V]{keys: w.keys, free: w.free, returned: w.returned}
	part.fill(w.calls, numbers, inFlight, w.before, end)
	return part
}

// until returns c as it was known at end: without its reply if that came later.
func until(c *call, end time.Duration) *call {
	if c.returns <= end {
		return c
	}
	early := *c
	early.Answered, early.returns = false, Never
	return &early
}

// illegal reports whether no order explains calls, the first w.inFlight of which are in flight at
// the start.
func (w *window[V]) illegal(calls []*call, x *search[V]) bool {
	_, found := x.walk(calls, w.before).run(w.inFlight)
	return found
}

// dropReads removes the reads without which the window is still illegal. Calls in flight at the
// start stay, because w.before refers to them.
func (w *window[V]) dropReads(x *search[V]) {
	for i := w.inFlight; i < len(w.calls); {
		without := slices.Delete(slices.Clone(w.calls), i, i+1)
		if w.calls[i].operation.Reads && w.illegal(without, x) {
			w.calls = without
		} else {
			i++
		}
	}
}
