package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// emberSavedRuns returns the module's root, and Ember's bugs with their saved runs.
func emberSavedRuns(t *testing.T) (root string, bugs []bug) {
	t.Helper()
	root = emberRoot(t)
	bugs, err := (&cli{}).load()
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

// Replaying the saved runs builds one simulator with all their bugs.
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

// replayer is a simulator that judges a saved run by its seed.
const replayer = `package main

import (
	"os"
	"strings"
)

func fails(file string) bool {
	text, _ := os.ReadFile(file)
	has := func(seed string) bool { return strings.Contains(string(text), "seed "+seed+"\n") }
	return has("1000")
}

func main() {
	verdict := "ok"
	if fails(os.Args[len(os.Args)-1]) {
		verdict = "violation"
	}
	os.Stdout.WriteString("{\"verdict\": \"" + verdict + "\"}")
}
`

func TestHuntReplaysSavedRuns(t *testing.T) {
	longtest.Costly(t)
	longtest.StartsPrograms(t)
	r := runner{root: t.TempDir(), scratch: t.TempDir(), main: "."}
	for name, text := range map[string]string{"go.mod": "module p\n", "main.go": replayer} {
		if err := os.WriteFile(filepath.Join(r.root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// Only the third variant of the first run catches the bug.
	b := bug{name: "planted", check: savedRunCheck, file: "main.go", old: `has("1000")`, new: `has("1000") || has("3")`}
	for name, seed := range map[string]uint64{"catches.sim": 1, "misses.sim": 10, "broken.sim": 1000} {
		script := sim.Script{Program: "p", Version: "1", Scenario: "s", Seed: seed}
		if err := os.WriteFile(filepath.Join(r.root, name), []byte(script.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(r.root)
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
		f, err := r.hunt(&b, search.Range{First: 1, Last: 100})
		if f == nil || f.Caught != c.caught || f.Seeds != 0 || (err != nil) != c.broken {
			t.Errorf("%v: %+v, %v", c.saved, f, err)
		}
	}
}
