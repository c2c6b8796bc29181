package aof

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAnotherRunningProgramCountsAsRedis(t *testing.T) {
	dir := t.TempDir()
	for name, c := range map[string]struct {
		program, workingDir string
		want                bool
	}{
		"Redis":                    {"/bin/sh", dir, true},
		"Redis elsewhere":          {"/bin/sh", "/", false},
		"Ember under Redis's name": {"/proc/self/exe", dir, false},
		"a process that exits":     {"missing", dir, false},
	} {
		process := t.TempDir() // stands in for its directory in /proc
		err := errors.Join(
			os.WriteFile(filepath.Join(process, "comm"), []byte("redis-server\n"), 0o600),
			os.Symlink(c.program, filepath.Join(process, "exe")),
			os.Symlink(c.workingDir, filepath.Join(process, "cwd")),
		)
		if err != nil {
			t.Fatal(err)
		}
		if got := isRedisIn(process, dir); got != c.want {
			t.Errorf("%s: isRedisIn returns %t", name, got)
		}
	}
}
