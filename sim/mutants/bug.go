package main

import (
	"embed"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// bug is one planted bug.
type bug struct {
	name        string
	description string
	// check is the name, as in sim.Failure, of the check that should catch the bug.
	check string
	// alone is set if all other checks are off, and no other failure counts.
	alone bool
	// scenario is the scenario to run, or empty for the simulator's default.
	scenario string
	// test is a package whose tests should catch the bug, and because says why the simulator can't.
	test, because string
	// run selects the tests, as go test's flag does. If it is empty, all of the package's tests
	// run.
	run string
	// lacks says what the simulator is missing, for a bug that nothing catches yet. Such a bug is
	// still tried.
	lacks string
	// file is relative to the module's root. It contains old exactly once, which new replaces.
	file, old, new string
	// saved has the paths of the saved runs that must fail with the bug.
	saved []string
}

// anyCheck is the check of a bug whose author does not know the checks.
const anyCheck = "any"

// savedRunCheck is the check of a bug that few seeds show. The saved runs that name it catch it.
const savedRunCheck = "saved run"

//go:embed bugs
var bugFiles embed.FS

// loadBugs returns the bugs in a directory, sorted by name.
func loadBugs(directory fs.FS) ([]bug, error) {
	entries, err := fs.ReadDir(directory, ".")
	if err != nil {
		return nil, err
	}
	var bugs []bug
	for _, entry := range entries {
		text, err := fs.ReadFile(directory, entry.Name())
		if err != nil {
			return nil, err
		}
		b, err := parseBug(strings.TrimSuffix(entry.Name(), ".txt"), string(text))
		if err != nil {
			return nil, err
		}
		bugs = append(bugs, b)
	}
	return bugs, nil
}

// The lines that separate the parts of a bug's file.
const (
	oldSeparator = "\n-- old --\n"
	newSeparator = "\n-- new --\n"
)

// parseBug parses a bug file. The package documentation describes the format.
func parseBug(name, text string) (bug, error) {
	head, replacement, found := strings.Cut(text, oldSeparator)
	if !found {
		return bug{}, fmt.Errorf("%s: the line %q is missing", name, strings.TrimSpace(oldSeparator))
	}
	b := bug{name: name}
	// The added newline lets the separator match if the old text is empty.
	b.old, b.new, found = strings.Cut("\n"+replacement, newSeparator)
	if !found {
		return bug{}, fmt.Errorf("%s: the line %q is missing", name, strings.TrimSpace(newSeparator))
	}
	b.old, b.new = strings.TrimPrefix(b.old, "\n"), strings.TrimSuffix(b.new, "\n")
	lines := strings.Split(head, "\n")
	b.description = lines[0]
	for _, line := range lines[1:] {
		if err := b.parseHeader(line); err != nil {
			return bug{}, err
		}
	}
	return b, b.validate()
}

// parseHeader parses one "key: value" line.
func (b *bug) parseHeader(line string) error {
	key, value, _ := strings.Cut(line, ": ")
	switch key {
	case "caught-by":
		b.check = value
	case "caught-alone-by":
		b.check = value
		b.alone = true
	case "scenario":
		b.scenario = value
	case "test":
		b.test = value
	case "run":
		b.run = value
	case "lacks":
		b.lacks = value
	case "because":
		b.because = value
	case "file":
		b.file = value
	default:
		return fmt.Errorf("%s: unknown header line %q", b.name, line)
	}
	return nil
}

// validate returns an error if the bug is incomplete or contradictory.
func (b *bug) validate() error {
	switch {
	case b.description == "" || b.file == "" || b.old == "":
		return fmt.Errorf("%s: the description, the file or the old text is missing", b.name)
	case b.old == b.new:
		return fmt.Errorf("%s: the replacement changes nothing", b.name)
	case !oneOf(b.check, b.test, b.lacks):
		return fmt.Errorf("%s: exactly one of caught-by, test and lacks is required", b.name)
	case (b.test == "") != (b.because == ""):
		return fmt.Errorf("%s: test and because must be given together", b.name)
	case b.alone && (b.check == anyCheck || b.check == savedRunCheck):
		return fmt.Errorf("%s: caught-alone-by must name a check", b.name)
	case b.check == savedRunCheck && b.scenario != "":
		return fmt.Errorf("%s: a saved run names its own scenario", b.name)
	case b.run != "" && b.test == "":
		return fmt.Errorf("%s: run requires test", b.name)
	}
	return nil
}

// oneOf reports whether exactly one of the texts is not empty.
func oneOf(texts ...string) bool {
	return len(slices.DeleteFunc(texts, func(text string) bool { return text == "" })) == 1
}

// flags returns the arguments that select the bug's scenario and checks.
func (b *bug) flags() (args []string) {
	if b.scenario != "" {
		args = append(args, "--scenario", b.scenario)
	}
	if b.alone {
		args = append(args, "--only-check", b.check)
	}
	return args
}

// apply returns the source with the bug in it.
func (b *bug) apply(source string) (string, error) {
	if n := strings.Count(source, b.old); n != 1 {
		return "", fmt.Errorf("%s: the old text occurs in %s %d times instead of once: update the bug to match the source", b.name, b.file, n)
	}
	return strings.Replace(source, b.old, b.new, 1), nil
}
