package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/variants"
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

// findSavedRuns gives each bug the saved runs in a directory that name it.
func findSavedRuns(bugs []bug, directory string) error {
	saved, err := readSavedRuns(directory)
	if err != nil {
		return err
	}
	for i := range bugs {
		bugs[i].saved = saved[bugs[i].name]
	}
	return nil
}

// withSavedRuns returns the bugs that some saved run names.
func withSavedRuns(bugs []bug) []bug {
	return slices.DeleteFunc(slices.Clone(bugs), func(b bug) bool { return len(b.saved) == 0 })
}

// replaySaved replays each saved run with the bug that it names. It returns an error for those of
// which all variants pass, because they no longer guard against anything.
func (r runner) replaySaved(bugs []bug, out io.Writer) (err error) {
	for _, b := range withSavedRuns(bugs) {
		program, failed := r.simulator(&b)
		if failed != nil {
			return failed
		}
		for _, path := range b.saved {
			result, number, failed := r.replayVariants(program, &b, path)
			switch {
			case failed != nil:
				err = errors.Join(err, failed)
			case !result.fails():
				err = errors.Join(err, fmt.Errorf("%s passes although %s is planted: aim it at a mark (see CONTRIBUTING.md)", path, b.name))
			default:
				fmt.Fprintf(out, "%s catches %s in variant %d: %s\n", filepath.Base(path), b.name, number, result.Check)
			}
		}
	}
	return err
}

// replayVariants replays the variants of a saved run with a bug until one fails, and returns its
// outcome and number. It returns an error if that variant fails without the bug too.
func (r runner) replayVariants(program string, b *bug, path string) (result outcome, number int, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return result, 0, err
	}
	script, err := sim.ParseScript(string(text))
	if err != nil {
		return result, 0, fmt.Errorf("%s: %w", path, err)
	}
	file := filepath.Join(r.scratch, b.name+".variant.sim")
	var cpu time.Duration
	for number = range variants.Limit {
		variant := variants.Of(script, number)
		if err := os.WriteFile(file, []byte(variant.String()), 0o600); err != nil {
			return result, number, err
		}
		if result, err = r.simulate(program, b.name, "replay", "--json", file); err != nil {
			return result, number, fmt.Errorf("%s: %w", path, err)
		}
		cpu += result.cpu
		result.cpu = cpu
		if result.fails() {
			break
		}
	}
	if !result.fails() {
		return result, number, nil
	}
	without, err := r.simulate(r.shared, "", "replay", "--json", file)
	if err == nil && without.Verdict != "ok" {
		err = fmt.Errorf("%s: variant %d of %s fails without the bug too: %s: %s", b.name, number, path, without.Verdict, without.Detail)
	}
	return result, number, err
}

// huntBySavedRuns replays the saved runs that name a bug until one catches it. If that run fails
// without the bug too, it returns an error along with the finding.
func (r runner) huntBySavedRuns(program string, b *bug) (*finding, error) {
	f := &finding{Bug: b.name, Description: b.description, Expected: savedRunCheck}
	begun := time.Now()
	for _, path := range b.saved {
		result, _, err := r.replayVariants(program, b, path)
		f.CPU += result.cpu
		f.Wall = time.Since(begun)
		if err != nil {
			return f, err
		}
		if result.fails() {
			f.Caught = true
			f.outcome = result
			break
		}
	}
	return f, nil
}

// emitShared builds a simulator with all the bugs, of which bugVariable selects one.
func (r runner) emitShared(bugs []bug, path string) error {
	overlay, err := r.switchedOverlay(bugs)
	if err != nil {
		return err
	}
	for _, b := range bugs {
		if !r.switched[b.name] {
			return fmt.Errorf("%s cannot share a simulator with other bugs, because it does not lie within one function", b.name)
		}
	}
	if path, err = filepath.Abs(path); err != nil {
		return err
	}
	return r.compileTo(path, overlay)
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
