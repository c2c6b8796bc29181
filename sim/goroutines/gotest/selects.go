package gotest

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/search"
)

// A choice is a select that had several ready cases.
type choice struct {
	other emberabi.Switch // makes it take another
	line  string
	after int // so many lines of the story
}

// showSelects adds a select to the story of a shrunk run if the run passes when only that select
// takes another case. It tries the latest ones, which are nearest to the failure.
func (s *shrinker) showSelects(run *replay, shown *result) {
	const mostShown = 3
	added, spent := 0, time.Duration(0)
	for _, c := range slices.Backward(shown.choices) {
		if added == mostShown || spent > search.ShrinkWork/4 || !s.hasTime() {
			return
		}
		a := run.attempt()
		a.schedule.Switches = append(slices.Clone(a.schedule.Switches), c.other)
		varied := s.perform(a)
		spent += varied.cpu
		if varied.completed() && !varied.failsAs(s.example) {
			shown.story = slices.Insert(shown.story, c.after, c.line)
			added++
		}
	}
}
