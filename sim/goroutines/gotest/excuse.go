package gotest

import (
	"context"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// A test can fail with every seed, or skip itself, only because the simulation lacks something. Under
// -plain=all the real machine tells whether that is so. The other modes must infer it.

// excuse returns why a part that fails with every seed cannot be simulated, or "".
func (p *part) excuse(ctx context.Context) string {
	switch {
	case p.completed > 0 || !p.first.failed() || p.first.violatesAssertion():
		return ""
	case p.plainAll && p.scope.mode != modeParallel && !p.test.plainRun(ctx, 0).fails(p.name):
		return p.compareWithPlain(ctx)
	}
	return p.inferLack()
}

// compareWithPlain returns the excuse of a part that passes in the plain run of its package. What go
// test does not look for, or misses by chance, has none. If the seeds fail in different ways, the order
// matters, so the simulation is not the only cause.
func (p *part) compareWithPlain(ctx context.Context) string {
	const passesPlain = "fails with every seed, but passes in a plain run"
	for _, c := range p.classes {
		if c.example.check == "data race" || strings.HasPrefix(c.example.detail, afterTheTest) {
			return ""
		}
	}
	t, first := p.test, p.first
	switch {
	case p.inferLack() != "": // the cause is no news, so it gets no note
	case t.performAlone(ctx).fails(p.name):
		t.addSharedNote(t.name, "is not simulated, because it needs an earlier test: it fails under go test -run too")
	case first.check == checkHang, len(p.classes) > 1, !p.isConstant(p.findingsOf(first)[0]):
		return ""
	default:
		again := p.commandLine(p.seedFlags("0")...)
		t.notes = append(t.notes, p.name+" "+passesPlain+"."+p.blameClock()+"\n    "+again)
	}
	return "it " + passesPlain
}

func unreachable(place string) string {
	return "trying to reach " + place + ", and the real network is out of reach"
}

// skippedFor returns what a run has tried to reach on the real network, if a test has then skipped
// itself, or TestMain has run no test. Often TestMain looks for a database on behalf of the tests.
func (r *run) skippedFor() string {
	hasSkipped := slices.ContainsFunc(r.tests.States, func(state *kernel.TestState) bool { return state.Skipped })
	if !hasSkipped && r.tests.Began != 0 {
		return ""
	}
	places := r.kernel.Unreached()
	if at := slices.IndexFunc(places, existsOutside); at >= 0 {
		return unreachable(places[at])
	}
	return ""
}

// inferLack returns what the failing runs of a part have tried to use of the real machine, or "".
func (p *part) inferLack() string {
	lacked := p.first.lacked
	for _, c := range p.classes {
		if c.example.lacked == "" {
			lacked = ""
		}
	}
	if lacked == lackedStatistics && !p.dependsOnStatistics() {
		lacked = ""
	}
	switch {
	case lacked != "":
		return "it fails after " + lacked
	case p.missing != "" && !p.failedBesideMissing() && !p.failsAfterMissing():
		return "it fails without " + p.missing + ", which it may need"
	}
	return ""
}

// dependsOnStatistics reports whether the real statistics change the failure. They need not cure it,
// because they include the simulator's own allocations.
func (p *part) dependsOnStatistics() bool {
	r := p.try(attempt{scope: p.scope, realStatistics: true})
	return !r.failsAs(p.first) || r.output != p.first.output
}

// failedBesideMissing reports whether a whole test has failed in the same way before the survey set
// any subtest aside. That counts only if those always fail, and have no excuse.
func (p *part) failedBesideMissing() bool {
	t := p.test
	mightPass := slices.ContainsFunc(t.subtests, func(other *part) bool {
		return slices.Contains(p.scope.omitted, other.name) && (other.completed > 0 || other.report.status == statusNotSimulated)
	})
	return p.isWhole() && !mightPass && p.first.kind == t.undivided.kind && logsNothingNew(p.first, t.undivided)
}

// failsAfterMissing reports whether the omitted subtests pass when their refused calls only return
// an error, and the part still fails.
func (p *part) failsAfterMissing() bool {
	r := p.try(attempt{scope: scope{mode: modeUpTo, names: []string{p.name}}, tolerates: []string{"child process", "testing.AllocsPerRun"}})
	return r.failsAs(p.first) && r.culprit() == p.first.culprit()
}
