package gotest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/internal/textfile"
)

// A baseline lists known failures, which do not fail the command.
type baseline struct {
	path    string
	text    string
	entries map[string][]entry // by import path
	// grows is set by -write-baseline, which makes every failure a known one.
	grows bool
}

// An entry is a line of the baseline, without the package that begins it.
type entry struct {
	finding
	// ending is someSeeds, everySeed or empty.
	ending string
}

const (
	// someSeeds ends the line of a flaky test. It does not allow the test to fail with every seed, or
	// in every plain run, because that is a new bug.
	someSeeds = " with some seeds"
	// everySeed ends the line of a test that always fails in a simulation. It allows nothing in a plain run.
	everySeed = " with every seed"
)

func (e entry) String() string { return e.test + " " + e.kind + e.ending }

func parseEntry(test, rest string) entry {
	for _, ending := range []string{someSeeds, everySeed} {
		if kind, found := strings.CutSuffix(rest, ending); found {
			return entry{finding{test, kind}, ending}
		}
	}
	e := entry{finding: finding{test, rest}}
	if e.needsEverySeed() {
		e.ending = someSeeds
	}
	return e
}

// needsEverySeed reports whether only a line that ends in everySeed allows the finding with every seed.
// A line without an ending may be that of a flaky test, and must not hide that the test now always fails.
func (f finding) needsEverySeed() bool {
	return f.kind != kindPlainFailure && f.kind != kindPlainCrash && !strings.HasPrefix(f.kind, kindLeak)
}

// allows reports whether the line is one for a finding.
func (e entry) allows(f finding) bool {
	if f.kind == kindPlainFailure && e.kind == kindFailure && e.ending != everySeed {
		return e.test == f.test
	}
	return e.covers(f)
}

const baselineHeader = "# Known failures for embersim test -baseline: package, test, kind. Delete a line once it is fixed.\n"

func (b *baseline) read() error {
	if b.path == "" {
		return nil
	}
	text, err := textfile.ReadFile(b.path)
	if b.grows && errors.Is(err, fs.ErrNotExist) {
		text, err = []byte(baselineHeader), nil
	}
	if err != nil {
		return fmt.Errorf("the baseline: %w", err)
	}
	b.text, b.entries = string(text), map[string][]entry{}
	for i, line := range strings.Split(b.text, "\n") {
		line = strings.ReplaceAll(line, "\t", " ")
		line, _, _ = strings.Cut(" "+line, " #") // the name of a subtest may have a # too
		switch words := strings.Fields(line); len(words) {
		case 0:
		case 1, 2:
			return fmt.Errorf("%s:%d: want a package, a test and a kind of failure", b.path, i+1)
		default:
			b.entries[words[0]] = append(b.entries[words[0]], parseEntry(words[1], strings.Join(words[2:], " ")))
		}
	}
	if b.grows { // a wrong path must not waste a search
		return b.write(nil)
	}
	return nil
}

// has reports whether the file has a line for a finding, with some seeds or with all.
func (b *baseline) has(p *testPackage, f finding) bool {
	return slices.ContainsFunc(b.entries[p.ImportPath], func(e entry) bool { return e.covers(f) })
}

// isKnown reports whether the baseline allows a finding, and records it if so. It calls isConstant only
// if that decides, because the answer may take further runs. What -write-baseline has added counts as
// it will in the next command.
func (t *test) isKnown(f finding, isConstant func(finding) bool) bool {
	entries := slices.Concat(t.command.baseline.entries[t.pkg.ImportPath], t.inherited, t.addedEntries())
	entries = slices.DeleteFunc(entries, func(e entry) bool { return !e.allows(f) })
	allowsAlways := slices.ContainsFunc(entries, func(e entry) bool { return e.ending != someSeeds })
	if len(entries) == 0 || !allowsAlways && isConstant(f) {
		return false
	}
	t.recordKnown(f)
	return true
}

func (t *test) recordKnown(f finding) {
	if !isCovered(f, t.known) {
		t.known = append(t.known, f)
	}
}

// An addition has the new lines for one failure, and the report that it would have had.
type addition struct {
	entries []entry
	report  []string
}

// addToBaseline makes the findings of a report known ones.
func (t *test) addToBaseline(r report, isConstant func(finding) bool) {
	a := addition{report: append(quoteOutput(r.output), r.lines...)}
	for _, f := range r.findings {
		e := entry{finding: f}
		if !isConstant(f) {
			e.ending = someSeeds
		} else if f.needsEverySeed() {
			e.ending = everySeed
		}
		a.entries = append(a.entries, e)
		t.recordKnown(f)
	}
	t.additions = append(t.additions, a)
}

func (t *test) addedEntries() (entries []entry) {
	for _, a := range t.additions {
		entries = append(entries, a.entries...)
	}
	return entries
}

// printAdditions prints no verdict, because tools would take it for a failure of the command.
func (c *command) printAdditions(out *output, t *test) {
	for _, a := range t.additions {
		for _, e := range a.entries {
			fmt.Fprintln(out, "new in the baseline:", e)
		}
		for _, line := range a.report {
			fmt.Fprintln(out, "    "+line)
		}
	}
}

// newLines returns the lines that -write-baseline adds for some tests.
func newLines(tests []*test) (lines []string) {
	for _, t := range tests {
		for _, e := range t.addedEntries() {
			lines = append(lines, fmt.Sprintln(t.pkg.ImportPath, e))
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// write adds lines to the file. It removes none, because a rare failure does not show in each search.
func (b *baseline) write(lines []string) error {
	return os.WriteFile(b.path, []byte(strings.TrimSuffix(b.text, "\n")+"\n"+strings.Join(lines, "")), 0o644)
}

// describe says for each of a test's known failures whether it has happened.
func (b *baseline) describe(t *test) (notes []string) {
	for _, f := range t.known {
		notes = append(notes, fmt.Sprintf("%s fails as the baseline allows (%s)", f.test, f.kind))
	}
	for _, e := range b.entries[t.pkg.ImportPath] {
		hasHappened := isCovered(e.finding, t.known) || slices.ContainsFunc(t.known, e.allows) || isCovered(e.finding, t.findings)
		if isWithin(e.test, t.name) && !hasHappened {
			notes = append(notes, fmt.Sprintf("%s is in the baseline (%s), but these seeds do not show that", e.test, e.kind))
		}
	}
	return notes
}
