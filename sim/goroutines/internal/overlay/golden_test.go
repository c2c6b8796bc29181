package overlay

import (
	"errors"
	"flag"
	"fmt"
	"go/version"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden diff of this release of Go")

// patchToolchain returns the standard library of the running test, and its patched files.
func patchToolchain(t *testing.T) (original fs.FS, files map[string]string) {
	t.Helper()
	longtest.StartsPrograms(t)
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	original = os.DirFS(filepath.Join(root, "src"))
	if files, err = patch(original); err != nil {
		t.Fatal(err)
	}
	return original, files
}

// The golden diffs let a reviewer read the patched code, and show what a new release of Go changes.
func TestGoldenDiff(t *testing.T) {
	release, _, _ := strings.Cut(runtime.Version(), " ")
	golden := filepath.Join("testdata", version.Lang(release)+".diff")
	got := release + "\n" + describeEdits(patchToolchain(t))
	if *rewrite {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	recorded, want, _ := strings.Cut(string(text), "\n")
	switch {
	case got == release+"\n"+want:
	case recorded != release:
		longtest.Skip(t, "the patched lines of %s differ from those of %s. To see how, run this test with -rewrite", release, recorded)
	default:
		t.Errorf("%s is out of date. Run this test with -rewrite, and read the difference", golden)
	}
}

// describeEdits lists each changed line under its declaration. It omits line numbers, which differ
// between minor releases, and the lines in which a function is only renamed.
func describeEdits(original fs.FS, files map[string]string) string {
	var diff strings.Builder
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text, err := fs.ReadFile(original, name)
		if err != nil {
			continue // an added file
		}
		patched := strings.Split(strings.ReplaceAll(files[name], renamedPrefix, ""), "\n")
		var declaration, shown string
		for i, line := range strings.Split(string(text), "\n") {
			if keyword, _, _ := strings.Cut(line, " "); slices.Contains([]string{"package", "func", "type", "var"}, keyword) {
				declaration = line
			}
			if patched[i] == line {
				continue
			}
			if header := fmt.Sprintf("@@ %s @@ %s", name, declaration); header != shown {
				fmt.Fprintf(&diff, "\n%s\n", header)
				shown = header
			}
			fmt.Fprintf(&diff, "-%s\n+%s\n", line, patched[i])
		}
	}
	return diff.String()
}

// The linter cannot see the patched library, so this test vets it.
func TestPatchedLibraryPassesVet(t *testing.T) {
	longtest.External(t)
	_, files := patchToolchain(t)
	var packages []string
	for name := range files {
		packages = append(packages, path.Dir(name))
	}
	slices.Sort(packages)
	env, err := ownEnvironment()
	if err != nil {
		t.Fatal(err)
	}
	// With the same flags, vet finds the library that other tests have compiled.
	toolchain := Toolchain{root: mirror(t, env.GOROOT, "src", "internal", "emberabi"), goFlags: env.GOFLAGS}
	if toolchain.index, err = storeOverlay(t.TempDir(), toolchain.root, files); err != nil {
		t.Fatal(err)
	}
	// The runtime never passes that analyzer, and any flag in GOFLAGS would enable it.
	args := append([]string{"-unsafeptr=false"}, slices.Compact(packages)...)
	if output, err := toolchain.Command("vet", args...).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

// mirror returns a tree of links to the files of root that has one more directory. Vet enters each
// package's directory, so an overlay alone cannot add a package.
func mirror(t *testing.T, root string, added ...string) string {
	t.Helper()
	top := t.TempDir()
	dir := top
	for _, next := range added {
		entries, err := os.ReadDir(root)
		for _, entry := range entries {
			if entry.Name() != next {
				err = errors.Join(err, os.Symlink(filepath.Join(root, entry.Name()), filepath.Join(dir, entry.Name())))
			}
		}
		root, dir = filepath.Join(root, next), filepath.Join(dir, next)
		if err := errors.Join(err, os.Mkdir(dir, 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	return top
}
