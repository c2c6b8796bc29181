package simcommand

import (
	"fmt"
	"sync"

	"github.com/ember-cluster/ember/sim/shrink"
)

// shrinkBar shows the progress of shrinking. It has a mutex because runs execute in parallel.
type shrinkBar struct {
	Bar
	mutex sync.Mutex
	runs  int
	last  shrink.Progress
}

func newShrinkBar(s *Session) *shrinkBar { return &shrinkBar{Bar: s.NewBar("shrinking", 0)} }

// progress records the smallest run found so far.
func (b *shrinkBar) progress(p shrink.Progress) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.last = p
	b.show()
}

// counting wraps a search function so that it counts the runs.
func (b *shrinkBar) counting(first func(n int, holds func(i int) bool) int) func(n int, holds func(i int) bool) int {
	return func(n int, holds func(i int) bool) int {
		return first(n, func(i int) bool {
			held := holds(i)
			b.mutex.Lock()
			defer b.mutex.Unlock()
			b.runs++
			b.show()
			return held
		})
	}
}

func (b *shrinkBar) show() {
	b.Describe(fmt.Sprintf("shrinking: %d faults, %d operations, %d hosts left; %d runs (%s)",
		b.last.Faults, b.last.Inputs, b.last.Hosts, b.runs, b.last.Pass))
}
