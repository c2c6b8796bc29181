package gotest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// framing matches the lines with which package testing begins and ends a test.
var framing = regexp.MustCompile(`^\x16? *(=== RUN  |--- PASS:|--- FAIL:|--- SKIP:) (\S+)`)

// turn matches every line after which the output belongs to the test that it names.
var turn = regexp.MustCompile(`^\x16?( *)(=== [A-Z]+|--- (?:PASS|FAIL|SKIP):) +(\S+)`)

// A block is the output of one run, which the command prints as that of a test or subtest.
type block struct {
	report
	name    string
	elapsed time.Duration
	// inner has the blocks of its subtests, which come from other runs.
	inner string
}

// A fullLog is the output of a failed run, with the line that introduces it.
type fullLog struct{ heading, output string }

// keepUndividedLog keeps the output of a failed test with all its subtests. A subtest that runs apart
// may log something else, and its parent may log more after a failure.
func (t *test) keepUndividedLog() {
	if t.has(statusFail) && t.undivided != nil && t.undivided != t.whole.first && t.undivided.failed() {
		t.fullLogs = append(t.fullLogs, fullLog{"embersim: with all subtests, seed 0 also prints:", t.undivided.output})
	}
}

// printTest joins the reports of a test's parts, so that each test and subtest has one verdict.
func (c *command) printTest(out *output, t *test) {
	apart := slices.DeleteFunc(slices.Clone(t.subtests), func(p *part) bool { return p.report.status == statusPass })
	whole := t.whole.block(apart)
	whole.elapsed = t.elapsed
	for _, p := range apart {
		whole.inner += c.format(out.mark, p.block(apart))
	}
	if t.has(statusFail) {
		whole.status = statusFail
	}
	for _, log := range t.fullLogs {
		if missing := missingLines(log.output, c.format(out.mark, whole)); missing != nil {
			whole.lines = slices.Concat(whole.lines, []string{log.heading}, missing)
		}
	}
	isVerbose := c.verbose && t.name != parallelTests
	if whole.status == statusPass && whole.lines == nil && !isVerbose {
		fmt.Fprint(out, whole.inner)
	} else {
		fmt.Fprint(out, c.format(out.mark, whole))
	}
	c.printAdditions(out, t)
	c.printOwnNotes(out, t)
	out.leaveTest()
}

// missingLines quotes the lines of a test binary's output that a report lacks. Each follows the name of
// the test that has failed last.
func missingLines(output, report string) (missing []string) {
	has := map[string]bool{"": true}
	for line := range strings.Lines(report) {
		has[strings.TrimSpace(line)] = true
	}
	var failure []string
	for line := range strings.Lines(output) {
		switch quoted := quoteOutput(line); {
		case quoted == nil:
		case turn.MatchString(line):
			failure = quoted
		case !has[strings.TrimSpace(line)]:
			missing = append(append(missing, failure...), quoted...)
			failure = nil
		}
	}
	return missing
}

// block returns the part's report, without the output of the subtests that are printed apart.
func (p *part) block(apart []*part) block {
	b := block{report: p.report, name: p.name, elapsed: p.elapsed}
	b.output = ""
	switch {
	case b.status == statusPass && b.lines == nil && (!p.verbose || p.scope.mode == modeParallel):
	case p.scope.mode == modeParallel, p.scope.mode == modeSpec:
		b.lines = append(quoteOutput(p.report.output), b.lines...)
	default:
		b.output = p.ownOutput(apart)
	}
	return b
}

// ownOutput keeps the logs of the part's parents, which may explain its failure, but not their
// verdicts.
func (p *part) ownOutput(apart []*part) string {
	var text strings.Builder
	owner, indent := p.name, ""
	for line := range strings.Lines(p.report.output) {
		if line == noTestsWarning && len(p.scope.omitted) > 0 {
			continue
		}
		match := turn.FindStringSubmatch(line)
		if match != nil && isWithin(match[3], p.test.name) {
			owner = match[3]
			if owner == p.name {
				indent = match[1]
			}
		}
		isApart, hasFailedSubtest := false, false
		for _, other := range apart {
			isApart = isApart || isWithin(owner, other.name) && !isWithin(p.name, other.name)
			hasFailedSubtest = hasFailedSubtest || isWithin(other.name, owner) && other.report.status == statusFail
		}
		if match != nil && hasFailedSubtest {
			line = strings.Replace(line, "--- PASS:", "--- FAIL:", 1)
		}
		isOwn := isWithin(owner, p.name) && !isApart
		explainsFailure := match == nil && p.report.status == statusFail && (!p.verbose || areRelated(owner, p.name))
		if isOwn || explainsFailure {
			text.WriteString(strings.TrimPrefix(line, indent))
		}
	}
	return text.String()
}

