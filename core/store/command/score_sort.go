package command

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// ranked is the index of an element, with the score by which it is sorted.
type ranked struct {
	score keyspace.Score
	index int
}

// tieBreak compares two elements of equal score, given their indexes.
type tieBreak func(a, b int) int

func (tie tieBreak) compare(a, b ranked) int {
	if a.score != b.score {
		return cmp.Compare(a.score, b.score)
	}
	return tie(a.index, b.index)
}

// sortRanked sorts items by score, and calls tie only for equal scores.
func sortRanked(items []ranked, tie tieBreak) {
	mergeSort(items, nil)
	for len(items) > 1 {
		equal := 1
		for equal < len(items) && items[equal].score == items[0].score {
			equal++
		}
		if equal > 1 {
			slices.SortFunc(items[:equal], func(a, b ranked) int { return tie(a.index, b.index) })
		}
		items = items[equal:]
	}
}

// mergeSort sorts items by score. Unlike slices.SortFunc it makes no call for a comparison, and it
// takes linear time for a few sorted runs, such as the inputs of a union. It returns spare, which
// is scratch space that grows as needed.
func mergeSort(items, spare []ranked) []ranked {
	const few = 16
	if len(items) <= few {
		for i, item := range items {
			for ; i > 0 && items[i-1].score > item.score; i-- {
				items[i] = items[i-1]
			}
			items[i] = item
		}
		return spare
	}
	right := len(items) / 2
	spare = mergeSort(items[:right], spare)
	spare = mergeSort(items[right:], spare)
	if items[right-1].score <= items[right].score {
		return spare
	}
	spare = append(spare[:0], items[:right]...)
	for left, to := 0, 0; left < len(spare); to++ {
		if right < len(items) && items[right].score < spare[left].score {
			items[to] = items[right]
			right++
		} else {
			items[to] = spare[left]
			left++
		}
	}
	return spare
}
