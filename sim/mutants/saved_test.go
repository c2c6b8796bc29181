package main

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim/sweep"
)

// emberSavedRuns returns the module's root, and Ember's bugs with their saved runs.
func emberSavedRuns(t *testing.T) (root string, bugs []bug) {
	t.Helper()
	root, err := moduleRoot()
	if err != nil {
		t.Fatal(err)
	}
	bugs, err = (&cli{}).load()
	if err != nil {
		t.Fatal(err)
	}
	if err := findSavedRuns(bugs, filepath.Join(root, savedRuns)); err != nil {
		t.Fatal(err)
	}
	return root, bugs
}

func TestSavedRunsNameBugsThatExist(t *testing.T) {
	root, bugs := emberSavedRuns(t)
	saved, err := readSavedRuns(filepath.Join(root, savedRuns))
	if err != nil || len(saved) == 0 {
		t.Fatalf("no saved run names a bug: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(saved)) {
		if _, err := named(bugs, []string{name}); err != nil {
			t.Errorf("%s: %v", saved[name], err)
		}
	}
}

func TestBugsHaveTheSavedRunsThatTheyRelyOn(t *testing.T) {
	_, bugs := emberSavedRuns(t)
	for _, b := range bugs {
		if b.check == savedRunCheck && len(b.saved) == 0 {
			t.Errorf("no saved run has the line %q", "# catches: "+b.name)
		}
	}
}

// Repairing saved runs builds one simulator with all their bugs.
func TestBugsOfSavedRunsShareOneSimulator(t *testing.T) {
	root, bugs := emberSavedRuns(t)
	s := switched{root: root, edits: map[string][]insertion{}, bugs: map[string]bool{}}
	for _, b := range withSavedRuns(bugs) {
		switch planted, err := s.plant(&b); {
		case err != nil:
			t.Error(err)
		case !planted:
			t.Errorf("%s does not lie within one function", b.name)
		}
	}
}

var acceptedByLine = regexp.MustCompile(`(?m)^# accepted-by: (.*)$`)

// A run that guards a deleted check against a false alarm guards nothing.
func TestSavedRunsNameChecksThatExist(t *testing.T) {
	root, _ := emberSavedRuns(t)
	source := sourceOf(t, filepath.Join(root, "sim", "cluster"))
	paths, err := filepath.Glob(filepath.Join(root, savedRuns, "*.sim"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("there are no saved runs: %v", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range acceptedByLine.FindAllSubmatch(text, -1) {
			if check := string(match[1]); !strings.Contains(source, `"`+check+`"`) {
				t.Errorf("%s: sim/cluster has no check %q", filepath.Base(path), check)
			}
		}
	}
}

// sourceOf returns the text of all Go files under a directory, except for tests.
func sourceOf(t *testing.T, directory string) string {
	t.Helper()
	var source strings.Builder
	err := filepath.WalkDir(directory, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		source.Write(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return source.String()
}

// replayer is a simulator that judges a saved run by its name.
const replayer = `package main

import "os"

func fails(file string) bool { return file == "broken.sim" }

func main() {
	verdict := "ok"
	if fails(os.Args[len(os.Args)-1]) {
		verdict = "violation"
	}
	os.Stdout.WriteString("{\"verdict\": \"" + verdict + "\"}")
}
`

func TestHuntReplaysSavedRuns(t *testing.T) {
	r := runner{root: t.TempDir(), scratch: t.TempDir(), main: "."}
	for name, text := range map[string]string{"go.mod": "module p\n", "main.go": replayer} {
		if err := os.WriteFile(filepath.Join(r.root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b := bug{name: "planted", check: savedRunCheck, file: "main.go", old: `== "broken.sim"`, new: `!= "misses.sim"`}
	if err := r.build([]bug{b}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		saved          []string
		caught, broken bool
	}{
		{saved: []string{"misses.sim", "catches.sim"}, caught: true},
		{saved: []string{"misses.sim"}},
		{saved: []string{"broken.sim"}, broken: true},
	} {
		b.saved = c.saved
		f, err := r.hunt(&b, sweep.Range{First: 1, Last: 100})
		if f == nil || f.Caught != c.caught || f.Seeds != 0 || (err != nil) != c.broken {
			t.Errorf("%v: %+v, %v", c.saved, f, err)
		}
	}
}