// quoteOutput turns a test binary's output into lines of a log, in which no tool sees a verdict.
func quoteOutput(output string) (lines []string) {
	for line := range strings.Lines(output) {
		match := turn.FindStringSubmatch(line)
		switch {
		case match == nil && !isBinaryVerdict(line):
			lines = append(lines, strings.TrimSuffix(line, "\n"))
		case match != nil && match[2] == "--- FAIL:":
			lines = append(lines, match[1]+match[3]+" fails")
		}
	}
	return lines
}

// isBinaryVerdict reports whether a line is about the whole test binary.
func isBinaryVerdict(line string) bool {
	bare := strings.TrimRight(strings.TrimPrefix(line, "\x16"), " \n")
	return bare == "PASS" || bare == "FAIL" || bare == "=== NAME"
}

// format returns a block with the command's verdict and time. mark is as in output.
func (c *command) format(mark string, b block) string {
	var text strings.Builder
	before, verdict, after, unfinished := splitOutput(b.output, b.name, b.status)
	if !c.verbose && verdict == "" && b.name != topLevel(b.name) { // or it would seem to be the previous subtest's
		before, after = nil, before
	}
	if c.verbose && !slices.ContainsFunc(before, func(line string) bool { return strings.Contains(line, "=== RUN   "+b.name+"\n") }) {
		fmt.Fprintf(&text, "%s=== RUN   %s\n", mark, b.name)
	}
	text.WriteString(strings.Join(before, ""))
	if b.status == statusPass && verdict == "--- SKIP:" {
		b.status = "SKIP"
	}
	result := fmt.Sprintf("%s--- %s: %s (%.2fs)\n", mark, b.status, b.name, b.elapsed.Seconds())
	own := ""
	for _, line := range b.lines {
		own += "    " + line + "\n"
	}
	if !c.verbose { // the logs follow the verdict
		text.WriteString(result + strings.Join(after, "") + own)
		for line := range strings.Lines(b.inner) {
			text.WriteString("    " + line)
		}
		return text.String()
	}
	if c.json {
		for _, name := range slices.Backward(unfinished) {
			fmt.Fprintf(&text, "%s--- %s: %s (0.00s)\n", mark, b.status, name)
		}
	}
	text.WriteString(b.inner)
	if own != "" && (len(before) > 1 || b.inner != "") {
		fmt.Fprintf(&text, "%s=== NAME  %s\n", mark, b.name)
	}
	return text.String() + own + result + strings.Join(after, "")
}

// splitOutput divides a test binary's output at the last verdict of a test, and drops that of the
// whole binary. It also returns the subtests that have begun but not ended. status replaces
// an earlier failure under -count, because the command may have excused it.
func splitOutput(text, test, status string) (before []string, verdict string, after, unfinished []string) {
	// The test's own output may lack its last newline.
	text = regexp.MustCompile(`([^\n\x16\x17])(--- (PASS|FAIL|SKIP): `+regexp.QuoteMeta(test)+` \()`).ReplaceAllString(text, "$1\n$2")
	verdictLine := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n") + "\n"
		switch match := framing.FindStringSubmatch(line); {
		case isBinaryVerdict(line):
			continue
		case match == nil:
		case match[2] == test && match[1] != "=== RUN  ":
			if verdict != "" { // under -count
				before, after = slices.Concat(before, after), nil
			}
			verdict, verdictLine = match[1], strings.Replace(line, "--- FAIL:", "--- "+status+":", 1)
			continue
		case match[1] != "=== RUN  ":
			unfinished = slices.DeleteFunc(unfinished, func(name string) bool { return name == match[2] })
		case match[2] != test:
			unfinished = append(unfinished, match[2])
		case verdict != "": // -count runs the test again
			before = slices.Concat(before, []string{verdictLine}, after)
			verdict, after = "", nil
		}
		if verdict == "" {
			before = append(before, line)
		} else {
			after = append(after, line)
		}
	}
	return before, verdict, after, unfinished
}
