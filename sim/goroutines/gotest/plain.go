package gotest

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// buildPlain builds a package's tests with the ordinary standard library.
func (c *command) buildPlain(p *testPackage) (binary string, err error) {
	args := slices.Concat(c.buildFlags, c.argument(p))
	return c.binaries.get(append([]string{"plain", p.Dir}, args...), func(path string) error {
		build := exec.Command("go", append([]string{"test", "-c", "-vet=off", "-o", path}, args...)...)
		if output, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("go test -c: %w\n%s", err, output)
		}
		return nil
	})
}

// performPlain runs tests on the real machine, as go test does. Without flags it runs all that the
// user has selected.
func (c *command) performPlain(ctx context.Context, p *testPackage, flags ...string) (output string, err error) {
	binary, err := c.buildPlain(p)
	if err != nil {
		return "", err
	}
	flags = append(flags, "-test.paniconexit0", "-test.timeout="+c.timeout.String())
	if c.cover {
		flags = append(flags, "-test.gocoverdir="+p.counters)
	}
	tests := exec.CommandContext(ctx, binary, slices.Concat(c.testFlags, flags, c.binaryArgs)...)
	tests.Dir = p.Dir
	tests.WaitDelay = time.Minute // a process that they have started may keep the output open
	kernel.EndWithParent(tests)
	p.plainTurn.Lock()
	defer p.plainTurn.Unlock()
	text, err := tests.CombinedOutput()
	return string(text), err
}

// runPlain lets a plain run judge what was not simulated. It runs the whole test, because a subtest
// may need the others.
func (t *test) runPlain(ctx context.Context) {
	output, err := t.command.performPlain(ctx, t.pkg, t.selectionFlag())
	t.ranPlain = true
	for _, p := range t.parts() {
		if p.report.status == statusNotSimulated {
			p.report = report{status: statusPass}
		}
	}
	r := &t.whole.report
	if err != nil && t.accountsForPlain(output) {
		return
	}
	if r.status != statusFail {
		r.output = output
	} else if err != nil {
		r.lines = append(r.lines, quoteOutput(output)...)
	}
	if err != nil {
		r.status = statusFail
		r.lines = append(r.lines, "embersim: not simulated, and a plain run fails: "+err.Error())
		r.unseeded = fmt.Errorf("a plain run fails: %w", err)
	}
}

const kindPlainFailure, kindPlainCrash = "failure in a plain run", "crash in a plain run"

// failedBinary matches the line that a test binary prints after all its tests, if one has failed.
var failedBinary = regexp.MustCompile(`(?m)^\x16?FAIL$`)

// accountsForPlain reports whether the baseline excuses every failure of a plain run that has failed.
func (t *test) accountsForPlain(output string) bool {
	var findings []finding
	failed := failedTest.FindAllStringSubmatch(output, -1)
	for _, match := range failed {
		isParent := slices.ContainsFunc(failed, func(other []string) bool { return strings.HasPrefix(other[1], match[1]+"/") })
		if !isParent {
			findings = append(findings, finding{match[1], kindPlainFailure})
		}
	}
	if findings == nil || !failedBinary.MatchString(output) {
		findings = append(findings, finding{t.name, kindPlainCrash})
	}
	unknown := slices.DeleteFunc(findings, func(f finding) bool {
		simulated := finding{f.test, kindFailure}
		isKnown := t.command.baseline.has(t.pkg, simulated) || slices.Contains(t.known, simulated)
		if f.kind == kindPlainFailure && isKnown {
			f = simulated
		}
		return t.accountsFor(f)
	})
	return len(unknown) == 0
}

// selectionFlag returns the flag that selects only this test, and keeps the user's choice of subtests.
func (t *test) selectionFlag() string {
	if !t.command.selectsSubtests() {
		return "-test.run=^" + strings.Join(t.whole.scope.names, "$|^") + "$"
	}
	skip := "-test.skip=^$"
	for _, flag := range t.command.testFlags {
		if pattern, found := strings.CutPrefix(flag, "-test.skip="); found && pattern != "" {
			skip = flag
		}
	}
	for _, other := range t.pkg.tests {
		if !slices.Contains(t.whole.scope.names, other.name) {
			skip += "|^" + other.name + "$"
		}
	}
	return skip
}

// printPlain runs a package whose TestMain cannot be simulated, and reports whether it has passed.
func (c *command) printPlain(ctx context.Context, out *output, p *testPackage, profile *coverProfile) (passed bool, err error) {
	began := time.Now()
	text, err := c.performPlain(ctx, p)
	counts := "no test was simulated, all run plain"
	if all := (&test{command: c, pkg: p, name: "TestMain"}); err != nil && ctx.Err() == nil && all.accountsForPlain(text) {
		c.printed = append(c.printed, all)
		counts += ", " + search.Plural(len(all.known), "known failure")
		text, err = "", nil
	}
	for line := range strings.Lines(text) {
		if (err != nil || c.verbose) && !isBinaryVerdict(line) {
			fmt.Fprint(out, line)
		}
	}
	if p.isBroken = err != nil; p.isBroken {
		fmt.Fprintln(out, err)
	}
	summary := "\t" + seconds(time.Since(began))
	if c.cover && !p.isBroken {
		covered, err := profile.add(p)
		if err != nil {
			return false, err
		}
		summary += "\t" + covered
	}
	c.printSummary(out, p, !p.isBroken, summary+" ["+counts+"]")
	return !p.isBroken, nil
}
