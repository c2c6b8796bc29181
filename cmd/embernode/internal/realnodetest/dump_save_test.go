package realnodetest

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// The dump is written through a connection inside the process. No limit on clients may apply to it.
func TestSaveIgnoresClientLimits(t *testing.T) {
	limits := map[string][]string{
		"maxclients":   {"CONFIG", "SET", "maxclients", "1"},
		"output limit": {"CONFIG", "SET", "client-output-buffer-limit", "normal 1kb 0 0"},
		"pause":        {"CLIENT", "PAUSE", "3600000", "ALL"},
	}
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		for name, limit := range limits {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				args := []string{"--cluster-init", "--loop", loop, "--appendonly", "no", "--save", "3600", "1"}
				p, c := startAndDial(t, dir, args...)
				for i := range 8 {
					c.Expect("OK", "SET", fmt.Sprint(i), strings.Repeat("x", 1<<20))
				}
				c.Expect("OK", limit...)
				if name != "pause" {
					c.Expect("OK", "SAVE")
					c.Expect("OK", "SET", "0", "changed after SAVE")
				}
				if code := p.Stop(syscall.SIGTERM); code != 0 {
					t.Fatalf("exit status %d:\n%s", code, p.Log)
				}
				_, c = startAndDial(t, dir, args...)
				c.Expect("8", "DBSIZE")
				if name != "pause" {
					c.Expect("changed after SAVE", "GET", "0")
				}
			})
		}
	})
}
