package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// TestProfile profiles a real node with its replica, and a row of the commands suite.
func TestProfile(t *testing.T) {
	longtest.Costly(t)
	longtest.StartsPrograms(t)
	binary, out := filepath.Join(t.TempDir(), "embernode"), t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-pgo=off", "-ldflags=-w", "-o", binary, "../../cmd/embernode")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	var stdout, stderr bytes.Buffer
	err := run(t.Context(), []string{"--ember", binary, "--out", out, "--keys", "100", "--seconds", "1", "--command", "incr counter", "--replica"},
		&stdout, &stderr)
	if err != nil {
		t.Fatalf("%v\n%s", err, stderr.String())
	}
	err = run(t.Context(), []string{"--ember", binary, "--out", out, "--keys", "100", "--seconds", "1", "--rows", "^keys: GET key"},
		&stdout, &stderr)
	if err != nil {
		t.Fatalf("%v\n%s", err, stderr.String())
	}
	gzip := []byte{0x1f, 0x8b}
	for _, name := range []string{"INCR-cpu.pprof", "INCR-allocs.pprof", "INCR-replica-cpu.pprof", "rows-cpu.pprof"} {
		profile, err := os.ReadFile(filepath.Join(out, name))
		if err != nil || !bytes.HasPrefix(profile, gzip) {
			t.Errorf("%s has %d bytes and is no profile, %v", name, len(profile), err)
		}
	}
	if !bytes.Contains(stdout.Bytes(), []byte("INCR: ")) {
		t.Errorf("printed %q", stdout.String())
	}
}
