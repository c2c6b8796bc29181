package realnodetest

import (
	"os/exec"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

func TestCompletionInBash(t *testing.T) {
	longtest.External(t, "bash")
	script := subcommandOutput(t, "completion", "bash") + `COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _embernode; echo -n "${COMPREPLY[*]}"`
	for line, want := range map[string]string{
		"ba":                     "backup backup-cluster",
		"comp":                   "completion",
		"status --wa":            "--wait --watch",
		"cli --no-r":             "--no-raw",
		"ember.conf --appendfs":  "--appendfsync",
		"check-config --appendo": "--appendonly",
		"backup ba":              "",
	} {
		got, err := exec.Command("bash", "-c", "COMP_WORDS=(embernode "+line+")\n"+script).CombinedOutput()
		if err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
		}
	}
}
