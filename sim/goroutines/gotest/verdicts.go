package gotest

import (
	"context"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/sim/search"
)

// The statuses, as go test prints them. Only statusFail fails the command.
const statusPass, statusFail, statusNotSimulated = "PASS", "FAIL", "SKIP"

// A verdict is one outcome of a test or subtest.
type verdict struct {
	name, status, when string
	// count is for the last line of a package. It is nil if that line omits the verdict.
	count func([]*test) int
}

const knownFailure = "known failure"

// verdicts is also the table in docs/simulator/your-tests.md.
var verdicts = []verdict{
	{
		name: "passed", status: statusPass,
		when: "Every seed passes, and under `-plain=all` the plain run too. It may have a note.",
	},
	{
		name: "failed", status: statusFail,
		when: "A seed or a plain run fails, and the baseline does not allow that.",
	},
	{
		name: knownFailure, status: statusPass, count: countKnown,
		when: "It fails only as the baseline allows.",
	},
	{
		name: "skipped", status: "SKIP", count: sumOf((*test).skips),
		when: "It calls `t.Skip`, and has not tried to reach anything outside the simulation.",
	},
	{
		name: "not explored", status: statusPass, count: sumOf(func(t *test) int { return len(t.unexplored()) }),
		when: "It passes, but has run only in the default order.",
	},
	{
		name: "run plain", status: statusPass, count: sumOf((*test).plainOnly),
		when: "It cannot be simulated, and has run on the real machine. If it fails there, it has also failed.",
	},
	{
		name: "not simulated", status: statusNotSimulated, count: sumOf((*test).notSimulated),
		when: "It cannot be simulated, and `-plain=false` keeps it off the real machine.",
	},
}

// judge returns the report of a part whose seeds have all run. The first case that applies decides.
// test.judgePlain may then add the verdict of the real machine.
func (p *part) judge(ctx context.Context) report {
	switch {
	case p.replay != nil && p.unsupported == nil:
		return p.judgeReplay()
	case p.runs == 0:
		return report{status: statusPass}
	}
	if reason := p.excuse(ctx); reason != "" {
		// The user must be able to see whether this is the cause.
		r := notSimulated(reason)
		r.output, r.lines = p.first.output, append(details(p.first), r.lines...)
		return r
	}
	switch r := p.explain(ctx); {
	case r.status == statusFail && !p.baseline.grows:
		return p.reportFailure(r)
	case r.status == statusFail:
		p.test.addToBaseline(r, p.failedEverySeed)
	}
	switch {
	case p.unsupported != nil:
		return notSimulated(p.unsupported.detail)
	case p.isWhole() && p.first.skippedFor != "" && p.scope.mode != modeParallel:
		r := notSimulated("it skips after " + p.first.skippedFor)
		if p.first.completed() {
			r.output = p.first.output
		}
		return r
	case !p.first.completed(): // the baseline or another part accounts for it
		return report{status: statusPass}
	}
	return report{status: statusPass, output: p.first.output}
}

// reportFailure keeps the test's other parts from reporting the same failure.
func (p *part) reportFailure(r report) report {
	p.test.findings = append(p.test.findings, r.findings...)
	if slices.ContainsFunc(r.findings, func(f finding) bool { return p.baseline.has(p.test.pkg, f) }) {
		r.lines = append(r.lines, "The baseline allows this only"+someSeeds+", but every seed fails.")
	}
	return r
}

// countVerdicts returns the end of a package's last line.
func countVerdicts(tests []*test) (text string) {
	for _, v := range verdicts {
		if v.count == nil {
			continue
		}
		switch count := v.count(tests); {
		case count == 0:
		case v.name == knownFailure: // the only noun
			text += ", " + search.Plural(count, v.name)
		default:
			text += fmt.Sprint(", ", count, " ", v.name)
		}
	}
	return text
}

func sumOf(count func(*test) int) func([]*test) int {
	return func(tests []*test) (sum int) {
		for _, t := range tests {
			sum += count(t)
		}
		return sum
	}
}

// countKnown counts a failure once, although ParallelTests or a plain run may show it again.
func countKnown(tests []*test) int {
	var known []finding
	for _, t := range tests {
		for _, f := range t.known {
			if f.kind == kindPlainFailure {
				f.kind = kindFailure
			}
			if !isCovered(f, known) {
				known = append(known, f)
			}
		}
	}
	return len(known)
}

func (t *test) skips() (count int) {
	first := t.whole.first
	if first == nil || first.skippedFor != "" || t.name == parallelTests {
		return 0
	}
	for _, state := range first.states {
		if state.Skipped && !state.Failed {
			count++
		}
	}
	return count
}

func (t *test) plainOnly() int {
	if t.ranPlain {
		return 1
	}
	return 0
}

func (t *test) notSimulated() (count int) {
	for _, p := range t.parts() {
		if p.report.status == statusNotSimulated {
			count++
		}
	}
	return count
}
