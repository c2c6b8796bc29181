//go:build unix

package dev

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Scripts wait for the lines with redis-cli.
func TestDevAdvisesItsOwnClientBeforeRedisCLI(t *testing.T) {
	dir, own := t.TempDir(), os.Args[0]+" cli"
	t.Setenv("PATH", dir)
	expect := func(c *devCommand, want string) {
		t.Helper()
		var out strings.Builder
		c.printSummary(&out, []*devNode{{port: 7000, command: &exec.Cmd{Process: &os.Process{Pid: 2}}}}, true)
		if !strings.Contains(out.String(), want) {
			t.Errorf("the summary lacks %q:\n%s", want, &out)
		}
	}
	expect(&devCommand{}, "\n\nConnect           "+own+" -c -p 7000\n")
	if err := os.WriteFile(filepath.Join(dir, "redis-cli"), nil, 0o777); err != nil {
		t.Fatal(err)
	}
	expect(&devCommand{}, own+" -c -p 7000\nConnect           redis-cli -c -p 7000\nList the nodes    redis-cli -p 7000 cluster nodes\n")
	expect(&devCommand{databases: 16, noPrimaryPort: "none is free"}, own+" -p 7000\nFind the primary  redis-cli -p 7000 sentinel")
}
