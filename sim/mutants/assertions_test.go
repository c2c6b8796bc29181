package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyABugThatNamesAnotherCheckRunsWithoutAssertions(t *testing.T) {
	root := emberRoot(t)
	own := runner{largeTests: true}
	for check, want := range map[string]int{"linearizability": 2, savedRunCheck: 2, assertionCheck: 1, anyCheck: 1, "": 1} {
		if got := len(own.replacements(&bug{check: check})); got != want {
			t.Errorf("a bug that %q catches has %d replacements, want %d", check, got, want)
		}
	}
	if got := len(runner{}.replacements(&bug{check: "linearizability"})); got != 1 {
		t.Errorf("a bug of another program has %d replacements", got)
	}
	silence := own.replacements(&bug{check: "linearizability"})[1]
	source, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(silence.file)))
	if err == nil {
		_, err = silence.apply(string(source))
	}
	if err != nil {
		t.Error(err)
	}
}
