package realnodetest

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// The values need many socket reads and writes.
func TestLargeValues(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		c := servertest.Dial(t, nodetest.StartWithAllSlots(t, "--loop", loop).Address())
		for _, size := range []int{16 << 10, 256<<10 + 1, 20 << 20} {
			value := strings.Repeat("x", size-1) + "y"
			c.Expect("OK", "SET", "large", value)
			if got := c.Call("GET", "large"); got != value {
				t.Errorf("a value of %d bytes comes back with %d, or changed", size, len(got))
			}
		}
	})
}

// A node that is stopped finishes sending a reply that the client has begun to read.
func TestShutdownSendsWhatIsQueued(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
			servertest.Await(t, "the client reads the reply in time", func() bool { return stopDuringReply(t, loop, s) })
		}
	})
}

// stopDuringReply stops a node while it sends a large reply. It returns false if the reply was cut
// off after the second that a node gives its clients, which can happen on a busy machine.
func stopDuringReply(t *testing.T, loop string, s syscall.Signal) bool {
	p := nodetest.StartWithAllSlots(t, "--loop", loop)
	c := servertest.Dial(t, p.Address())
	value := strings.Repeat("v", 20<<20)
	c.Expect("OK", "SET", "key", value)
	want := fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
	got := bytes.Repeat([]byte{1}, len(want)) // so that reading causes no page faults
	c.Command("GET", "key")
	if _, err := c.Conn.Read(got[:1]); err != nil {
		t.Fatal(err)
	}
	signaled := time.Now()
	if err := p.Command.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
	n, err := io.ReadFull(c.Conn, got[1:])
	if err != nil && time.Since(signaled) >= time.Second {
		return false
	}
	if string(got) != want {
		t.Fatalf("the reply has %d of %d bytes after %v, or has changed: %v", 1+n, len(want), s, err)
	}
	c.ExpectEOF()
	p.Wait()
	if code := p.Command.ProcessState.ExitCode(); code != 0 {
		t.Errorf("exit status %d after %v", code, s)
	}
	for _, want := range []string{"msg=stopping", "msg=stopped"} {
		if !strings.Contains(p.Log.String(), want) {
			t.Errorf("%q is not in the log:\n%s", want, p.Log)
		}
	}
	return true
}
