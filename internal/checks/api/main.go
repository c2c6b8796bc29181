// Command api checks that a program that follows the manual of the last release still compiles.
//
//	go run ./internal/checks/api               check the module in the current directory
//	go run ./internal/checks/api -record DIR   print the record of the module in DIR
//
// The file record/RELEASE.txt is generated from the last release. Each line is a fact that a program
// can depend on: a name and its type, the value of a constant, a field or method (promoted ones
// included), the method set of an interface, or that a type is comparable. The check derives the
// same facts from the current code and fails if a recorded one is missing. It needs no git history.
// A new method in an interface that programs can implement is a break too.
//
// The record holds only what the manual shows: the packages in docs/library/install.md, and in them
// the names that the manual's pages, the examples or a package's comment name. It adds what a user
// of those names needs, such as their fields, their methods and the types of their parameters. It
// covers only this module: the section services of .ci/run compiles the programs that use sim/hosts.
//
// The rules are those of golang.org/x/exp/apidiff, with one difference: a type that was renamed or
// moved behind an alias is still the same type in the signatures of other packages. A type of an
// unlisted package is spelled "(package).Type", without its directory, so that the package can move.
//
// record/RELEASE.exceptions lists the facts that were given up on purpose, each with its reason. If
// users must change their programs for one, CHANGELOG.md has the step.
//
// After a release, replace both files: save the output of "-record ." as record/RELEASE.txt, and
// start with no exceptions. Never edit or regenerate the record to make the check pass.
package main

import (
	"embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
)

//go:embed record
var records embed.FS

func main() {
	dir := flag.String("record", "", "print the record of the module in this `directory`")
	flag.Parse()
	var err error
	switch {
	case flag.NArg() > 0:
		err = fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case *dir != "":
		err = printRecord(os.Stdout, *dir)
	default:
		err = checkRecord(os.Stdout, ".", records)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
}

func printRecord(w io.Writer, dir string) error {
	packages, err := listedPackages(dir)
	if err != nil {
		return err
	}
	m, err := load(dir, packages)
	if err != nil {
		return err
	}
	man, err := readManual(dir, m)
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, formatRecord(man.shown(describe(m, nil).facts)))
	return err
}

// checkRecord checks the module in dir against the one record/*.txt in files.
func checkRecord(w io.Writer, dir string, files fs.FS) error {
	paths, err := fs.Glob(files, "record/*.txt")
	if err != nil {
		return err
	}
	if len(paths) != 1 {
		return fmt.Errorf("want one record, that of the last release, but found %v", paths)
	}
	path := paths[0]
	record, err := readFacts(files, path)
	if err != nil {
		return err
	}
	exceptions, err := readFacts(files, strings.TrimSuffix(path, ".txt")+".exceptions")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var packages []string
	for _, f := range record {
		if f.property == packageProperty {
			packages = append(packages, f.name)
		}
	}
	m, err := load(dir, packages)
	if err != nil {
		return err
	}
	problems := check(m, record, exceptions)
	for _, problem := range problems {
		fmt.Fprintln(w, problem)
	}
	fmt.Fprintf(w, "%s: %d facts, %d exceptions, %d problems\n", path, len(record), len(exceptions), len(problems))
	if len(problems) > 0 {
		return errors.New("a program that follows the last release's manual may no longer compile")
	}
	return nil
}

func readFacts(files fs.FS, path string) ([]fact, error) {
	text, err := fs.ReadFile(files, path)
	if err != nil {
		return nil, err
	}
	facts, err := parseRecord(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return facts, nil
}
