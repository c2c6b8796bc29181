package search

import (
	"sync"
	"sync/atomic"
)

// First returns the lowest i below n for which holds(i) is true, or -1. It makes up to jobs calls
// concurrently, which does not affect the result, and starts no call above an index that is known
// to hold.
func First(n, jobs int, holds func(i int) bool) int {
	var next, best atomic.Int64
	best.Store(int64(n))
	work := func() {
		for {
			i := next.Add(1) - 1
			if i >= best.Load() {
				return
			}
			if holds(int(i)) {
				lower(&best, i)
				return
			}
		}
	}
	var workers sync.WaitGroup
	for range min(jobs, n) {
		workers.Go(work)
	}
	workers.Wait()
	if found := best.Load(); found < int64(n) {
		return int(found)
	}
	return -1
}

// lower atomically sets *number to the minimum of itself and to.
func lower(number *atomic.Int64, to int64) {
	for current := number.Load(); to < current; current = number.Load() {
		if number.CompareAndSwap(current, to) {
			return
		}
	}
}
