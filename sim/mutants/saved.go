package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// savedRuns is the directory of Ember's saved runs, relative to the module's root.
const savedRuns = "sim/scenarios/testdata"

// catchesLine is the line with which a saved run names a bug that it guards against.
var catchesLine = regexp.MustCompile(`(?m)^# catches: (\S+)$`)

// readSavedRuns returns the paths of the saved runs in a directory, by the bug that they name.
func readSavedRuns(directory string) (map[string][]string, error) {
	paths, err := filepath.Glob(filepath.Join(directory, "*.sim"))
	if err != nil {
		return nil, err
	}
	byBug := map[string][]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for _, match := range catchesLine.FindAllSubmatch(text, -1) {
			byBug[string(match[1])] = append(byBug[string(match[1])], path)
		}
	}
	return byBug, nil
}

// withSavedRuns returns the bugs that some saved run names.
func withSavedRuns(bugs []bug) []bug {
	return slices.DeleteFunc(slices.Clone(bugs), func(b bug) bool { return len(b.saved) == 0 })
}

// replaySaved replays each saved run with the bug that it names. It returns an error for those that
// pass, because they no longer guard against anything.
func (r runner) replaySaved(bugs []bug, out io.Writer) (err error) {
	for _, b := range withSavedRuns(bugs) {
		program, failed := r.simulator(&b)
		if failed != nil {
			return failed
		}
		for _, path := range b.saved {
			result, failed := r.simulate(program, b.name, "replay", "--json", path)
			switch {
			case failed != nil:
				return fmt.Errorf("%s: %w", path, failed)
			case result.Verdict == "ok" || result.Verdict == "unknown":
				err = errors.Join(err, fmt.Errorf("%s passes although %s is planted: repair it (see CONTRIBUTING.md)", path, b.name))
			default:
				fmt.Fprintf(out, "%s catches %s: %s\n", filepath.Base(path), b.name, result.Check)
			}
		}
	}
	return err
}

// emit builds a simulator that always has a bug.
func (r runner) emit(bugs []bug, path string) error {
	if len(bugs) != 1 {
		return errors.New("--emit needs exactly one bug: choose it with --only")
	}
	overlay, err := r.overlay(&bugs[0])
	if err != nil {
		return err
	}
	if path, err = filepath.Abs(path); err != nil {
		return err
	}
	return r.compileTo(path, overlay)
}
