package realnodetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestCheckConfigRefusesWhatANodeRefuses(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{
		"--maxmemroy 1gb", "--aclfile missing", "--cluster-secret-file missing", "--tls-cluster yes",
		"--tls-port 1 --tls-cert-file missing --tls-key-file missing", "--standalone --primary-port 1 --bind 0.0.0.0",
	} {
		refusal := lastLine(nodetest.StartFails(t, t.TempDir(), strings.Fields(flags)...))
		subcommandFails(t, refusal, strings.Fields("check-config "+flags)...)
	}
}

func TestCheckConfigWarnsAndWritesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stdout, stderr, status := runOnce(t, "check-config", "redis-server",
		"--dir", dir, "--logfile", filepath.Join(dir, "log"), "--maxmemory-samples", "1000")
	if status != 0 || !strings.Contains(stdout, "standalone mode") || !strings.Contains(stderr, "keys are sampled") {
		t.Errorf("status %d\n%s%s", status, stdout, stderr)
	}
	if files, _ := os.ReadDir(dir); len(files) > 0 {
		t.Errorf("it has written %v", files)
	}
}
