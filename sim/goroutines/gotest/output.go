package gotest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/search"
)

// printAll prints the packages in order, each test as soon as it is done.
func (c *command) printAll(ctx context.Context, packages []*testPackage) (passed bool, err error) {
	passed = true
	profile := &coverProfile{}
	for _, p := range packages {
		if err := await(ctx, p.prepared); err != nil {
			return false, err
		}
		ok, err := c.printPackage(ctx, p, profile)
		if err != nil {
			return false, err
		}
		if passed = passed && ok; !passed && c.failFast {
			break
		}
	}
	if !passed && !c.json && len(c.patterns) > 0 {
		fmt.Fprintln(c.progress.before(c.stdout), "FAIL")
	}
	return passed, profile.write(c.coverProfile)
}

var errInterrupted = errors.New("interrupted")

func await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
	case <-ctx.Done():
	}
	if ctx.Err() != nil { // the signal has also reached the tests, so their results mean nothing
		return errInterrupted
	}
	return nil
}

// An output takes the text of one package.
type output struct {
	io.Writer
	// mark begins the lines that go tool test2json must interpret, and is empty for plain text.
	mark  string
	close func() error
	// isSkipped is set if the package has neither passed nor failed.
	isSkipped bool
}

// leaveTest makes test2json give the following lines to the package, and not to the last test.
func (out *output) leaveTest() {
	if out.mark != "" {
		fmt.Fprintf(out, "%s=== NAME\n", out.mark)
	}
}

func (c *command) openOutput(p *testPackage) (*output, error) {
	if !c.json {
		return &output{Writer: c.progress.before(c.stdout), close: func() error { return nil }}, nil
	}
	converter := exec.Command("go", "tool", "test2json", "-t", "-p", p.ImportPath)
	converter.Stdout, converter.Stderr = c.progress.before(c.stdout), c.stderr
	input, err := converter.StdinPipe()
	if err != nil {
		return nil, err
	}
	out := &output{Writer: unmarker{input}, mark: framingMark}
	out.close = func() error {
		if err := errors.Join(input.Close(), converter.Wait()); err != nil || !out.isSkipped {
			return err
		}
		// test2json knows only one reason to skip a package.
		return json.NewEncoder(converter.Stdout).Encode(map[string]any{"Time": time.Now(), "Action": "skip", "Package": p.ImportPath})
	}
	return out, converter.Start()
}

// printPackage reports whether a package has passed.
func (c *command) printPackage(ctx context.Context, p *testPackage, profile *coverProfile) (passed bool, err error) {
	if p.buildError != "" || !p.hasTests() {
		return c.delegate(p, profile)
	}
	out, err := c.openOutput(p)
	if err != nil {
		return false, err
	}
	passed, err = c.printTests(ctx, out, p, profile)
	return passed, errors.Join(err, out.close())
}

// printTests is printPackage for a package that has a test binary.
func (c *command) printTests(ctx context.Context, out *output, p *testPackage, profile *coverProfile) (passed bool, err error) {
	switch {
	case p.whyNotSimulated() != "" && c.runsPlain(), c.toolchainErr != nil:
		return c.printPlain(ctx, out, p, profile)
	case p.listing.verdict != sim.OK && c.runsPlain() && !p.listing.violatesAssertion():
		cause := strings.ReplaceAll(strings.TrimSpace(p.listing.output+p.listing.detail), "\n", "\n    ")
		fmt.Fprintf(out, "note: the simulator cannot start the tests, so they run plain:\n    %s\n", cause)
		return c.printPlain(ctx, out, p, profile)
	case p.whyNotSimulated() != "":
		r := notSimulated("before the tests, " + p.whyNotSimulated())
		if p.listing.verdict != kernel.Unsupported {
			r.output = p.listing.output
		}
		fmt.Fprint(out, c.format(out.mark, block{name: testMain, report: r}))
		c.printUntested(out, p, p.listing.cpu)
		return false, nil
	case p.listing.verdict != sim.OK:
		p.isBroken = true
		fmt.Fprintf(out, "%sembersim: before any test has run: %s\n", p.listing.output, p.listing.detail)
		c.printSummary(out, p, false, "\t"+seconds(p.listing.cpu))
		return false, nil
	case !p.listing.began && c.runsPlain():
		return c.printPlain(ctx, out, p, profile)
	case !p.listing.began:
		fmt.Fprint(out, p.listing.output)
		c.printUntested(out, p, p.listing.cpu)
		return false, nil
	case c.replay != nil && len(p.tests) == 0:
		return false, fmt.Errorf("-replay: %s has no test %s", p.ImportPath, c.replay.scope.names[0])
	}
	for _, name := range p.listing.listed {
		if c.list != nil && c.list.MatchString(name) {
			fmt.Fprintln(out, name)
		}
	}

	var sum totals
	for _, t := range p.allTests() {
		if err := await(ctx, t.done); err != nil {
			return false, err
		}
		c.notices.remove(t)
		if t.whole.first == nil { // there are no parallel tests
			continue
		}
		c.printTest(out, t)
		c.printed = append(c.printed, t)
		if t.err != nil {
			return false, t.err
		}
		if sum.add(t); sum.failed && c.failFast {
			break
		}
	}
	elapsed := sum.ended.Sub(sum.began)
	if c.plainAll {
		sum.add(c.printPlainRest(ctx, out, p))
		elapsed += p.plainRuns[0]().elapsed
	}
	c.printSharedNotes(out, sum.tests)
	if len(sum.tests) > 0 && !slices.ContainsFunc(sum.tests, (*test).hasRun) {
		c.printUntested(out, p, elapsed)
		return false, nil
	}
	summary, err := c.summarize(p, elapsed, profile)
	c.printSummary(out, p, !sum.failed, summary+c.describeCounts(p, &sum))
	return !sum.failed, err
}

