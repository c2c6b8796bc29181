package overlay

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

// A source is a standard library that is being edited. It collects errors, so that a new release of
// Go shows all the edits that no longer match.
type source struct {
	original fs.FS
	files    map[string]string // the changed and added files
	err      error
}

func (s *source) failf(format string, args ...any) {
	s.err = errors.Join(s.err, fmt.Errorf(format, args...))
}

func (s *source) read(file string) string {
	if text, changed := s.files[file]; changed {
		return text
	}
	text, err := fs.ReadFile(s.original, file)
	s.err = errors.Join(s.err, err)
	return string(text)
}

// containing returns the files that match pattern and contain text, without tests. It reports an
// error if there is none.
func (s *source) containing(text string, patterns ...string) (files []string) {
	for _, pattern := range patterns {
		matches, err := fs.Glob(s.original, pattern)
		s.err = errors.Join(s.err, err)
		for _, file := range matches {
			if !strings.HasSuffix(file, "_test.go") && strings.Contains(s.read(file), text) {
				files = append(files, file)
			}
		}
	}
	if len(files) == 0 {
		s.failf("no file in %s has %q", patterns, text)
	}
	return files
}

// replace replaces the first old after the first anchor. In replacement, § stands for old.
func (s *source) replace(file, anchor, old, replacement string) {
	before, after, found := strings.Cut(s.read(file), anchor)
	after = anchor + after
	if !found || !strings.Contains(after, old) {
		s.failf("%s has no %q after %q", file, old, anchor)
		return
	}
	s.files[file] = before + strings.Replace(after, old, strings.ReplaceAll(replacement, "§", old), 1)
	s.importFor(file, replacement)
}

// replaceAll replaces every old in a file. In replacement, § stands for old.
func (s *source) replaceAll(file, old, replacement string) {
	text := s.read(file)
	if !strings.Contains(text, old) {
		s.failf("%s has no %q", file, old)
	}
	s.files[file] = strings.ReplaceAll(text, old, strings.ReplaceAll(replacement, "§", old))
	s.importFor(file, replacement)
}

// prepend inserts statements at the start of the function whose declaration begins with "func " and
// then signature.
func (s *source) prepend(file, signature, statements string) {
	_, body, _ := strings.Cut(s.read(file), "\nfunc "+signature)
	declaration, _, _ := strings.Cut(body, "\n")
	brace := "{\n"
	if strings.Contains(declaration, "{ ") { // the function is on one line, or was edited
		brace = "{ "
	}
	s.replace(file, "\nfunc "+signature, brace, "{ "+statements+";"+brace[1:])
}

// append inserts statements at the end of such a function, which must have several lines. They do
// not run if it returns earlier.
func (s *source) append(file, signature, statements string) {
	s.replace(file, "\nfunc "+signature, "\n}\n", "\n"+statements+" }\n")
}

var packageClause = regexp.MustCompile(`(?m)^package \w+`)

// importFor adds the imports that the code of an edit needs.
func (s *source) importFor(file, code string) {
	for _, needed := range []struct{ use, path string }{{"runtime.Ember", "runtime"}, {"emberabi.", "internal/emberabi"}} {
		if !strings.Contains(code, needed.use) {
			continue
		}
		text, quoted := s.files[file], `"`+needed.path+`"`
		isImported := strings.Contains(text, "import "+quoted) || strings.Contains(text, "\n\t"+quoted+"\n")
		if clause := packageClause.FindStringIndex(text); clause != nil && !isImported {
			s.files[file] = text[:clause[1]] + "; import " + quoted + text[clause[1]:]
		}
	}
}
