//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The patched build must not test other code than the user has built.
func TestRebuildHasTheSameSource(t *testing.T) {
	directory := t.TempDir()
	binary, overlay := filepath.Join(directory, "plain.test"), filepath.Join(directory, "overlay.json")
	check(os.WriteFile(overlay, []byte("{}"), 0o600))

	// With -o, go test also keeps its binary.
	output, err := exec.Command("go", "test", "-vet=off", "-o", binary, "-overlay", overlay, "-run=^$").CombinedOutput()
	if err == nil || !strings.Contains(string(output), "-overlay does not reach the patched build") {
		t.Errorf("go test -overlay: %v\n%s", err, output)
	}

	list := exec.Command(binary, "-test.list=.")
	list.Dir, list.Env = "internal/overlay", append(os.Environ(), "SIM_BINARY=")
	if output, err = list.CombinedOutput(); err != nil || !strings.Contains(string(output), t.Name()) {
		t.Errorf("in the directory of another package, the binary has other tests: %v\n%s", err, output)
	}
}
