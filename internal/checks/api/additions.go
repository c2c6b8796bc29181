package main

import (
	"fmt"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"slices"
	"strings"
)

// checkAdditions lists what a module has added since the last release, and fails unless the list
// equals that release's accepted names. The last release is the one that has such a file.
func checkAdditions(w io.Writer, m *module, files fs.FS) error {
	paths, err := fs.Glob(files, "record/*.accepted")
	if err != nil {
		return err
	}
	if len(paths) != 1 {
		return fmt.Errorf("want one file of accepted names, that of the last release, but found %v", paths)
	}
	path := paths[0]
	accepted, err := readNames(files, path)
	if err != nil {
		return err
	}
	record, err := readFacts(files, strings.TrimSuffix(path, ".accepted")+".txt")
	if err != nil {
		return err
	}
	added, err := additions(m, record)
	if err != nil {
		return err
	}
	problems := 0
	for _, name := range added {
		verdict := "accepted"
		if !slices.Contains(accepted, name) {
			verdict = "not accepted"
			problems++
		}
		fmt.Fprintf(w, "%s\t%s\n", name, verdict)
	}
	for _, name := range accepted {
		if !slices.Contains(added, name) {
			fmt.Fprintf(w, "%s\tis no addition: remove its line\n", name)
			problems++
		}
	}
	fmt.Fprintf(w, "%s: %d additions, %d problems\n", path, len(added), problems)
	if problems > 0 {
		return fmt.Errorf("unexport each new name, move it under an internal directory, or add it to internal/checks/api/%s", path)
	}
	return nil
}

// readNames reads one name from each line. It ignores empty lines and lines that start with #.
func readNames(files fs.FS, path string) (names []string, err error) {
	text, err := fs.ReadFile(files, path)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			names = append(names, line)
		}
	}
	return names, err
}

// additions returns the importable packages that a record lacks, and the names that it lacks
// outside the supported packages, sorted.
func additions(m *module, record []fact) (added []string, err error) {
	var supported []string
	for _, pkg := range m.packages {
		ok, err := saysSupported(m.sources[pkg.Path()])
		if err != nil {
			return nil, err
		}
		// Only some names of these packages are supported, so each new one needs a decision.
		inPart := []string{"core", "core/consensus", "core/gossip", "core/slots", "core/topology"}
		if dir := m.directory(pkg); ok && !slices.Contains(inPart, dir) {
			supported = append(supported, dir)
		}
	}
	recorded := map[string]bool{}
	for _, f := range record {
		recorded[f.name] = true
	}
	for _, f := range describe(m, record).facts {
		if recorded[f.name] {
			continue
		}
		inSupported := slices.ContainsFunc(supported, func(dir string) bool { return strings.HasPrefix(f.name, dir+".") })
		if !inSupported {
			added = append(added, f.name)
		}
	}
	slices.Sort(added)
	return slices.Compact(added), nil
}

// saysSupported reports whether the first paragraph of a package's documentation says that it is
// supported. Package internal/checks/tidy checks that statement against its list.
func saysSupported(sources []string) (bool, error) {
	for _, path := range sources {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			return false, err
		}
		paragraph, _, _ := strings.Cut(file.Doc.Text(), "\n\n")
		if strings.Contains(strings.Join(strings.Fields(paragraph), " "), "part of Ember's supported API") {
			return true, nil
		}
	}
	return false, nil
}