// summarize returns the time and the coverage for a package's last line, and adds to the profile.
func (c *command) summarize(p *testPackage, elapsed time.Duration, profile *coverProfile) (string, error) {
	summary := "\t" + seconds(elapsed)
	if !c.cover || c.list != nil {
		return summary, nil
	}
	covered, err := profile.add(p)
	return summary + "\t" + covered, err
}

// printUntested fails a package whose tests have run neither in the simulator nor on the real machine.
func (c *command) printUntested(out *output, p *testPackage, elapsed time.Duration) {
	p.isBroken = true
	if !c.plain {
		fmt.Fprintln(out, "embersim: no test can be simulated, and -plain=false keeps them off the real machine")
	}
	c.printSummary(out, p, false, "\t"+seconds(elapsed)+" [no test has run]")
}

// printSkipped ends a package that has declined to run its tests on the real machine too.
func (c *command) printSkipped(out *output, p *testPackage, reason string) {
	out.isSkipped = true
	fmt.Fprintf(out, "?   \t%s\t[%s]\n", p.ImportPath, reason)
}

// whyNotSimulated returns what keeps the package's initializers or TestMain from being simulated, or "".
func (p *testPackage) whyNotSimulated() string {
	switch listing := p.listing; {
	case listing.lacked != "":
		return "it fails after " + listing.lacked
	case listing.verdict == kernel.Unsupported:
		return listing.detail
	case listing.verdict == sim.OK && listing.skippedFor != "":
		return "it exits after " + listing.skippedFor
	}
	return ""
}

// totals has the tests of a package that have been printed.
type totals struct {
	tests        []*test
	began, ended time.Time
	failed       bool
}

func (s *totals) add(t *test) {
	s.tests = append(s.tests, t)
	if s.began.IsZero() {
		s.began = t.began
	}
	if ended := t.began.Add(t.elapsed); ended.After(s.ended) {
		s.ended = ended
	}
	s.failed = s.failed || t.has(statusFail)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3fs", d.Seconds()) }

func (c *command) describeCounts(p *testPackage, sum *totals) string {
	switch {
	case c.list != nil:
		return ""
	case !slices.ContainsFunc(sum.tests, (*test).isSelected):
		return " [no tests to run]"
	}
	runs, explored := 0, 0
	for _, t := range sum.tests {
		for _, p := range t.parts() {
			runs += p.runs
			if !p.isWhole() && p.runs > 1 {
				explored++
			}
		}
	}
	counts := search.Plural(len(p.tests), "test") + ", " + search.Plural(runs, "run")
	if explored > 0 {
		counts += ", " + search.Plural(explored, "subtest") + " explored"
	}
	counts += countVerdicts(sum.tests)
	if c.controls.Fresh {
		counts += fmt.Sprint(", fresh seeds from ", c.controls.Seeds.First)
	}
	if c.controls.Shard.Count > 1 {
		counts += fmt.Sprint(", shard ", c.controls.Shard)
	}
	return " [" + counts + "]"
}

func (c *command) printSummary(out *output, p *testPackage, passed bool, rest string) {
	switch {
	case !passed:
		fmt.Fprintf(out, "%sFAIL\nFAIL\t%s%s\n", out.mark, p.ImportPath, rest)
	case c.verbose:
		fmt.Fprintf(out, "%sPASS\nok  \t%s%s\n", out.mark, p.ImportPath, rest)
	default:
		fmt.Fprintf(out, "ok  \t%s%s\n", p.ImportPath, rest)
	}
}
