package server

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

const smallDisk = 8 << 20

// measureSmallDisk measures a directory as if it were a disk of smallDisk bytes.
func measureSmallDisk(dir string) (core.DiskMeasured, bool) {
	space := core.DiskMeasured{Free: smallDisk, Total: smallDisk}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil { // otherwise it has just been removed
			space.Free -= info.Size()
		}
	}
	return space, err == nil
}

func serveOnSmallDisk(t *testing.T, args ...string) (c *servertest.Client, dir string, free func() int64) {
	t.Helper()
	config := parse(t, append([]string{"--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir(), "--cluster-init"}, args...)...)
	s := newServer(config, Options{Log: slog.New(slog.DiscardHandler)})
	s.measureDisk = measureSmallDisk
	if err := s.open(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- s.Run(context.Background()) }()
	t.Cleanup(func() {
		s.loop.stop()
		if err := <-ended; err != nil {
			t.Errorf("the server ended with %v", err)
		}
	})
	c = servertest.Dial(t, fmt.Sprint("127.0.0.1:", s.clientPort))
	servertest.Await(t, "the slots are served", func() bool { return c.Call("SET", "first", "value") == "OK" })
	return c, config.Dir, func() int64 {
		space, _ := measureSmallDisk(config.Dir)
		return space.Free
	}
}

var pageValue = strings.Repeat("v", 50_000)

func TestReserveAcceptsOnlyDeletions(t *testing.T) {
	t.Parallel()
	c, dir, free := serveOnSmallDisk(t)
	marked := func() bool {
		_, err := os.Stat(filepath.Join(dir, reserveMarker))
		return err == nil
	}
	refusal := "OK"
	written, writtenAt := 0, time.Now()
	servertest.Await(t, "writes are refused for good", func() bool {
		for refusal = "OK"; refusal == "OK"; {
			if refusal = c.Call("SET", fmt.Sprint("{k}", written), pageValue); free() < 0 {
				t.Fatalf("write %d has filled the disk", written)
			} else if refusal == "OK" {
				written, writtenAt = written+1, time.Now()
			}
		}
		if c.InfoField("persistence", "aof_rewrite_in_progress") == "1" {
			writtenAt = time.Now()
		}
		return marked() && time.Since(writtenAt) > 2*measureInterval
	})
	if !strings.HasPrefix(refusal, servertest.DiskFull) {
		t.Fatalf("the write got %q", refusal)
	}
	if c.InfoField("server", "ember_ready") != "1" {
		t.Error("the node is not ready, so no client of a load balancer could delete keys")
	}
	if got := c.Call("EVAL", "return redis.call('SET', KEYS[1], 1)", "1", "key"); !strings.Contains(got, "MISCONF") {
		t.Errorf("a script got %q", got)
	}
	c.Expect("OK", "MULTI")
	c.Expect("QUEUED", "DEL", "first")
	if got := c.Call("EXEC"); strings.Contains(got, "MISCONF") {
		t.Errorf("a transaction that deletes got %q", got)
	}
	c.Expect("OK", "FLUSHALL")
	servertest.Await(t, "the log has shrunk", func() bool { return free() > smallDisk*3/4 })
	servertest.Await(t, "writes are accepted", func() bool { return c.Call("SET", "later", pageValue) == "OK" })
	servertest.Await(t, "the marker is removed", func() bool { return !marked() })
}

// The log is far below auto-aof-rewrite-min-size, so only the reserve can cause the rewrites.
func TestOverwritesDoNotFillASmallDisk(t *testing.T) {
	t.Parallel()
	c, _, free := serveOnSmallDisk(t)
	for i := range 3 * smallDisk / len(pageValue) {
		servertest.Await(t, "the write is accepted", func() bool { return c.Call("SET", fmt.Sprint(i%10), pageValue) == "OK" })
		if free() < 0 {
			t.Fatalf("write %d has filled the disk", i)
		}
	}
}

// A save point leaves the reserve alone, but no write follows the dump for the way back to Redis.
func TestLastDumpForRedisUsesTheReserve(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "appendonly.aof"), []byte(aofOf("SET k v")), 0o666); err != nil {
		t.Fatal(err)
	}
	t.Run("until the stop", func(t *testing.T) {
		c, _, _ := serveOnSmallDisk(t, "--standalone", "--dir", dir)
		for i := range smallDisk / 3 / len(pageValue) {
			servertest.Await(t, "the write is accepted", func() bool { return c.Call("SET", fmt.Sprint(i), pageValue) == "OK" })
		}
		c.Expect("OK", "CONFIG", "SET", "save", "1 1")
		servertest.Await(t, "the save is skipped", func() bool { return c.InfoField("persistence", "rdb_last_bgsave_status") == "err" })
		c.Expect("OK", "SET", "last", "the last value")
	})
	if dump, err := os.ReadFile(filepath.Join(dir, "dump.rdb")); !strings.Contains(string(dump), "the last value") {
		t.Errorf("the dump lacks the last write (%v)", err)
	}
}
