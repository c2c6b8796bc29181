package core

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// TestDataDriven runs the files of each subject in testdata. testdata/README.md has their syntax.
func TestDataDriven(t *testing.T) {
	t.Parallel()
	otherFormats := []string{"differential", "ember", "fuzz", "rapid", "redis"}
	entries, err := os.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if entry.IsDir() && !slices.Contains(otherFormats, entry.Name()) {
			t.Run(entry.Name(), func(t *testing.T) { datadriven.Walk(t, filepath.Join("testdata", entry.Name()), runTestFile) })
		}
	}
}

// testLine is one line of input, with the pattern that its result must match.
type testLine struct{ position, text, want string }

// testSection is a test, or the steps that several tests share.
type testSection struct {
	name  string
	lines []testLine
	// variants has a row of values for each run, and variables the names of the columns.
	variables []string
	variants  [][]string
}

func runTestFile(t *testing.T, path string) {
	t.Parallel()
	tests, shared := parseSections(t, readTestLines(t, path))
	for _, test := range tests {
		for _, values := range test.variants {
			t.Run(strings.Join(append([]string{test.name}, values...), "/"), func(t *testing.T) {
				test.run(t, shared, values)
			})
		}
	}
}

// declaration matches the lines whose result is never compared.
var declaration = regexp.MustCompile(`^(test|steps|each|define|let)? `)

// readTestLines pairs the last lines of each block with its results. The lines run later, because
// a test may have several variants. So -rewrite changes nothing.
func readTestLines(t testing.TB, path string) (lines []testLine) {
	datadriven.RunTestAny(t, path, func(t testing.TB, d *datadriven.TestData) string {
		first, _ := strconv.Atoi(strings.TrimPrefix(d.Pos, path+":"))
		var block []testLine
		for i, text := range strings.Split(d.String(), "\n") {
			if text != "" && text[0] != '#' {
				block = append(block, testLine{fmt.Sprint(path, ":", first+i), text, "OK"})
			}
		}
		results := slices.Collect(strings.Lines(d.Expected))
		if len(results) > len(block) {
			d.Fatalf(t, "%d results for %d lines", len(results), len(block))
		}
		for i, want := range results {
			line := &block[len(block)-len(results)+i]
			line.want = strings.TrimSpace(want)
			if line.want != "OK" && declaration.MatchString(line.text) {
				t.Fatalf("%s: the line has no result to compare with %s", line.position, line.want)
			}
		}
		lines = append(lines, block...)
		return d.Expected
	})
	return lines
}

func parseSections(t testing.TB, lines []testLine) (tests []*testSection, shared map[string]*testSection) {
	shared = map[string]*testSection{}
	var section *testSection
	for i := 0; i < len(lines); i++ {
		switch verb, rest, _ := strings.Cut(lines[i].text, " "); {
		case verb == "test":
			section = &testSection{name: rest, variants: [][]string{nil}}
			tests = append(tests, section)
		case verb == "steps":
			section = &testSection{name: rest}
			if shared[rest] != nil {
				t.Fatalf("%s: the file already has these steps", lines[i].position)
			}
			shared[rest] = section
		case section == nil:
			t.Fatalf("%s: the line is outside a test", lines[i].position)
		case verb == "each":
			names, list, _ := strings.Cut(rest, ":")
			rows := slices.Collect(slices.Chunk(tableCells(list), 1))
			for ; i+1 < len(lines) && lines[i+1].text[0] == ' '; i++ {
				rows = append(rows, tableCells(lines[i+1].text))
			}
			if !section.vary(tableCells(names), rows) {
				t.Fatalf("%s: a test needs a value for each of %s", lines[i].position, names)
			}
		default:
			section.lines = append(section.lines, lines[i])
		}
	}
	checkVariantNames(t, lines, tests)
	return tests, shared
}

// tableCells splits "a | b", and expands a range such as "0..9".
func tableCells(row string) (cells []string) {
	var first, last int
	if _, err := fmt.Sscanf(row, "%d..%d", &first, &last); err == nil {
		for i := first; i <= last; i++ {
			cells = append(cells, strconv.Itoa(i))
		}
	} else if row != "" {
		for cell := range strings.SplitSeq(row, " | ") {
			cells = append(cells, strings.TrimSpace(cell))
		}
	}
	return cells
}

// vary combines each variant with each row. It reports whether the rows fit the variables.
func (s *testSection) vary(variables []string, rows [][]string) bool {
	var product [][]string
	for _, variant := range s.variants {
		for _, row := range rows {
			if len(row) != len(variables) {
				return false
			}
			product = append(product, slices.Concat(variant, row))
		}
	}
	s.variables = append(s.variables, variables...)
	s.variants = product
	return len(product) > 0
}

// checkVariantNames finds a misspelt "if", whose line would never run.
func checkVariantNames(t testing.TB, lines []testLine, tests []*testSection) {
	var values []string
	for _, test := range tests {
		values = append(values, slices.Concat(test.variants...)...)
	}
	for _, line := range lines {
		head, _, _ := strings.Cut(line.text, ": ")
		verb, value, _ := strings.Cut(head, " ")
		if (verb == "if" || verb == "unless") && !slices.Contains(values, value) {
			t.Fatalf("%s: no variant has the value %q", line.position, value)
		}
	}
}

