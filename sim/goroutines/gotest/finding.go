package gotest

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// A finding is one way in which a test or subtest fails. It has no seed and no line number, so that
// a baseline survives edits.
type finding struct{ test, kind string }

// kindFailure is the kind of a test that has called t.Fail, and has ended.
const kindFailure = "failure"

// kindLeak begins the kind of a test that has passed, but has leaked a goroutine.
const kindLeak = "leak"

// covers reports whether other needs no report besides that of f. A run cannot always tell which
// subtest has crashed or hangs, and then blames a parent.
func (f finding) covers(other finding) bool {
	mayBeSame := areRelated(f.test, other.test) || other.test == parallelTests
	isExact := f.kind == kindFailure || f.kind == kindPlainFailure
	return f == other || f.kind == other.kind && !isExact && mayBeSame
}

func isCovered(f finding, by []finding) bool {
	return slices.ContainsFunc(by, func(earlier finding) bool { return earlier.covers(f) })
}

// findingsOf returns the findings of a run that has failed other than by a leak. Usually only the
// first failure counts, because the others may follow from it.
func (p *part) findingsOf(r *result) (findings []finding) {
	names := p.failedSpecs(r)
	if names == nil {
		names = []string{p.stableName(r.culprit())}
		for _, state := range r.suspects() {
			names = append(names, p.stableName(state.Name))
		}
	}
	if !p.countsEveryFailure(r) {
		names = names[:1]
	}
	for _, name := range slices.Compact(names) {
		findings = append(findings, finding{name, r.kind})
	}
	return findings
}

// countsEveryFailure reports whether a failure that the survey could not set aside may precede, and so
// hide, the others in every run.
func (p *part) countsEveryFailure(r *result) bool {
	return p.isWhole() && p.first.kind == kindFailure && r.kind == kindFailure
}

// stableName replaces a random name, which is one that seed 0 lacks, with that of a parent.
func (p *part) stableName(name string) string {
	for name != topLevel(name) && p.first.state(name).Name == "" && p.test.whole.first.state(name).Name == "" {
		name = path.Dir(name)
	}
	return cmp.Or(name, p.test.name)
}

// state returns that of a test at the end of the run, or the zero value if it has not begun.
func (r *result) state(name string) kernel.TestState {
	for _, state := range r.states {
		if state.Name == name {
			return *state
		}
	}
	return kernel.TestState{}
}

// suspects returns the innermost tests that have failed, or else those that were running at the end.
func (r *result) suspects() (innermost []*kernel.TestState) {
	anyFailed := slices.ContainsFunc(r.states, func(state *kernel.TestState) bool { return state.Failed })
	for _, state := range r.states {
		if state.Failed || state.Running && !anyFailed {
			innermost = slices.DeleteFunc(innermost, func(parent *kernel.TestState) bool { return isWithin(state.Name, parent.Name) })
			innermost = append(innermost, state)
		}
	}
	return innermost
}

// culprit returns the first test that has failed, or else the innermost that contains all suspects.
// It returns "" if there is none.
func (r *result) culprit() (name string) {
	suspects := r.suspects()
	if len(suspects) == 0 {
		return ""
	}
	if suspects[0].Failed {
		return suspects[0].Name
	}
	for _, state := range r.states {
		if !slices.ContainsFunc(suspects, func(suspect *kernel.TestState) bool { return !isWithin(suspect.Name, state.Name) }) {
			name = state.Name
		}
	}
	return name
}

// A group has the seeds of a part that one report covers.
type group struct {
	findings []finding
	example  *result
	seeds    []uint64 // those without a delay first
}

// newGroups returns the failures that neither the baseline nor another part's report covers. The most
// serious comes first, and leaks come last.
func (p *part) newGroups() (groups []*group) {
	bySeed := func(a, b *class) int { return cmp.Compare(a.example.seed, b.example.seed) }
	for _, c := range slices.SortedFunc(maps.Values(p.classes), bySeed) {
		findings := p.findingsOf(c.example)
		if c.example.check == checkLeak {
			findings = p.leakFindings(c.example)
		}
		if findings = slices.DeleteFunc(findings, p.accountsFor); len(findings) == 0 {
			continue
		}
		at := slices.IndexFunc(groups, func(g *group) bool { return slices.Contains(g.findings, findings[0]) })
		if at < 0 {
			at, groups = len(groups), append(groups, &group{findings: findings, example: c.example})
		}
		groups[at].seeds = append(groups[at].seeds, c.seeds...)
	}
	for _, g := range groups {
		slices.SortFunc(g.seeds, p.compareSeeds)
	}
	slices.SortStableFunc(groups, func(a, b *group) int {
		return cmp.Or(falseFirst(a.example.check == checkLeak, b.example.check == checkLeak), p.compareSeeds(a.seeds[0], b.seeds[0]))
	})
	return groups
}

// accountsFor reports whether a finding needs no report, because the baseline or another report has it.
func (p *part) accountsFor(f finding) bool {
	return p.test.isKnown(f, p.isConstant) || isCovered(f, p.test.findings)
}

func (p *part) compareSeeds(a, b uint64) int {
	return cmp.Or(falseFirst(p.delays(a), p.delays(b)), cmp.Compare(a, b))
}

// delays reports whether a seed can delay goroutines.
func (p *part) delays(seed uint64) bool {
	s := p.drawn(seed).schedule
	return s.DelayBudget > 0 || s.Delay() > 0
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// describeIn names the finding in the report of a test.
func (f finding) describeIn(test string) string {
	return strings.TrimSuffix(f.kind+" of "+f.test, " of "+test)
}
