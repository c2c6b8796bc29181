package checker

import "slices"

// optional reports whether the call need never take effect.
func (c *call) optional() bool { return c.returns == Never && !c.Answered }

// minimal filters the configurations of a walk. One configuration dominates another if it has the
// same world and differs only in having done fewer optional calls: whatever can follow the other
// can follow it too. Without the filter, a walk would track every subset of the unknown writes
// that may have been overwritten.
type minimal[V any] struct {
	walk *walk[V]
	// kept has the worlds that have passed, by a hash of the world and of the done calls that are
	// not optional.
	kept map[uint64][]keptWorld[V]
}

type keptWorld[V any] struct {
	done  []int
	world []V
}

// filter returns the state of c without the dominated worlds, or nil if none is left.
// Configurations must be passed in the order of their number of done calls.
func (m *minimal[V]) filter(c config[V]) *state[V] {
	required := uint64(0)
	for _, i := range c.done {
		if !m.walk.calls[i].optional() {
			required = mix(required + uint64(i) + 1)
		}
	}
	var worlds [][]V
	for _, world := range c.state.worlds {
		key := required ^ m.walk.search.hashWorld(world)
		if !m.dominated(m.kept[key], c.done, world) {
			m.kept[key] = append(m.kept[key], keptWorld[V]{c.done, world})
			worlds = append(worlds, world)
		}
	}
	switch len(worlds) {
	case 0:
		return nil
	case len(c.state.worlds):
		return c.state
	}
	return &state[V]{worlds: worlds, now: c.state.now}
}

// dominated reports whether one of candidates dominates a world in which done are the done calls.
func (m *minimal[V]) dominated(candidates []keptWorld[V], done []int, world []V) bool {
	x := m.walk.search
	for _, other := range candidates {
		if m.addsOnlyOptional(other.done, done) && slices.EqualFunc(other.world, world, x.object.Equal) {
			return true
		}
		x.budget.collide()
	}
	return false
}

// addsOnlyOptional reports whether more consists of fewer and of optional calls. Both are sorted.
func (m *minimal[V]) addsOnlyOptional(fewer, more []int) bool {
	for _, i := range more {
		if len(fewer) > 0 && fewer[0] == i {
			fewer = fewer[1:]
		} else if !m.walk.calls[i].optional() {
			return false
		}
	}
	return len(fewer) == 0
}
