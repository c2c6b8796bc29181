package goroutines

import (
	"debug/buildinfo"
	"runtime/debug"
	"slices"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/antithesis"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// usesAntithesis reports whether a program with a process of its own has the SDK. Other programs do
// not get its variable.
func usesAntithesis(program *kernel.Program) bool {
	if program.Main != nil {
		// A test binary does not list its modules, but here the SDK has already opened its file.
		return len(kernel.NullDescriptors()) > 0
	}
	info, err := buildinfo.ReadFile(program.Executable)
	return err == nil && slices.ContainsFunc(info.Deps, func(m *debug.Module) bool { return m.Path == antithesis.Module })
}

// recordAssertion fails the run for a false Always or an Unreachable, and counts a true Sometimes or
// a Reachable as a mark.
func (r *run) recordAssertion(h *sim.Host, line []byte) {
	a, isExecuted := antithesis.Parse(line)
	switch {
	case !isExecuted, r.test.isStandIn(h.Name()):
	case a.IsReached():
		h.Mark(a.Message)
	case a.IsViolated():
		r.note(h, noteAssertion, 0, a.Describe())
		r.recordTrouble(h, a.Name(), h.Name()+" "+a.Describe(), false)
	}
}
