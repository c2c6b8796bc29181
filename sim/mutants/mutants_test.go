package main

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim/search"
)

// emberRoot returns the module's directory. Unlike moduleRoot, it does not run the go command.
func emberRoot(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// A change to code that a bug quotes must update the bug.
func TestEveryBugApplies(t *testing.T) {
	bugs, err := (&cli{}).load()
	if err != nil {
		t.Fatal(err)
	}
	if len(bugs) < 25 {
		t.Errorf("only %d bugs were loaded", len(bugs))
	}
	root := emberRoot(t)
	descriptions := map[string]string{}
	for _, b := range bugs {
		source, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(b.file)))
		if err != nil {
			t.Errorf("%s: %v", b.name, err)
			continue
		}
		if _, err := b.apply(string(source)); err != nil {
			t.Error(err)
		}
		if other, seen := descriptions[b.description]; seen {
			t.Errorf("%s and %s have the same description", b.name, other)
		}
		descriptions[b.description] = b.name
	}
}

func TestShardsDivideTheBugs(t *testing.T) {
	all, err := (&cli{}).load()
	if err != nil {
		t.Fatal(err)
	}
	tried := map[string]int{}
	for i := range uint64(10) {
		bugs, err := (&cli{Shard: search.Shard{Index: i + 1, Count: 10}}).choose(all)
		if err != nil || len(bugs) < len(all)/10 {
			t.Fatalf("shard %d has %d of %d bugs: %v", i+1, len(bugs), len(all), err)
		}
		for _, b := range bugs {
			tried[b.name]++
		}
	}
	for _, b := range all {
		if tried[b.name] != 1 {
			t.Errorf("%s is in %d shards", b.name, tried[b.name])
		}
	}
}

const sample = `A description.
caught-by: linearizability
file: core/node.go
-- old --
	a := 1
-- new --
	a := 2
`

func TestParseBug(t *testing.T) {
	b, err := parseBug("sample", sample)
	if err != nil {
		t.Fatal(err)
	}
	want := bug{
		name: "sample", description: "A description.", check: "linearizability", file: "core/node.go",
		old: "\ta := 1", new: "\ta := 2",
	}
	if !reflect.DeepEqual(b, want) {
		t.Errorf("got %+v\nwant %+v", b, want)
	}
	got, err := b.apply("func f() {\n\ta := 1\n}\n")
	if err != nil || got != "func f() {\n\ta := 2\n}\n" {
		t.Errorf("applied: %q, %v", got, err)
	}
	for _, source := range []string{"", "\ta := 1\n\ta := 1\n"} {
		if _, err := b.apply(source); err == nil {
			t.Errorf("the bug was applied to %q", source)
		}
	}
}

func TestEmptyReplacementRemovesText(t *testing.T) {
	b, err := parseBug("sample", strings.Replace(sample, "\ta := 2\n", "", 1))
	if err != nil || b.new != "" {
		t.Errorf("got %q, %v", b.new, err)
	}
}

func TestParseBugRejectsBadFiles(t *testing.T) {
	for _, change := range [][2]string{
		{"-- old --", "-- before --"}, {"-- new --", "-- after --"}, {"file:", "place:"},
		{"file: core/node.go\n", ""}, {"a := 2", "a := 1"}, {"caught-by: linearizability\n", ""}, {"caught-by:", "test: ./core\ncaught-by:"},
		{"caught-by: linearizability\n", "test: ./core\n"}, {"caught-by:", "lacks: a workload\ncaught-by:"}, {"caught-by:", "because: it is so\ncaught-by:"},
		{"caught-by: linearizability", "caught-alone-by: any"},
		{"caught-by:", "run: TestSum\ncaught-by:"}, {"caught-by: linearizability", "caught-by: saved run\nscenario: lossy"},
	} {
		if b, err := parseBug("sample", strings.Replace(sample, change[0], change[1], 1)); err == nil {
			t.Errorf("%q for %q gives %+v", change[1], change[0], b)
		}
	}
}

const function = `package p

func (s *store) find(key []byte, _ int, more ...string) (found bool) {
	if len(key) == 0 {
		return false
	}
	return s.table[string(key)]
}

func sum(a int) { total += a }

const limit = 5
`

// A bug within a function becomes a copy of the function, which runs only if the bug is selected.
func TestSwitchedBugs(t *testing.T) {
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "p.go"), []byte(function), 0o600); err != nil {
		t.Fatal(err)
	}
	s := switched{root: root, edits: map[string][]insertion{}, bugs: map[string]bool{}}
	for _, c := range []struct {
		bug
		planted bool
	}{
		{bug{name: "empty", file: "p.go", old: "return false", new: "return true"}, true},
		{bug{name: "all", file: "p.go", old: "\tif len(key) == 0 {\n\t\treturn false\n\t}\n", new: ""}, true},
		{bug{name: "sum", file: "p.go", old: "+= a", new: "-= a"}, true},
		// needs its own binary
		{bug{name: "limit", file: "p.go", old: "limit = 5", new: "limit = 4"}, false},
	} {
		if planted, err := s.plant(&c.bug); err != nil || planted != c.planted {
			t.Errorf("%s: planted %v, %v", c.name, planted, err)
		}
	}
	got := insert(function, s.edits["p.go"])
	for _, part := range []string{
		`if plantedBug == "empty" { return s.find_bug0(key, *new(int), more...) }`, `if plantedBug == "all" { return s.find_bug1(`,
		"func (s *store) find_bug0(key []byte, _ int, more ...string) (found bool) {\n\tif len(key) == 0 {\n\t\treturn true",
		"func (s *store) find_bug1(key []byte, _ int, more ...string) (found bool) {\n\treturn s.table",
		`if plantedBug == "sum" { sum_bug2(a); return }`, "func sum_bug2(a int) { total -= a }",
	} {
		if !strings.Contains(got, part) {
			t.Errorf("%s\nis not in\n%s", part, got)
		}
	}
}

func TestBugsAreChosenByNameOrPattern(t *testing.T) {
	all := []bug{{name: "a-1"}, {name: "a-2"}, {name: "b"}}
	for pattern, want := range map[string]int{"a-*": 2, "b": 1, "a": 0, "c*": 0} {
		if chosen, err := named(all, []string{pattern}); len(chosen) != want || (err != nil) != (want == 0) {
			t.Errorf("%q chooses %d bugs, want %d: %v", pattern, len(chosen), want, err)
		}
	}
}
