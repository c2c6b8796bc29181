package tidy

import (
	"bufio"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// TestFixture runs the rules on testdata/module. Exactly the lines with a "want" comment must be
// reported, and each rule must be broken at least once.
func TestFixture(t *testing.T) {
	longtest.StartsPrograms(t)
	root := t.TempDir()
	if err := os.CopyFS(root, os.DirFS("testdata/module")); err != nil {
		t.Fatal(err)
	}
	wanted := readWanted(t, root)
	addGenerated(t, root, wanted)

	if !longtest.Enabled() {
		// This line fails to compile only for 32 bits, which the small size leaves out.
		delete(wanted, expectation("core/slots/narrow.go", 6, RulePlatform))
	}

	findings, err := Check(root, longtest.Enabled())
	if err != nil {
		t.Fatal(err)
	}
	broken := map[Rule]bool{}
	for _, f := range findings {
		broken[f.Rule] = true
		key := expectation(f.File, f.Line, f.Rule)
		if !wanted[key] {
			t.Errorf("false alarm: %s", f)
		}
		delete(wanted, key)
	}
	for _, missed := range slices.Sorted(maps.Keys(wanted)) {
		t.Errorf("not reported: %s", missed)
	}
	for _, rule := range Rules() {
		if !broken[rule] {
			t.Errorf("the fixture never breaks the rule %s", rule)
		}
	}
}

func expectation(file string, line int, rule Rule) string {
	return fmt.Sprintf("%s:%d %s", file, line, rule)
}

// wantPattern matches "// want rule rule" and, for the line that is n below or above, "// want+n
// rule".
var wantPattern = regexp.MustCompile(`// want([+-]\d+)?((?: [a-z-]+)+)$`)

func readWanted(t *testing.T, root string) map[string]bool {
	wanted := map[string]bool{}
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		file, err := os.Open(filepath.Join(root, name))
		if err != nil {
			return err
		}
		defer file.Close()
		lines := bufio.NewScanner(file)
		for number := 1; lines.Scan(); number++ {
			match := wantPattern.FindStringSubmatch(lines.Text())
			if match == nil {
				continue
			}
			distance, _ := strconv.Atoi(match[1])
			for _, rule := range strings.Fields(match[2]) {
				wanted[expectation(name, number+distance, Rule(rule))] = true
			}
		}
		return lines.Err()
	})
	if err != nil {
		t.Fatal(err)
	}
	return wanted
}

// addGenerated adds the files that cannot be committed, because the rules forbid their words.
func addGenerated(t *testing.T, root string, wanted map[string]bool) {
	files := map[string]string{
		"docs/notes.md":            "First.\n" + "TO" + "DO: the rest.\nA mastodon is no to" + "do.\n",
		".ci/run":                  "cd /" + "root/ember\ncd \"${ROOT}/tmp/x\" ./home/x\n",
		"core/wire/testdata/a.txt": "open /" + "home/someone/a.txt\nhttps://example.com/home/someone\n",
	}
	for name, text := range files {
		path := filepath.Join(root, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	wanted[expectation("docs/notes.md", 2, RuleUnfinished)] = true
	wanted[expectation(".ci/run", 1, RuleMachinePath)] = true
	wanted[expectation("core/wire/testdata/a.txt", 1, RuleMachinePath)] = true
}

// A pattern that matches nothing is left over from a move, and its rule no longer applies.
func TestPatternsMatchPackages(t *testing.T) {
	m, err := load(repository)
	if err != nil {
		t.Fatal(err)
	}
	patterns := slices.Concat(framework, tools, reviewed, reviewedImports)
	for _, s := range deterministic {
		patterns = append(patterns, s.packages)
		for _, name := range s.files {
			if _, err := os.Stat(filepath.Join(repository, s.packages, name)); err != nil {
				t.Error(err)
			}
		}
	}
	for _, b := range boundaries {
		patterns = slices.Concat(patterns, b.packages, b.forbidden)
	}
	for _, pattern := range patterns {
		pattern = strings.TrimPrefix(pattern, "!")
		found := slices.ContainsFunc(m.packages, func(p *goPackage) bool { return matches(pattern, p.dir) })
		if ours := isStandard(pattern); ours && !found {
			t.Errorf("no package matches %s", pattern)
		}
	}
}

func TestPatterns(t *testing.T) {
	for _, test := range []struct {
		pattern, name string
		want          bool
	}{
		{"core", "core", true},
		{"core", "core/wire", false},
		{"core/**", "core", true},
		{"core/**", "core/wire/deep", true},
		{"core/**", "corelation", false},
		{"net/netip", "net", false},
		{"**", ".", true},
	} {
		if got := matches(test.pattern, test.name); got != test.want {
			t.Errorf("matches(%q, %q) = %v", test.pattern, test.name, got)
		}
	}
}
