package tidy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/longtest"
)

// The test runs .ci/run on a machine that has a shell's usual programs, but cannot install others.
func TestCIPassesOnlyWhatItRan(t *testing.T) {
	programs := strings.Fields("bash cat dirname go grep id mktemp rm tail tee touch")
	longtest.External(t, programs...)
	bin := t.TempDir()
	for _, program := range programs {
		path, _ := exec.LookPath(program)
		if err := os.Symlink(path, filepath.Join(bin, program)); err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []struct{ only, want string }{
		{"lnit", "there is no section lnit"},
		{"format lnit", "there is no section lnit"},
		{"peers", "peers SKIPPED"},
		{"faults", "faults SKIPPED"},
		{"bench", "bench SKIPPED"},
		{"format", "format FAILED"}, // gofmt is missing
	} {
		run := exec.CommandContext(t.Context(), filepath.Join(repository, ".ci", "run"))
		run.Env = append(os.Environ(), "PATH="+bin, "CI_ONLY="+test.only, "GOCACHE="+filepath.Join(t.TempDir(), "go"))
		output, err := run.CombinedOutput()
		if err == nil || !strings.Contains(string(output), test.want) || strings.Contains(string(output), "all passed") {
			t.Errorf("CI_ONLY=%q: got %v, want a failure with %q:\n%s", test.only, err, test.want, output)
		}
	}
}
