package checker

import "fmt"

// A pruner is an Object whose operations do not depend on time, so that it can tell before a search
// which unknown outcomes matter. It may spend about as long as the given number of steps take.
type pruner interface {
	prune(p *partition, steps int)
}

// minPruned is the smallest number of unknown outcomes that is worth pruning.
const minPruned = 4

// prune removes the writes of unknown outcome that no reply can have seen, and gives the remaining
// ones that have equal inputs the same class. Neither changes the verdict.
func (m *modelled[S, I, O]) prune(p *partition, steps int) {
	unknown := 0
	for _, c := range p.calls {
		if c.optional() {
			unknown++
		}
	}
	if p.pruned || unknown < minPruned {
		return
	}
	m.classify(p.calls)
	if len(p.calls) > steps/len(p.calls)*comparisonsPerStep {
		return // overwrites takes quadratic time
	}
	p.pruned = true
	overwrites := m.overwrites(p.calls)
	var kept []*call
	for _, c := range p.calls {
		state, blind := overwrites[c]
		if !c.optional() || !blind || m.mayBeSeen(c, state, p.calls, overwrites) {
			kept = append(kept, c)
		}
	}
	p.calls = kept
}

// classify sets the class of the optional calls.
func (m *modelled[S, I, O]) classify(calls []*call) {
	classes := map[any]int{}
	for _, c := range calls {
		input := any(m.history[c.Number].Input)
		if !c.optional() {
			continue
		}
		if words, ok := input.([]string); ok {
			input = quotedWords(fmt.Sprintf("%#v", words))
		}
		if !equalsItself(input) {
			continue
		}
		if classes[input] == 0 {
			classes[input] = c.Number + 1
		}
		c.class = classes[input]
	}
}

// quotedWords stands for a list of words, the usual input of a simulation, as a key of a map.
type quotedWords string

// equalsItself reports whether a value can be found as a key of a map. Comparing a value that holds
// a slice, a map or a function panics.
func equalsItself(value any) (equal bool) {
	defer func() { _ = recover() }()
	same := value
	return value == same
}

// overwrites returns the blind writes among calls, each with the state that it leaves. A write is
// blind if it is possible, and leaves the same state, in every state that the calls can reach in
// any order. The result is empty if there are more such states than calls, as with a counter.
func (m *modelled[S, I, O]) overwrites(calls []*call) map[*call]S {
	reached := []S{m.Model.Start}
	byHash := map[uint64][]S{m.Hash(m.Model.Start): {m.Model.Start}}
	reach := func(state S) {
		hash := m.Hash(state)
		for _, other := range byHash[hash] {
			if m.Equal(state, other) {
				return
			}
		}
		byHash[hash] = append(byHash[hash], state)
		reached = append(reached, state)
	}
	leaves := make([]S, len(calls)) // in the initial state
	varies := make([]bool, len(calls))
	var results []S
	for visited := 0; visited < len(reached); visited++ {
		state := reached[visited]
		for i, c := range calls {
			if c.operation.Reads {
				continue
			}
			results = m.results(results[:0], &c.Attempt, state)
			if visited == 0 && len(results) == 1 {
				leaves[i] = results[0]
				reach(results[0])
				continue
			}
			varies[i] = varies[i] || len(results) != 1 || !m.Equal(results[0], leaves[i])
			for _, next := range results {
				if varies[i] && !m.Equal(next, state) {
					reach(next)
				}
			}
		}
		if len(reached) > len(calls)+1 {
			return nil
		}
	}
	blind := map[*call]S{}
	for i, c := range calls {
		if !c.operation.Reads && !varies[i] {
			blind[c] = leaves[i]
		}
	}
	return blind
}

// mayBeSeen reports whether an order can depend on a blind write that leaves the given state. It
// cannot if each call that may come next is impossible in that state, overwrites it, or is optional
// and changes nothing.
func (m *modelled[S, I, O]) mayBeSeen(write *call, state S, calls []*call, overwrites map[*call]S) bool {
	var results []S
	for _, c := range calls {
		if _, blind := overwrites[c]; blind || c.returns < write.begins {
			continue
		}
		results = m.results(results[:0], &c.Attempt, state)
		for _, next := range results {
			if !c.optional() || !m.Equal(next, state) {
				return true
			}
		}
	}
	return false
}
