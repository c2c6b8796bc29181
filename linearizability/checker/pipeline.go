package checker

import (
	"cmp"
	"slices"

	"github.com/anishathalye/porcupine"
)

// The operations of a deep pipeline all overlap in time, so their orders are too many to try. But
// the client knows in which order it has sent them, and a server normally keeps to that.

// A turn is the place of a call among those that its connection has in a partition.
type turn struct{ connection, rank int }

// pipelinedState adds to a state how many calls of each connection have been applied. That follows
// from the set of those calls, which porcupine compares itself.
type pipelinedState[V any] struct {
	*state[V]
	applied []int
}

// turnsOf returns the turn of each call that has a connection, and the number of connections.
func turnsOf(calls []*call, pipeline func(id uint64) (string, uint64)) (map[*call]turn, int) {
	ordinal := func(c *call) uint64 {
		_, n := pipeline(c.operation.ID)
		return n
	}
	sorted := slices.SortedStableFunc(slices.Values(calls), func(a, b *call) int { return cmp.Compare(ordinal(a), ordinal(b)) })
	turns, next := make(map[*call]turn, len(calls)), map[string]turn{}
	for _, c := range sorted {
		name, _ := pipeline(c.operation.ID)
		if name == "" {
			continue
		}
		t, known := next[name]
		if !known {
			t.connection = len(next)
		}
		turns[c] = t
		next[name] = turn{t.connection, t.rank + 1}
	}
	return turns, len(next)
}

// findsPipelinedOrder reports whether porcupine finds a linearization of p that keeps the order of
// each connection. If it does not, there may still be another.
func (x *search[V]) findsPipelinedOrder(p *partition, pipeline func(id uint64) (string, uint64)) bool {
	turns, connections := turnsOf(p.calls, pipeline)
	model := porcupine.Model{
		Init: func() any { return pipelinedState[V]{x.start(&state[V]{}, len(p.keys)), make([]int, connections)} },
		Step: func(before, input, _ any) (bool, any) {
			s, c := before.(pipelinedState[V]), input.(*call)
			t, hasTurn := turns[c]
			if hasTurn && s.applied[t.connection] != t.rank {
				return false, nil
			}
			s.state = x.step(s.state, c)
			if s.state == nil {
				return false, nil
			}
			if hasTurn {
				s.applied = slices.Clone(s.applied)
				s.applied[t.connection]++
			}
			return true, s
		},
		Equal: func(a, b any) bool { return x.equal(a.(pipelinedState[V]).state, b.(pipelinedState[V]).state) },
		Hash:  func(s any) uint64 { return x.hash(s.(pipelinedState[V]).state) },
	}
	return porcupine.CheckOperations(model, porcupineHistory(p.calls))
}
