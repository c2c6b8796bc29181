package cli

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/longtest"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// On a real full disk a node rejects writes, serves reads, and resumes when there is space.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	longtest.External(t)
	dir := t.TempDir()
	if err := mountSmallDisk(dir, 24<<20); err != nil {
		longtest.Skip(t, "no disk can be mounted: %v", err)
	}
	t.Cleanup(func() { unmountDisk(t, dir) })
	p, c := startAndDial(t, dir, "--cluster-init", "--appendfsync", "everysec")
	value := strings.Repeat("v", 100_000)
	written := 0
	for ; ; written++ {
		c.Command("SET", fmt.Sprint("key ", written), value)
		reply, err := c.Reply()
		if err != nil { // the log has rejected this write, so its outcome is unknown
			c = servertest.Dial(t, c.Conn.RemoteAddr().String())
			break
		}
		got := servertest.FormatReply(reply)
		if got == servertest.DiskFull {
			break
		}
		if got != "OK" || written > 1000 {
			t.Fatalf("write %d: %s", written, got)
		}
	}
	c.Expect(value, "GET", "key 0")
	resizeDisk(t, dir, 40<<20)
	servertest.Await(t, "writes are accepted", func() bool { return c.Call("SET", "later", "value") == "OK" })
	p.stop(syscall.SIGTERM)
	_, c = startAndDial(t, dir)
	c.Expect("value", "GET", "later")
	for i := range written {
		if c.Call("STRLEN", fmt.Sprint("key ", i)) != "100000" {
			t.Fatalf("key %d of %d is missing", i, written)
		}
	}
}
