package tidy

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestReadabilityFixture runs the readability rules on testdata/readability. Exactly the lines with
// a "want" comment must be reported.
func TestReadabilityFixture(t *testing.T) {
	root := t.TempDir()
	if err := os.CopyFS(root, os.DirFS("testdata/readability")); err != nil {
		t.Fatal(err)
	}
	wanted := readWanted(t, root)
	findings, err := CheckReadability(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range findings {
		key := expectation(f.File, f.Line, f.Rule)
		if !wanted[key] {
			t.Errorf("false alarm: %s", f)
		}
		delete(wanted, key)
	}
	for _, missed := range slices.Sorted(maps.Keys(wanted)) {
		t.Errorf("not reported: %s", missed)
	}
}

func TestMethodCountMustEqualTheLimit(t *testing.T) {
	large := largeStructs[0]
	for _, extra := range []int{-1, 0, 1} {
		source := fmt.Sprintf("// It is %s.\npackage p\ntype %s struct{}\n", supportedPhrase, large.name)
		for i := range large.methods + extra {
			source += fmt.Sprintf("func (*%s) m%d() {}\n", large.name, i)
		}
		root := t.TempDir()
		for name, text := range map[string]string{
			"go.mod":                     "module m\n",
			large.dir + "/node.go":       source,
			large.dir + "/deprecated.go": "package p\nfunc (*" + large.name + ") Old() {}\n",
		} {
			name = filepath.Join(root, name)
			if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, []byte(text), 0o666); err != nil {
				t.Fatal(err)
			}
		}
		findings, err := CheckReadability(root)
		if err != nil || (len(findings) == 0) != (extra == 0) {
			t.Errorf("%+d methods: got findings %v, error %v", extra, findings, err)
		}
	}
}
