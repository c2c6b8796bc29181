package main

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// TestADiskThatIsFull does the same with a real one, which is small.
func TestADiskThatIsFull(t *testing.T) {
	dir := t.TempDir()
	if err := mountSmallDisk(dir, 24<<20); err != nil {
		t.Logf("no disk can be mounted here, so that the faulty one of TestWritesWaitForRoom has to do: %v", err)
		return
	}
	t.Cleanup(func() { unmountDisk(t, dir) })
	p, c := loaded(t, dir, "--cluster-init", "--appendfsync", "everysec")
	value := strings.Repeat("v", 100_000)
	written := 0
	for ; ; written++ {
		got := c.Call("SET", fmt.Sprint("key ", written), value)
		if got == servertest.DiskFull {
			break
		}
		if got != "OK" || written > 1000 {
			t.Fatalf("write %d: %s", written, got)
		}
	}
	c.Expect(value, "GET", "key 0")
	makeRoom(t, dir, 40<<20)
	servertest.Await(t, "writes are taken", func() bool { return c.Call("SET", "later", "value") == "OK" })
	p.stop(syscall.SIGTERM)
	_, c = loaded(t, dir)
	c.Expect("value", "GET", "later")
	for i := range written {
		if c.Call("STRLEN", fmt.Sprint("key ", i)) != "100000" {
			t.Fatalf("key %d of %d is missing", i, written)
		}
	}
}
