package realnodetest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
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
	p, c := startAndDial(t, dir, "--cluster-init", "--appendfsync", "everysec", "--aof-disk-reserve", "no")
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
	p.Stop(syscall.SIGTERM)
	_, c = startAndDial(t, dir)
	c.Expect("value", "GET", "later")
	for i := range written {
		if c.Call("STRLEN", fmt.Sprint("key ", i)) != "100000" {
			t.Fatalf("key %d of %d is missing", i, written)
		}
	}
}

// This is the procedure "Disks are full" of docs/store/recovery.md, on a shard whose two real disks
// have the same size.
func TestDeletingKeysFreesFullDisks(t *testing.T) {
	t.Parallel()
	longtest.External(t)
	s := startReplicatedShardIn(t, func() string {
		dir := t.TempDir()
		if err := mountSmallDisk(dir, 16<<20); err != nil {
			longtest.Skip(t, "no disk can be mounted: %v", err)
		}
		t.Cleanup(func() { unmountDisk(t, dir) })
		return dir
	})
	c := servertest.Dial(t, s.primary.Address())
	// call follows a handover to the member that has more room.
	call := func(args ...string) string {
		reply := c.Call(args...)
		if fields := strings.Fields(reply); len(fields) == 3 && fields[0] == "MOVED" {
			c = servertest.Dial(t, fields[2])
			return c.Call(args...)
		}
		return reply
	}
	key, value := func(i int) string { return fmt.Sprint("{b}", i) }, strings.Repeat("v", 100_000)
	written, writtenAt := 0, time.Now()
	servertest.Await(t, "writes are refused for good", func() bool {
		for written < 1000 && call("SET", key(written), value) == "OK" {
			written, writtenAt = written+1, time.Now()
		}
		return time.Since(writtenAt) > 2*time.Second
	})
	if got := call("SET", key(written), value); !strings.Contains(got, "aof-disk-reserve") {
		t.Fatalf("write %d got %q", written, got)
	}
	for i := range written / 2 {
		if got := call("DEL", key(i)); got != "1" {
			t.Fatalf("DEL got %q", got)
		}
	}
	for i := range written / 4 {
		servertest.Await(t, "writes are accepted", func() bool { return call("SET", key(i), value) == "OK" })
	}
	for i := written / 2; i < written; i++ {
		if call("STRLEN", key(i)) != "100000" {
			t.Fatalf("key %d of %d is missing", i, written)
		}
	}
	if inSync := c.InfoField("replication", "ember_in_sync_replicas"); inSync != "1" {
		t.Errorf("%s replicas are in sync", inSync)
	}
}

// Another program fills the disk, and writes use up what the log has preallocated.
func TestFlushAllFreesADiskThatAnotherProgramHasFilled(t *testing.T) {
	t.Parallel()
	longtest.External(t)
	dir := t.TempDir()
	if err := mountSmallDisk(dir, 32<<20); err != nil {
		longtest.Skip(t, "no disk can be mounted: %v", err)
	}
	t.Cleanup(func() { unmountDisk(t, dir) })
	p, c := startAndDial(t, dir, "--cluster-init")
	value := strings.Repeat("v", 100_000)
	for i := range 80 {
		c.Expect("OK", "SET", fmt.Sprint("key ", i), value)
	}
	servertest.Await(t, "the node has its ballast", func() bool {
		_, err := os.Stat(filepath.Join(dir, ".ballast"))
		return err == nil
	})
	if err := os.WriteFile(filepath.Join(dir, "other"), make([]byte, 32<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk: %v", err)
	}
	// call returns "" if the log rejects the command, which closes the connection.
	call := func(args ...string) string {
		c := servertest.Dial(t, p.Address())
		c.Command(args...)
		reply, err := c.Reply()
		if err != nil {
			return ""
		}
		return servertest.FormatReply(reply)
	}
	servertest.Await(t, "writes are refused", func() bool { return strings.HasPrefix(call("SET", "key 0", value), "MISCONF") })
	servertest.Await(t, "FLUSHALL is accepted", func() bool { return call("FLUSHALL") == "OK" })
	servertest.Await(t, "writes are accepted", func() bool { return call("SET", "later", value) == "OK" })
}
