package realnodetest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// The test stands in for a Redis in another container, which shows only by writing to its AOF.
func TestOpenAOFIsLeftAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	live, err := os.Create(filepath.Join(dir, "appendonly.aof"))
	if err != nil {
		t.Fatal(err)
	}
	defer live.Close()
	live.WriteString(servertest.Encode("SET", "k", "v"))
	p, c := startAndDial(t, dir, "--standalone")
	c.Expect("v", "GET", "k")
	p.AwaitLog("another server still runs")
	p.Stop(syscall.SIGTERM)
	expectFiles(t, dir, "appendonly*", 1)
	expectFiles(t, dir, "from-redis", 0)
}

// A shell under Redis's name stands in for a Redis without an AOF.
func TestDumpOfARunningRedisIsLeftAlone(t *testing.T) {
	t.Parallel()
	dir, program := t.TempDir(), filepath.Join(t.TempDir(), "redis-server")
	dump := filepath.Join(dir, "dump.rdb")
	writeFile(t, dump, []byte(dumpOfRedis))
	if err := os.Symlink("/bin/sh", program); err != nil {
		t.Fatal(err)
	}
	redis := exec.CommandContext(t.Context(), program, "-c", "read line")
	redis.Dir = dir
	input, _ := redis.StdinPipe()
	if err := redis.Start(); err != nil {
		t.Fatal(err)
	}
	_, c := startAndDial(t, dir, "--standalone")
	if reply := c.Call("SAVE"); !strings.Contains(reply, "another server still runs") || !bytes.Equal(readFile(t, dump), []byte(dumpOfRedis)) {
		t.Errorf("SAVE: %s", reply)
	}
	input.Close()
	redis.Wait()
	c.Expect("OK", "SAVE")
	expectFiles(t, dir, "dump.rdb.redis-*", 1)
}
