package tidy

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// textFiles lists the extensions of the files that are checked. All files in .ci are checked too.
var textFiles = []string{
	".conf", ".css", ".csv", ".go", ".html", ".js", ".json", ".md", ".mod", ".s", ".sh", ".txt", ".yaml", ".yml",
}

// unwatched directories hold generated files, or break the rules on purpose.
var unwatched = []string{".git", "node_modules", "bench/out", "internal/checks/tidy/testdata"}

// The words are split so that this file does not break its own rule.
var (
	unfinished  = regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME)\b`)
	machinePath = regexp.MustCompile(`(^|[^\w.}*~-])(/(home|Users|root|tmp|work)/\w|[A-Z]:\\Users\\)`)
)

// walkTexts calls visit with the relative path of every text file, also in hidden directories and
// in nested modules.
func (m *module) walkTexts(visit func(name string) error) error {
	root := m.root
	return filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		relative, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		relative = filepath.ToSlash(relative)
		if entry.IsDir() {
			if slices.Contains(unwatched, relative) || slices.Contains(unwatched, entry.Name()) {
				return fs.SkipDir
			}
			return nil
		}
		if slices.Contains(textFiles, path.Ext(relative)) || strings.HasPrefix(relative, ".ci/") {
			return visit(relative)
		}
		return nil
	})
}

func (c *checker) checkText(name string) error {
	text, err := os.ReadFile(c.module.absolute(name))
	if err != nil {
		return err
	}
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		if word := unfinished.FindString(line); word != "" {
			c.report(name, number, RuleUnfinished, "%s: finish it, or state the limit in the documentation", word)
		}
		if machinePath.MatchString(line) {
			c.report(name, number, RuleMachinePath,
				"a path of a developer's machine: use a path relative to the repository, or create a temporary directory")
		}
	}
	return nil
}
