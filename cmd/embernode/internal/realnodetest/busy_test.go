//go:build unix

package realnodetest

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestBusyPrimaryKeepsItsWrite(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{"plain": nil, "sealed": {"--cluster-secret", strings.Repeat("secret-", 8)}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startReplicatedShard(t, append(args, "--enable-debug-command", "yes")...)
			c := servertest.Dial(t, s.primary.Address())
			c.Expect("OK", "MULTI")
			c.Expect("QUEUED", "INCR", "b")
			c.Expect("QUEUED", "DEBUG", "SLEEP", "3")
			c.Call("EXEC")
			c.Expect("2", "INCR", "b")
			s.expectUnchanged()
		})
	}
}

// A primary sends no busy signals once it is suspended during a long step, and a primary that hangs
// stops sending them after cluster-node-timeout.
func TestStuckPrimaryIsReplaced(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, timeout string
		stopped       bool
	}{{"stopped", "30000", true}, {"hanging", "1000", false}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := startReplicatedShard(t, "--enable-debug-command", "yes", "--cluster-node-timeout", c.timeout)
			primary, began := servertest.Dial(t, s.primary.Address()), time.Now()
			primary.Command("DEBUG", "SLEEP", "30")
			if c.stopped {
				servertest.Await(t, "the step is long", func() bool { return time.Since(began) > 500*time.Millisecond })
				if err := s.primary.Command.Process.Signal(syscall.SIGSTOP); err != nil {
					t.Fatal(err)
				}
			}
			servertest.Await(t, "the replica takes over", func() bool { return s.replica.ReplicationField("role") == "master" })
			if took := time.Since(began); took > 15*time.Second {
				t.Errorf("the failover took %v", took)
			}
		})
	}
}

func TestRaceBusyReplicaStaysInSync(t *testing.T) {
	t.Parallel()
	s := startReplicatedShard(t, "--enable-debug-command", "yes")
	replica := servertest.Dial(t, s.replica.Address())
	replica.Command("DEBUG", "SLEEP", "3")
	replica.Text()
	s.expectUnchanged()
}
