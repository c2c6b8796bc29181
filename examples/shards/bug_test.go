package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A service that trusts its view, and does not ask for the lease, answers after its slots have been
// claimed. The bug is planted with an overlay, so that main.go stays as a user would write it.
func TestPlantedBugIsFound(t *testing.T) {
	source, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	planted, overlay := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json")
	for path, text := range map[string]string{
		planted: strings.Replace(string(source), "c.member.Holds(key)", `owner.Epoch, owner.ID != ""`, 1),
		overlay: fmt.Sprintf(`{"Replace": {"main.go": %q}}`, planted),
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sweep := exec.Command("go", "test", "-vet=off", "-run=^TestSimulation$")
	sweep.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+overlay, "SIM_SEEDS=1..200", "SHARDS_FAILURES="+dir)
	output, err := sweep.CombinedOutput()
	if t.Logf("%s", output); err == nil || !strings.Contains(string(output), "is served by") {
		t.Error("the sweep has not found the bug: ", err)
	}
}
