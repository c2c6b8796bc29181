package checker

import "slices"

// findsNarrowOrder reports whether a beam search finds a linearization of p within the budget. It
// proves nothing if it finds none.
//
// With n optional calls whose effects add up, as on a counter, the exact searches try about 2^n
// subsets. Usually the replies demand each call that has taken effect soon afterwards, one or two
// at a time. So this search assumes as few as it can, and widens the beam only if that fails.
func (x *search[V]) findsNarrowOrder(p *partition) bool {
	if !slices.ContainsFunc(p.calls, (*call).optional) {
		return false
	}
	for slack := 1; ; slack++ {
		front := newFrontier(x)
		front.add(nil, x.start(&state[V]{}, len(p.keys)))
		s := x.walk(p.calls, front)
		s.slack = slack
		_, isStuck := s.run(0)
		switch {
		case x.budget.spent:
			return false
		case !isStuck:
			return true
		case !s.isNarrowed: // a wider beam has nothing more
			return false
		}
	}
}

// countOptional returns how many of some calls are optional.
func (s *walk[V]) countOptional(calls []int) (count int) {
	for _, i := range calls {
		if s.calls[i].optional() {
			count++
		}
	}
	return count
}
