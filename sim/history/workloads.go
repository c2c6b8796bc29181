package history

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/models"
)

// CheckQueue is [Check] for a queue that delivers each value once, in order. The inputs are
// {"push", value} and {"pop"}, which returns "" if the queue is empty. Drain the queue after the
// faults, or else a lost value may go unnoticed.
//
// Like [CheckLog] and [CheckSet], it ignores the reply to a write. It panics if an input has
// another form, or if a value is empty, has a space or is written twice.
//
// The checker must try each order of the concurrent writes that no read has shown yet, so keep
// those few.
func CheckQueue(world *sim.World, h *History[[]string, string]) {
	CheckFunc(world, h, func(seen []models.Invocation) checker.Report { return models.CheckQueue(prepare(seen, "push", "pop")) })
}

// CheckLog is [Check] for a log that keeps its values in order. The inputs are {"add", value} and
// {"read"}, which returns all values, separated by spaces.
func CheckLog(world *sim.World, h *History[[]string, string]) {
	CheckFunc(world, h, func(seen []models.Invocation) checker.Report { return models.CheckLog(prepare(seen, "add", "read")) })
}

// CheckSet fails the world with the check "lost write" unless the last list has each value that was
// acknowledged before that list began. The inputs are {"add", value} and {"list"}, which returns all
// values in any order, separated by spaces. Earlier lists may be stale, so list the set once more
// after the faults. The run has stalled if no list has followed any acknowledged value, or if the
// last one has not returned.
func CheckSet(world *sim.World, h *History[[]string, string]) {
	var acknowledged []models.Invocation
	var list *models.Invocation
	isSuperseded := false // a list without a reply has begun after that one returned
	seen := prepare(slices.Clone(h.checked), "add", "list")
	for i, o := range seen {
		switch {
		case models.IsWrite(o.Input):
			if o.Outcome == checker.OK {
				acknowledged = append(acknowledged, o)
			}
		case o.Outcome == checker.OK:
			list, isSuperseded = &seen[i], false
		case list != nil && list.Return < o.Call:
			isSuperseded = true
		}
	}
	var due [][]string
	for _, add := range acknowledged {
		if list != nil && add.Return < list.Call {
			due = append(due, add.Input)
		}
	}
	switch {
	case len(acknowledged) == 0:
	case len(due) == 0:
		world.Fail(sim.Stalled, "final list", "no list has returned that began after an acknowledged add")
	case isSuperseded:
		world.Fail(sim.Stalled, "final list", "the last list has not returned, and earlier ones may be stale")
	default:
		if lost := models.DescribeLost(due, list.Output); lost != "" {
			world.Fail(sim.Violation, "lost write", lost)
		}
	}
}

// prepare checks the form of a workload's inputs, and changes the invocations to what the models
// expect.
func prepare(seen []models.Invocation, write, read string) []models.Invocation {
	written := map[string]bool{}
	for i := range seen {
		o := &seen[i]
		o.Input = slices.Clone(o.Input) // the model of a queue identifies an operation by its input
		if slices.Equal(o.Input, []string{read}) {
			continue
		}
		if len(o.Input) != 2 || o.Input[0] != write {
			panic(fmt.Sprintf("history: the input %q is neither {%q, value} nor {%q}", o.Input, write, read))
		}
		value := o.Input[1]
		if written[value] || !slices.Equal(strings.Fields(value), []string{value}) {
			panic(fmt.Sprintf("history: the value %q is empty, has a space or is written twice", value))
		}
		written[value], o.Output = true, models.Done
	}
	return seen
}
