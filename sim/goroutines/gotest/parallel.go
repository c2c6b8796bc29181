package gotest

import (
	"context"
	"slices"

	"github.com/ember-cluster/ember/sim/search"
)

// parallelTests is the name under which a package's parallel tests run together. No Go test can
// have it.
const parallelTests = "ParallelTests"

// runTogether searches the parallel tests of a package together, as go test runs them, if at least
// two pass with seed 0.
func (p *testPackage) runTogether(ctx context.Context, pool *search.Pool) {
	together := p.together
	s := &together.whole.scope
	for _, t := range p.tests {
		if await(ctx, t.surveyed) != nil {
			return
		}
		if first := t.whole.first; first.completed() && first.state(t.name).Parallel {
			s.names = append(s.names, t.name)
			s.omitted = append(s.omitted, t.whole.scope.omitted...)
		}
	}
	if len(s.names) < 2 {
		close(together.done)
		return
	}
	together.command.progress.addTests(1)
	together.pending.Add(1) // a failure that a test has shown by itself needs no second report
	together.start(ctx, pool)
	for _, t := range p.tests {
		if await(ctx, t.done) != nil {
			return
		}
		together.findings = append(together.findings, t.findings...)
		together.inherited = append(together.inherited, t.addedEntries()...)
	}
	together.release(ctx)
}

// removeTests removes the parallel tests without which a run still fails.
func (s *shrinker) removeTests(run *replay) {
	for size := len(run.scope.names) / 2; size > 0; size /= 2 {
		for end := len(run.scope.names); end >= size && len(run.scope.names) > size && s.hasTime(); end -= size {
			fewer := run.scope
			fewer.names = slices.Delete(slices.Clone(fewer.names), end-size, end)
			if s.fails(attempt{scope: fewer, seed: run.seed, schedule: run.schedule}) {
				run.scope = fewer
			}
		}
	}
}
