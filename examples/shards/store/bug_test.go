package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A service whose Import does not sync, and that has no Sync either, loses the slots that it has
// received. The bug is planted with an overlay, so that main.go stays as a user would write it.
func TestMissingSyncIsFound(t *testing.T) {
	source, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	planted, overlay := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json")
	original, err := filepath.Abs("main.go")
	if err != nil {
		t.Fatal(err)
	}
	for path, text := range map[string]string{
		planted: strings.Replace(string(source), ", Sync: data.sync", "", 1),
		overlay: fmt.Sprintf(`{"Replace": {%q: %q}}`, original, planted),
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sweep := exec.Command("go", "test", "-vet=off", "-run=^TestSimulation$")
	sweep.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+overlay, "SIM_SEEDS=1..50", "STORE_FAILURES="+dir)
	output, err := sweep.CombinedOutput()
	if t.Logf("%s", output); err == nil || !strings.Contains(string(output), "violation: linearizability") {
		t.Error("the sweep has not found the bug: ", err)
	}
}
