package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestTutorial follows docs/simulator/postgres-tutorial.md, whose listings are in testdata.
func TestTutorial(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	copyFile := func(from string, replacements ...string) {
		text, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		edited := strings.NewReplacer(replacements...).Replace(string(text))
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(from)), []byte(edited), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	goTest := func() (string, error) {
		test := exec.Command("go", "test", "-vet=off")
		test.Dir, test.Env = dir, append(os.Environ(), "SIM_SEEDS=1..8", "SIM_SHRINK_FOR=1ms")
		output, err := test.CombinedOutput()
		return string(output), err
	}
	copyFile("go.mod", "../..", root)
	copyFile("go.sum")
	copyFile("testdata/tutorial/main.go")
	copyFile("testdata/tutorial/main_test.go")
	if output, err := goTest(); err == nil || !strings.Contains(output, "coins were deposited, but the wallet has") {
		t.Fatalf("the test does not find the lost update: %v\n%s", err, output)
	}

	copyFile("testdata/tutorial/main.go", `"SELECT coins FROM wallet"`, `"SELECT coins FROM wallet FOR UPDATE"`)
	if err := os.RemoveAll(filepath.Join(dir, "testdata")); err != nil { // a run that is not shrunk replays slowly
		t.Fatal(err)
	}
	if output, err := goTest(); err != nil {
		t.Errorf("the corrected service fails: %v\n%s", err, output)
	}
}