// testRunner runs one variant of a data-driven test.
type testRunner struct {
	t         testing.TB
	shared    map[string]*testSection
	variant   []string
	variables map[string]string

	group *testGroup
	// manual is set if no message is delivered and no log is synced until the test says so.
	manual bool
	// size is the number of nodes, and busOf returns the layout's i-th address.
	size  int
	busOf func(i int) netip.AddrPort
	// started has the options from the start line, for the restarts of each node.
	started []Options
	// first is the index of n1.
	first int

	// clients has the names of each boot's connections, by their IDs. A closed one keeps its ID.
	clients map[*harness][]string
	// slotKeys maps each hash tag in use to its name, such as {5}.
	slotKeys map[string]string
	copies   map[string]diskCopy
	// unloaded has the data logs of the nodes that are still loading.
	unloaded map[int][]string
	stopped  map[int]bool
	// saves counts the calls of Options.SaveDiscarded.
	saves int
}

func newTestRunner(t testing.TB) *testRunner {
	return &testRunner{
		t: t, variables: map[string]string{}, slotKeys: map[string]string{},
		clients: map[*harness][]string{}, copies: map[string]diskCopy{}, unloaded: map[int][]string{}, stopped: map[int]bool{},
	}
}

func (s *testSection) run(t testing.TB, shared map[string]*testSection, variant []string) {
	r := newTestRunner(t)
	r.shared, r.variant = shared, variant
	for i, name := range s.variables {
		r.variables[name] = variant[i]
	}
	r.runLines(s.lines)
}

func (r *testRunner) runLines(lines []testLine) {
	var current testLine
	defer func() {
		if current.text != "" { // also after a panic
			r.t.Logf("%s: %s", current.position, current.text)
		}
	}()
	for _, current = range lines {
		r.runLine(current.text, current.want)
		if r.t.Failed() {
			r.t.FailNow()
		}
	}
	current = testLine{}
}

func (r *testRunner) runLine(text, want string) {
	verb, rest, _ := strings.Cut(text, " ")
	argument, body, _ := strings.Cut(rest, ": ")
	switch verb {
	case "if", "unless":
		if slices.Contains(r.variant, argument) == (verb == "if") {
			r.runLine(body, want)
		}
	case "repeat":
		for i := range r.number(r.expand(argument)) {
			r.variables["$i"] = strconv.Itoa(i)
			r.runLine(body, want)
		}
	case "define":
		name, value, _ := strings.Cut(rest, " as ")
		r.variables[name] = r.expand(value)
	case "let":
		name, source, _ := strings.Cut(rest, " be ")
		if source = r.expand(source); strings.Contains(source, " ") {
			r.variables[name] = r.mustReply(source)
		} else {
			r.variables[name] = r.state(source)[0]
		}
	default:
		want = r.expand(want)
		if got := r.execute(r.expand(text), want); !matchesResult(got, want) {
			r.t.Fatalf("\n got: %.2000s\nwant: %s", got, want)
		}
	}
}

var variableName = regexp.MustCompile(`\$[a-z]+(\+\d+)?`)

func (r *testRunner) expand(text string) string {
	return variableName.ReplaceAllStringFunc(text, func(word string) string {
		name, addend, isSum := strings.Cut(word, "+")
		value := named(r, "variable", r.variables, name)
		if isSum {
			return strconv.Itoa(r.number(value) + r.number(addend))
		}
		return value
	})
}

// named looks up a word of the test, which must be known.
func named[V any](r *testRunner, kind string, known map[string]V, name string) V {
	value, ok := known[name]
	if !ok {
		r.t.Fatalf("unknown %s %q: want one of %q", kind, name, slices.Sorted(maps.Keys(known)))
	}
	return value
}

func (r *testRunner) number(word string) int {
	n, err := strconv.Atoi(word)
	if err != nil {
		r.t.Fatal(err)
	}
	return n
}

func (r *testRunner) duration(word string) time.Duration {
	d, err := time.ParseDuration(word)
	if err != nil {
		r.t.Fatal(err)
	}
	return d
}

// matchesResult compares a result with a pattern, in which "..." stands for any text.
func matchesResult(got, pattern string) bool {
	if one, other, ok := strings.Cut(pattern, " || "); ok {
		return matchesResult(got, one) || matchesResult(got, other)
	}
	if one, other, ok := strings.Cut(pattern, " && "); ok {
		return matchesResult(got, one) && matchesResult(got, other)
	}
	if negated, ok := strings.CutPrefix(pattern, "not "); ok {
		return !matchesResult(got, negated)
	}
	parts := strings.Split(pattern, "...")
	if len(parts) == 1 {
		return got == pattern
	}
	rest, ok := strings.CutPrefix(got, parts[0])
	for i := 1; ok && i < len(parts)-1; i++ {
		_, rest, ok = strings.Cut(rest, parts[i])
	}
	return ok && strings.HasSuffix(rest, parts[len(parts)-1])
}
