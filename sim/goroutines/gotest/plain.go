package gotest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// plainAttempts is how often a test must fail in a plain run, if the baseline allows it to be flaky.
const plainAttempts = 3

// runsPlain reports whether the real machine takes the packages that the simulator cannot start.
func (o *options) runsPlain() bool { return o.plain && o.replay == nil }

// plainRun returns the nth run of the test on the real machine. Under -plain=all that is its share of a
// run of the package, unless another test has ended that early. It always has the whole test, because
// a subtest may need the others.
func (t *test) plainRun(ctx context.Context, n int) *plainRun {
	if t.isPackage {
		return t.pkg.plainRuns[n]()
	}
	for len(t.plainRuns) <= n {
		var run *plainRun
		if t.command.plainAll {
			run = t.pkg.plainRuns[len(t.plainRuns)]().of(t.name)
		}
		if run == nil {
			run = t.performPlain(ctx, t.command.timeout)
		}
		t.plainRuns = append(t.plainRuns, run)
	}
	return t.plainRuns[n]
}

// performPlain runs the test without the others.
func (t *test) performPlain(ctx context.Context, timeout time.Duration) *plainRun {
	run := t.command.performPlain(ctx, t.pkg, timeout, t.selectionFlag())
	for i, f := range run.findings {
		if f.kind == kindPlainCrash {
			run.findings[i].test = t.name
		}
	}
	return run
}

// performAlone runs the test without the others, to compare that with the run of its package. It may
// wait in vain for what an earlier test provides, so it gets little more time than the package took.
func (t *test) performAlone(ctx context.Context) *plainRun {
	const slack = 10 * time.Second
	return t.performPlain(ctx, min(t.command.timeout, 2*t.pkg.plainRuns[0]().elapsed+slack))
}

// needsMachine reports whether some of the test's code has run in no simulation.
func (t *test) needsMachine() bool {
	isPartial := func(p *part) bool { return p.first != nil && p.first.isPartial && p.replay == nil }
	return t.has(statusNotSimulated) || slices.ContainsFunc(t.parts(), isPartial)
}

// judgePlain adds the verdict of the real machine, if the flags ask for it.
func (t *test) judgePlain(ctx context.Context) {
	c, r := t.command, &t.whole.report
	t.ranPlain = c.plain && t.needsMachine()
	if !t.ranPlain && (!c.plainAll || t.name == parallelTests) {
		return
	}
	for _, p := range t.parts() {
		if p.report.status == statusNotSimulated {
			p.report = report{status: statusPass}
		}
	}
	run := t.plainRun(ctx, 0)
	switch failure := t.plainFailure(ctx, run.findings); {
	case failure.status != statusFail:
		if t.ranPlain && run.err == nil && r.status != statusFail {
			r.output = run.output
		}
	case t.has(statusFail):
		t.fullLogs = append(t.fullLogs, fullLog{"embersim: a plain run fails too, and prints:", run.output})
	default:
		*r = failure
	}
}

// plainFailure returns the report of some findings of the first plain run. That passes if the baseline
// allows them all, or if -write-baseline adds them.
func (t *test) plainFailure(ctx context.Context, findings []finding) report {
	findings = slices.DeleteFunc(slices.Clone(findings), func(f finding) bool { return t.isKnownPlain(ctx, f) })
	if len(findings) == 0 {
		return report{status: statusPass}
	}
	run := t.plainRun(ctx, 0)
	r := report{status: statusFail, output: run.output, findings: findings, unseeded: fmt.Errorf("a plain run fails: %w", run.err)}
	switch {
	case t.ranPlain:
		r.lines = []string{"embersim: not simulated, and a plain run fails: " + run.err.Error()}
	case t.isPackage, t.has(statusFail), t.performAlone(ctx).err != nil:
		r.lines = []string{"embersim: a plain run fails: " + run.err.Error()}
	default:
		r.lines = []string{"embersim: it fails in the plain run of the package, but passes alone. Another test may break it."}
	}
	if t.command.baseline.grows {
		r.lines = append(r.lines, "To repeat this run:", "    "+t.plainCommandLine())
		t.addToBaseline(r, func(f finding) bool { return t.failsEveryPlainRun(ctx, f) })
		return report{status: statusPass}
	}
	return r
}

// plainCommandLine returns a command that repeats the first plain run.
func (t *test) plainCommandLine() string {
	if t.command.plainAll || t.isPackage {
		return t.command.commandLineFor(t.pkg, "-plain=all", "-seeds=1")
	}
	return t.whole.commandLine("-plain", "-seeds=1")
}

// isKnownPlain reports whether the baseline allows a finding of a plain run.
func (t *test) isKnownPlain(ctx context.Context, f finding) bool {
	return t.isKnown(f, func(finding) bool { return t.failsEveryPlainRun(ctx, f) })
}

// failsEveryPlainRun reports whether the further plain runs repeat a finding of the first.
func (t *test) failsEveryPlainRun(ctx context.Context, f finding) bool {
	for n := 1; n < plainAttempts; n++ {
		if !slices.Contains(t.plainRun(ctx, n).findings, f) {
			return false
		}
	}
	return true
}

// judgeTestMain returns a test that stands for the whole plain run of a package, with the verdict on
// some of that run's findings.
func (c *command) judgeTestMain(ctx context.Context, p *testPackage, findings []finding) *test {
	t := &test{command: c, pkg: p, name: testMain, isPackage: true}
	t.whole = t.newPart(testMain, alone(testMain))
	t.whole.report = t.plainFailure(ctx, findings)
	p.isBroken = t.has(statusFail)
	c.printed = append(c.printed, t)
	return t
}

// printPlainRest reports the failures of the package's plain run that belong to no test, such as a crash
// in the background, or an exit status of TestMain.
func (c *command) printPlainRest(ctx context.Context, out *output, p *testPackage) *test {
	isListed := func(f finding) bool { return slices.Contains(p.listing.listed, topLevel(f.test)) }
	t := c.judgeTestMain(ctx, p, slices.DeleteFunc(slices.Clone(p.plainRuns[0]().findings), isListed))
	if r := t.whole.report; r.status == statusFail {
		quoted := report{status: statusFail, lines: append(quoteOutput(r.output), r.lines...)}
		fmt.Fprint(out, c.format(out.mark, block{name: testMain, report: quoted}))
	}
	c.printAdditions(out, t)
	return t
}

// printPlain runs a package that the simulator cannot start, and reports whether it has passed.
func (c *command) printPlain(ctx context.Context, out *output, p *testPackage, profile *coverProfile) (passed bool, err error) {
	run := p.plainRuns[0]()
	if ctx.Err() != nil {
		return false, errInterrupted
	}
	t := c.judgeTestMain(ctx, p, run.findings)
	for line := range strings.Lines(run.output) {
		switch {
		case isBinaryVerdict(line):
			out.leaveTest()
		case p.isBroken, (c.verbose || c.list != nil) && run.err == nil:
			fmt.Fprint(out, line)
		}
	}
	if p.isBroken {
		fmt.Fprintln(out, run.err)
	}
	c.printAdditions(out, t)
	if run.err == nil && c.list == nil && !passedBinary.MatchString(run.output) {
		c.printSkipped(out, p, "TestMain has not run the tests")
		return true, nil
	}
	summary, err := c.summarize(p, run.elapsed, profile)
	counts := " [no test was simulated, all run plain" + countVerdicts([]*test{t}) + "]"
	if noTests.MatchString(run.output) {
		counts = " [no tests to run]"
	}
	c.printSummary(out, p, !p.isBroken, summary+counts)
	return !p.isBroken, err
}
