package command

import "slices"

// selection keeps the first items in some order, without sorting the others.
type selection[T any] struct {
	// limit is the number of items to keep. If it is 0, all are kept.
	limit int
	// compare must return 0 only for items that are interchangeable.
	compare func(a, b T) int
	items   []T
	// full is set once the first limit items are sorted. An item after the last of them is dropped.
	full bool
}

func (s *selection[T]) add(item T) {
	if s.full && s.compare(item, s.items[s.limit-1]) >= 0 {
		return
	}
	if n := len(s.items); n == cap(s.items) {
		s.items = slices.Grow(s.items, n+8) // append would grow it in more steps
	}
	s.items = append(s.items, item)
	if s.limit > 0 && len(s.items)/2 >= s.limit {
		s.items, s.full = s.sorted(), true
	}
}

// sorted returns the selected items in order.
func (s *selection[T]) sorted() []T {
	slices.SortFunc(s.items, s.compare)
	if s.limit > 0 {
		return s.items[:min(s.limit, len(s.items))]
	}
	return s.items
}
