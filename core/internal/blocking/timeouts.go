package blocking

import (
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// timeouts is a heap of waiters, ordered by deadline.
type timeouts []*Waiter

func (t timeouts) Len() int { return len(t) }
func (t timeouts) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(t[i].deadline, t[j].deadline), cmp.Compare(t[i].arrival, t[j].arrival)) < 0
}
func (t timeouts) Swap(i, j int) {
	t[i], t[j] = t[j], t[i]
	t[i].index = i
	t[j].index = j
}
func (t *timeouts) Push(x any) {
	w := x.(*Waiter)
	w.index = len(*t)
	*t = append(*t, w)
}
func (t *timeouts) Pop() any {
	last := len(*t) - 1
	w := (*t)[last]
	(*t)[last] = nil
	*t = (*t)[:last]
	w.index = -1
	return w
}

// first returns the earliest deadline, or Never.
func (t timeouts) first() time.Duration {
	if len(t) == 0 {
		return step.Never
	}
	return t[0].deadline
}
