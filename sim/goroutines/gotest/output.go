package gotest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"time"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// printAll prints the packages in order, each test as soon as it is done.
func (c *command) printAll(ctx context.Context, packages []*testPackage) (passed bool, err error) {
	passed = true
	profile := &coverProfile{}
	for _, p := range packages {
		if err := await(ctx, p.prepared); err != nil {
			return false, err
		}
		out, err := c.openOutput(p)
		if err != nil {
			return false, err
		}
		ok, err := c.printPackage(ctx, out, p, profile)
		if err = errors.Join(err, out.close()); err != nil {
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

func await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
	case <-ctx.Done():
	}
	if ctx.Err() != nil { // the signal has also reached the tests, so their results mean nothing
		return errors.New("interrupted")
	}
	return nil
}

// An output takes the text of one package.
type output struct {
	io.Writer
	// mark begins the lines that go tool test2json must interpret, and is empty for plain text.
	mark  string
	close func() error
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
	finish := func() error { return errors.Join(input.Close(), converter.Wait()) }
	return &output{Writer: input, mark: "\x16", close: finish}, converter.Start()
}

// printPackage reports whether no test of the package has failed.
func (c *command) printPackage(ctx context.Context, out *output, p *testPackage, profile *coverProfile) (passed bool, err error) {
	switch {
	case p.buildError != "":
		p.isBroken = true
		fmt.Fprint(out, p.buildError)
		c.printSummary(out, p, false, " [build failed]")
		return false, nil
	case !p.hasTests():
		fmt.Fprintf(out, "?   \t%s\t[no test files]\n", p.ImportPath)
		return true, nil
	case p.listing.verdict == kernel.Unsupported, p.listing.lacked != "":
		if c.plain && c.list == nil && c.replay == nil {
			return c.printPlain(ctx, out, p, profile)
		}
		r := notSimulated("before the tests, " + p.listing.detail)
		if p.listing.lacked != "" {
			r = notSimulated("before the tests, it fails after " + p.listing.lacked)
			r.output = p.listing.output
		}
		fmt.Fprint(out, c.format(out.mark, block{name: "TestMain", report: r}))
		c.printSummary(out, p, true, "\t"+seconds(p.listing.cpu)+" [no test was simulated]")
		return true, nil
	case p.listing.verdict != sim.OK:
		p.isBroken = true
		fmt.Fprintf(out, "%sembersim: before any test has run: %s\n", p.listing.output, p.listing.detail)
		c.printSummary(out, p, false, "\t"+seconds(p.listing.cpu))
		return false, nil
	case !p.listing.began:
		fmt.Fprint(out, p.listing.output)
		c.printSummary(out, p, true, "\t"+seconds(p.listing.cpu)+" [TestMain has not run the tests]")
		return true, nil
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
	summary := "\t" + seconds(sum.ended.Sub(sum.began))
	if c.cover && !sum.failed && len(p.tests) > 0 {
		covered, err := profile.add(p)
		if err != nil {
			return false, err
		}
		summary += "\t" + covered
	}
	c.printSummary(out, p, !sum.failed, summary+c.describeCounts(p, &sum))
	return !sum.failed, nil
}

// totals has the figures of a package's last line.
type totals struct {
	began, ended time.Time
	failed       bool
	known        []finding

	runs, subtests, notSimulated, plain, unexplored int
}

func (s *totals) add(t *test) {
	if s.began.IsZero() {
		s.began = t.began
	}
	if ended := t.began.Add(t.elapsed); ended.After(s.ended) {
		s.ended = ended
	}
	s.failed = s.failed || t.has(statusFail)
	s.unexplored += len(t.unexplored())
	if t.ranPlain {
		s.plain++
	}
	for _, f := range t.known {
		if !isCovered(f, s.known) {
			s.known = append(s.known, f)
		}
	}
	for _, p := range t.parts() {
		s.runs += p.runs
		if !p.isWhole() && p.runs > 1 {
			s.subtests++
		}
		if p.report.status == statusNotSimulated {
			s.notSimulated++
		}
	}
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3fs", d.Seconds()) }

func (c *command) describeCounts(p *testPackage, sum *totals) string {
	switch {
	case c.list != nil:
		return ""
	case len(p.tests) == 0:
		return " [no tests to run]"
	}
	counts := search.Plural(len(p.tests), "test") + ", " + search.Plural(sum.runs, "run")
	add := func(count int, text string) {
		if count > 0 {
			counts += ", " + text
		}
	}
	add(sum.subtests, search.Plural(sum.subtests, "subtest")+" explored")
	add(len(sum.known), search.Plural(len(sum.known), "known failure"))
	add(sum.unexplored, fmt.Sprint(sum.unexplored, " not explored"))
	add(sum.plain, fmt.Sprint(sum.plain, " run plain"))
	add(sum.notSimulated, fmt.Sprint(sum.notSimulated, " not simulated"))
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
