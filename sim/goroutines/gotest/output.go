package gotest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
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
		r := notSimulated("before the tests, " + p.listing.detail)
		if p.listing.lacked != "" {
			r = notSimulated("before the tests, it fails after " + p.listing.lacked)
			r.output = p.listing.output
		}
		c.printTest(out, &test{name: "TestMain", report: r})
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
		return false, fmt.Errorf("-replay: %s has no test %s", p.ImportPath, c.replay.test)
	}
	for _, name := range p.listing.listed {
		if c.list != nil && c.list.MatchString(name) {
			fmt.Fprintln(out, name)
		}
	}

	var runs int
	var done []*test
	counts := map[string]int{}
	for _, t := range p.tests {
		if err := await(ctx, t.done); err != nil {
			return false, err
		}
		c.printTest(out, t)
		if t.err != nil {
			return false, t.err
		}
		runs, done = runs+t.found.Trials, append(done, t)
		if counts[t.report.status]++; counts[statusFail] > 0 && c.failFast {
			break
		}
	}
	summary := "\t" + seconds(elapsed(done))
	if c.cover && counts[statusFail] == 0 && len(p.tests) > 0 {
		covered, err := profile.add(p)
		if err != nil {
			return false, err
		}
		summary += "\t" + covered
	}
	c.printSummary(out, p, counts[statusFail] == 0, summary+c.describeCounts(p, runs, counts[statusNotSimulated]))
	return counts[statusFail] == 0, nil
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3fs", d.Seconds()) }

func (c *command) describeCounts(p *testPackage, runs, notSimulated int) string {
	switch {
	case c.list != nil:
		return ""
	case len(p.tests) == 0:
		return " [no tests to run]"
	}
	counts := search.Plural(len(p.tests), "test") + ", " + search.Plural(runs, "run")
	if notSimulated > 0 {
		counts += fmt.Sprintf(", %d not simulated", notSimulated)
	}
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

// framing matches the lines with which package testing begins and ends a test.
var framing = regexp.MustCompile(`^\x16? *(=== RUN  |--- PASS:|--- FAIL:|--- SKIP:) (\S+)`)

// printTest prints the output of one run as that of the test, with the command's verdict and time.
func (c *command) printTest(out *output, t *test) {
	r := t.report
	if r.status == statusPass && !c.verbose && r.lines == nil {
		return
	}
	var text strings.Builder
	before, verdict, after, unfinished := splitOutput(r.output, t.name)
	if c.verbose && !slices.ContainsFunc(before, func(line string) bool { return strings.Contains(line, "=== RUN   "+t.name+"\n") }) {
		fmt.Fprintf(&text, "%s=== RUN   %s\n", out.mark, t.name)
	}
	text.WriteString(strings.Join(before, ""))
	status := r.status
	if status == statusPass && verdict == "--- SKIP:" {
		status = "SKIP"
	}
	result := fmt.Sprintf("%s--- %s: %s (%.2fs)\n", out.mark, status, t.name, t.elapsed.Seconds())
	own := ""
	for _, line := range r.lines {
		own += "    " + line + "\n"
	}
	if !c.verbose {
		// The logs follow the verdict.
		fmt.Fprint(out, text.String(), result, strings.Join(after, ""), own)
		return
	}
	if c.json {
		for _, name := range slices.Backward(unfinished) {
			fmt.Fprintf(&text, "%s--- FAIL: %s (0.00s)\n", out.mark, name)
		}
	}
	if own != "" && len(before) > 1 {
		fmt.Fprintf(&text, "%s=== NAME  %s\n", out.mark, t.name)
	}
	fmt.Fprint(out, text.String(), own, result, strings.Join(after, ""))
}

// splitOutput divides a test binary's output at the last verdict of a test, and drops that of the
// whole binary. It also returns the subtests that have begun but not ended.
func splitOutput(text, test string) (before []string, verdict string, after, unfinished []string) {
	// The test's own output may lack its last newline.
	text = regexp.MustCompile(`([^\n\x16])(--- (PASS|FAIL|SKIP): `+regexp.QuoteMeta(test)+` \()`).ReplaceAllString(text, "$1\n$2")
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n") + "\n"
		switch bare, match := strings.TrimSpace(strings.TrimPrefix(line, "\x16")), framing.FindStringSubmatch(line); {
		case bare == "PASS" || bare == "FAIL" || bare == "=== NAME":
			continue
		case match == nil:
		case match[2] == test && match[1] != "=== RUN  ":
			if verdict != "" { // under -count
				before, after = slices.Concat(before, after), nil
			}
			verdict = match[1]
			continue
		case match[1] != "=== RUN  ":
			unfinished = slices.DeleteFunc(unfinished, func(name string) bool { return name == match[2] })
		case match[2] != test:
			unfinished = append(unfinished, match[2])
		}
		if verdict == "" {
			before = append(before, line)
		} else {
			after = append(after, line)
		}
	}
	return before, verdict, after, unfinished
}
