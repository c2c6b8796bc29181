package planner

import "slices"

// form begins a new shard by giving a spare its first replica, if there are spares for a whole
// shard and no existing shard is waiting for one.
func (l *Layout) form() *Change {
	waits := func(s *shard) bool { return (s.primary.up || s.forming) && l.short(s) }
	if kept := l.kept(); l.policy.Members == 1 || len(kept) >= l.wanted || len(l.spares) < l.policy.Members ||
		slices.ContainsFunc(kept, waits) {
		return nil
	}
	return l.fillShard(l.takePrimary())
}

// takePrimary chooses the primary of a new shard, removes it from the spares, and returns its
// shard.
func (l *Layout) takePrimary() *shard {
	n := best(l.spares, func(n *node) []int {
		if l.policy.Members == 1 {
			return []int{l.primariesIn[n.domain]}
		}
		return []int{-l.sparesIn[n.domain], l.primariesIn[n.domain], -l.sparesOn[n.machine]}
	})
	l.spares = slices.DeleteFunc(l.spares, func(other *node) bool { return other == n })
	l.sparesIn[n.domain]--
	l.sparesOn[n.machine]--
	l.primariesIn[n.domain]++
	return n.shard
}
