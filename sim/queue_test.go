package sim

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The queue pops items in time order, and items of one instant in push order, like a sorted list.
func TestQueueAgainstSortedList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q queue
		var model []item
		pushed := uint64(0)
		pop := func(t *rapid.T) {
			if len(model) == 0 {
				t.SkipNow()
			}
			got := q.pop()
			if got.token != model[0].token || got.at != model[0].at || got.kind() != itemKind(got.token%8) {
				t.Fatalf("popped %+v, want %+v", got, model[0])
			}
			model = model[1:]
		}
		push := func(t *rapid.T) {
			it := item{at: rapid.Int64Range(0, 20).Draw(t, "at"), token: pushed}
			q.push(itemKind(pushed%8), it)
			pushed++
			pos, _ := slices.BinarySearchFunc(model, it, func(a, b item) int {
				if a.at <= b.at {
					return -1
				}
				return 1
			})
			model = slices.Insert(model, pos, it)
		}
		t.Repeat(map[string]func(*rapid.T){
			"push": push, "push more": push, "pop": pop,
			"": func(t *rapid.T) {
				if q.len() != len(model) {
					t.Fatalf("%d items, want %d", q.len(), len(model))
				}
			},
		})
	})
}

func TestBacklogAgainstSlice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b backlog
		var model []uint64
		pushed := uint64(0)
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				for range rapid.IntRange(1, 20).Draw(t, "n") {
					b.push(item{token: pushed})
					model = append(model, pushed)
					pushed++
				}
			},
			"pop": func(t *rapid.T) {
				for range rapid.IntRange(0, len(model)).Draw(t, "n") {
					if got := b.pop(); got.token != model[0] {
						t.Fatalf("popped %d, want %d", got.token, model[0])
					}
					model = model[1:]
				}
			},
			"": func(t *rapid.T) {
				if b.len() != len(model) {
					t.Fatalf("%d items, want %d", b.len(), len(model))
				}
			},
		})
	})
}
