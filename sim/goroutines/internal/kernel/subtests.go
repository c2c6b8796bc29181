package kernel

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
)

// A TestState is what a test or subtest has done so far. What a subtest does counts for its parents
// too.
type TestState struct {
	Name string
	// Running is set from its start to its end, except while it waits in t.Parallel.
	Running          bool
	Parallel, Failed bool
	// Skipped is set if the test itself, and not only a subtest, has called t.Skip.
	Skipped bool
	// Competed is set if any goroutines have competed while it was running.
	Competed bool
}

// State returns the state of a test, or nil if it has not begun.
func (t *Tests) State(name string) *TestState { return t.byName[name] }

// isQuiet reports whether the program must keep the default order, because Focus has not begun.
func (t *Tests) isQuiet() bool { return t != nil && t.Focus != "" && t.State(t.Focus) == nil }

// isNested reports whether a test was started by another through testing.RunTests. Frameworks test
// themselves in that way, and expect some failures.
func (t *Tests) isNested(name string) bool {
	top, _, _ := strings.Cut(name, "/")
	return t.Select != emberabi.AllTests && top != t.Select
}

// begin reports whether a test may run.
func (t *Tests) begin(name string) bool {
	if t.isNested(name) {
		return true
	}
	if t.Omits != nil && t.Omits(name) {
		return false
	}
	if t.byName == nil {
		t.byName = map[string]*TestState{}
	}
	if t.byName[name] == nil { // -test.count repeats it
		t.byName[name] = &TestState{Name: name}
		t.States = append(t.States, t.byName[name])
	}
	t.change(emberabi.ResumeTest, name)
	return true
}

func (t *Tests) change(request emberabi.Request, name string) {
	name, isSkipped := strings.CutSuffix(name, " skipped")
	state := t.State(name)
	if request == emberabi.FailTest && !t.isNested(name) {
		t.Failed = true
	}
	if state == nil {
		return
	}
	switch request {
	case emberabi.FailTest:
		state.Failed = true
	case emberabi.ResumeTest:
		state.Running = true
		t.running = append(t.running, state)
	case emberabi.PauseTest, emberabi.EndTest:
		state.Running = false
		state.Skipped = state.Skipped || isSkipped
		state.Parallel = state.Parallel || request == emberabi.PauseTest
		t.running = slices.DeleteFunc(t.running, func(other *TestState) bool { return other == state })
	}
}

func (t *Tests) noteCompetition() {
	t.Competed = true
	for _, state := range t.running {
		state.Competed = true
	}
}
