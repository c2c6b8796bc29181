// Command api checks that programs written against earlier releases of Ember still compile, and
// that nothing is exported by accident.
//
//	go run ./internal/checks/api               check the module in the current directory
//	go run ./internal/checks/api -record DIR   print the record of the module in DIR
//	go run ./internal/checks/api -reduce NEW   remove the facts of release NEW from the other records
//
// The directory record holds one generated file for each release, RELEASE.txt. Each line is a fact
// that a program can depend on: a name and its type, the value of a constant, a field or method
// (promoted ones included), the method set of an interface, or that a type is comparable. The check
// derives the same facts from the current code and fails if a recorded one is missing. It needs no
// git history. A new method in an interface that programs can implement is a break too.
//
// Only the newest record is complete. An older one has the facts that the newer ones lack, and the
// types that those facts mention.
//
// The rules are those of golang.org/x/exp/apidiff, with one difference: a type that was renamed or
// moved behind an alias is still the same type in the signatures of other packages.
//
// RELEASE.exceptions lists the facts of a release that cannot be kept, each with its reason.
//
// An exported name is permanent. The check therefore lists what was added since the last release:
// importable packages, and names outside the supported packages. It fails unless each is a line of
// that release's RELEASE.accepted. Before you add a line, try to unexport the name or to move it
// under an internal directory.
//
// To protect a new release, save the output of "-record ." as record/RELEASE.txt, and run
// "-reduce RELEASE". Then rename the file of accepted names after the release, remove those names,
// and remove the exceptions that are no longer needed. Never edit or regenerate an existing record
// to make the check pass.
package main

import (
	"embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

//go:embed record
var records embed.FS

func main() {
	dir := flag.String("record", "", "print the record of the module in this `directory`")
	newest := flag.String("reduce", "", "remove the facts of this `release` from the records of the others")
	flag.Parse()
	var err error
	switch {
	case flag.NArg() > 0:
		err = fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case *dir != "":
		err = printRecord(os.Stdout, *dir)
	case *newest != "":
		err = reduceRecords("internal/checks/api", *newest)
	default:
		var m *module
		if m, err = load("."); err == nil {
			err = errors.Join(checkRecords(os.Stdout, m, records), checkAdditions(os.Stdout, m, records))
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
}

func printRecord(w io.Writer, dir string) error {
	m, err := load(dir)
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, formatRecord(describe(m, nil).facts))
	return err
}

// reduceRecords rewrites the records below dir without the facts of the newest release.
func reduceRecords(dir, release string) error {
	files, newestPath := os.DirFS(dir), "record/"+release+".txt"
	newest, err := readFacts(files, newestPath)
	if err != nil {
		return err
	}
	paths, err := fs.Glob(files, "record/*.txt")
	if err != nil {
		return err
	}
	for _, path := range paths {
		if path == newestPath {
			continue
		}
		older, err := readFacts(files, path)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, path), []byte(formatRecord(reduce(older, newest))), 0o666); err != nil {
			return err
		}
	}
	return nil
}

// checkRecords checks a module against every record/*.txt in files.
func checkRecords(w io.Writer, m *module, files fs.FS) error {
	paths, err := fs.Glob(files, "record/*.txt")
	if err != nil {
		return err
	}
	total := 0
	for _, path := range paths {
		record, err := readFacts(files, path)
		if err != nil {
			return err
		}
		exceptions, err := readFacts(files, strings.TrimSuffix(path, ".txt")+".exceptions")
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		problems := check(m, record, exceptions)
		for _, problem := range problems {
			fmt.Fprintln(w, problem)
		}
		fmt.Fprintf(w, "%s: %d facts, %d exceptions, %d problems\n",
			path, len(record), len(exceptions), len(problems))
		total += len(problems)
	}
	if total > 0 {
		return errors.New("the exported API is not compatible; keep old names in deprecated.go")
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
