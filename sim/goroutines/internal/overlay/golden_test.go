package overlay

import (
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

	"github.com/ember-cluster/ember/internal/longtest"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden diff of this release of Go")

// patchToolchain returns the standard library of the running test, and its patched files.
func patchToolchain(t *testing.T) (original fs.FS, files map[string]string) {
	t.Helper()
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
// between minor releases, and the lines that editLinknames has only renamed.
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
	vet, err := Command("vet", slices.Compact(packages)...)
	if err != nil {
		t.Fatal(err)
	}
	if output, err := vet.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
