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
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/testing/longtest"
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

// runAsRedis runs a shell under Redis's name, which stands in for a Redis without an AOF.
func runAsRedis(t *testing.T, dir string) (stop func()) {
	t.Helper()
	longtest.StartsPrograms(t)
	program := filepath.Join(t.TempDir(), "redis-server")
	if err := os.Symlink("/bin/sh", program); err != nil {
		t.Fatal(err)
	}
	redis := exec.Command(program, "-c", "read line")
	redis.Dir = dir
	input, _ := redis.StdinPipe()
	if err := redis.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() {
		input.Close()
		redis.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func TestDumpOfARunningRedisIsLeftAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	dump := filepath.Join(dir, "dump.rdb")
	writeFile(t, dump, []byte(dumpOfRedis))
	stopRedis := runAsRedis(t, dir)
	_, c := startAndDial(t, dir, "--standalone")
	reply := c.Call("SAVE")
	if !strings.Contains(reply, "another server still runs") || !bytes.Equal(readFile(t, dump), []byte(dumpOfRedis)) {
		t.Errorf("SAVE: %s", reply)
	}
	stopRedis()
	c.Expect("OK", "SAVE")
	expectFiles(t, dir, "dump.rdb.redis-*", 1)
}

// A Redis with another dbfilename does not keep a node from saving over a dump of Ember, such as
// one that an earlier release has left without a record.
func TestRedisBesideTheNodeStopsNoSave(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "dump.rdb"), []byte(dumpOfRedis))
	p, _ := startAndDial(t, dir, "--standalone")
	p.Stop(syscall.SIGTERM)
	runAsRedis(t, dir)
	for _, appendOnly := range []string{"yes", "no"} {
		os.Remove(filepath.Join(dir, wal.DumpRecord))
		p, c := startAndDial(t, dir, "--standalone", "--appendonly", appendOnly)
		callAll(t, c, "SAVE", "SET k later")
		p.Stop(syscall.SIGTERM)
		if appendOnly == "yes" && !bytes.Contains(readFile(t, filepath.Join(dir, "dump.rdb")), []byte("later")) {
			t.Error("the stop has not saved the keys for Redis")
		}
	}
}
