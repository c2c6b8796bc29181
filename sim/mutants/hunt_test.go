package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// A test that is renamed must be renamed in the bugs that it catches.
func TestEveryRunHeaderSelectsATest(t *testing.T) {
	bugs, err := (&cli{}).load()
	if err != nil {
		t.Fatal(err)
	}
	root := emberRoot(t)
	tests := map[string][]string{}
	for _, b := range bugs {
		if b.run == "" {
			continue
		}
		if tests[b.test] == nil {
			tests[b.test] = testsIn(t, filepath.Join(root, b.test))
		}
		topLevel, _, _ := strings.Cut(b.run, "/")
		if !slices.ContainsFunc(tests[b.test], regexp.MustCompile(topLevel).MatchString) {
			t.Errorf("%s: no test of %s matches %s", b.name, b.test, topLevel)
		}
	}
}

var testDeclaration = regexp.MustCompile(`(?m)^func (Test\w+)\(`)

// testsIn returns the names of the tests in a directory.
func testsIn(t *testing.T, directory string) []string {
	files, err := filepath.Glob(filepath.Join(directory, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range testDeclaration.FindAllSubmatch(source, -1) {
			names = append(names, string(match[1]))
		}
	}
	return names
}

const testsOfSum = `package p

import "testing"

func TestSum(t *testing.T) {
	if sum(1, 2) != 3 {
		t.Fail()
	}
}

func TestZero(t *testing.T) {
	if sum(1, 0) != 1 {
		t.Fail()
	}
}

func TestBroken(t *testing.T) { t.Fail() }
`

func TestOnlyATestThatPassesWithoutTheBugCatchesIt(t *testing.T) {
	longtest.StartsPrograms(t)
	root, err := filepath.EvalSymlinks(t.TempDir()) // an overlay names files by their real paths
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"go.mod": "module p\n", "p.go": "package p\n\nfunc sum(a, b int) int { return a + b }\n", "p_test.go": testsOfSum,
	} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r := runner{root: root, scratch: t.TempDir(), baselines: &baselines{outcomes: map[baselineKey]outcome{}}}
	for _, c := range []struct {
		run, new string
		caught   bool
		err      string
	}{
		{run: "TestSum", new: "a - b", caught: true},
		{run: "TestZero", new: "a - b"},
		{run: "", new: "a - b", err: "fail without the bug too: TestBroken"},
		{run: "TestSum", new: "a - c", err: "do not build"},
	} {
		f, err := r.huntByTests(&bug{name: "minus", test: ".", run: c.run, file: "p.go", old: "a + b", new: c.new})
		if caught := f != nil && f.Caught; caught != c.caught {
			t.Errorf("%q with the tests %q: caught is %v", c.new, c.run, caught)
		}
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%q with the tests %q: got the error %v, want %q", c.new, c.run, err, c.err)
		}
	}
}
