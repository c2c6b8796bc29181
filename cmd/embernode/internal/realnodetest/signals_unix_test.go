//go:build unix

package realnodetest

import (
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// A node survives SIGPIPE, SIGHUP and SIGURG.
func TestHarmlessSignals(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		p := nodetest.StartWithAllSlots(t, "--loop", loop)
		for _, s := range []syscall.Signal{syscall.SIGPIPE, syscall.SIGHUP, syscall.SIGURG} {
			if err := p.Command.Process.Signal(s); err != nil {
				t.Fatal(err)
			}
		}
		c := servertest.Dial(t, p.Address())
		c.Expect("PONG", "PING")
	})
}
