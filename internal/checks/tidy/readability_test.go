package tidy

import (
	"maps"
	"os"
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
