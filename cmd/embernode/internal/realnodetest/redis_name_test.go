//go:build unix

package realnodetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestRedisNameSavesAtAStop(t *testing.T) {
	t.Parallel()
	args := []string{"redis-server", "--appendonly", "no"}
	p, c := startAndDial(t, t.TempDir(), args...)
	c.Expect("OK", "SET", "k", "v")
	p.Stop(syscall.SIGTERM)
	_, c = startAndDial(t, p.Dir, args...)
	c.Expect("v", "GET", "k")

	// The image runs the nodes of the chart under that name too.
	for _, args := range [][]string{{"--standalone"}, {"redis-server", "--cluster-init"}} {
		_, c = startAndDial(t, t.TempDir(), args...)
		c.Expect("save ", "CONFIG", "GET", "save")
	}
}

// startUnableToSave starts a node without a data log, whose saves fail until the test removes obstacle.
func startUnableToSave(t *testing.T, policy string) (p *nodetest.Process, obstacle string) {
	p, c := startAndDial(t, t.TempDir(), "redis-server", "--appendonly", "no", "--maxmemory-policy", policy)
	obstacle = filepath.Join(p.Dir, "dump.rdb.saving")
	if err := os.Mkdir(obstacle, 0o700); err != nil {
		t.Fatal(err)
	}
	c.Expect("OK", "SET", "k", "v")
	c.Command("SAVE")
	if reply := c.Text(); !strings.Contains(reply, "cannot save the dump") {
		t.Fatalf("SAVE replies %q", reply)
	}
	return p, obstacle
}

func TestCacheThatCannotSaveServesAndExitsWithAnError(t *testing.T) {
	t.Parallel()
	p, _ := startUnableToSave(t, "allkeys-lru")
	servertest.Dial(t, p.Address()).Expect("OK", "SET", "k", "later")
	if status := p.Stop(syscall.SIGTERM); status != 1 {
		t.Errorf("the exit status is %d", status)
	}
	p.AwaitLog("the writes since the last successful save are lost")
}

func TestStoreThatCannotSaveStopsAtALaterSignal(t *testing.T) {
	t.Parallel()
	p, obstacle := startUnableToSave(t, "noeviction")
	p.Signal(syscall.SIGTERM)
	p.AwaitLog("send the signal again")
	servertest.Dial(t, p.Address()).Expect("v", "GET", "k")
	os.Remove(obstacle)
	if status := p.Stop(syscall.SIGTERM); status != 0 {
		t.Errorf("the exit status is %d", status)
	}
	_, c := startAndDial(t, p.Dir, "redis-server", "--appendonly", "no")
	c.Expect("v", "GET", "k")
}

func TestLatestBackupIsRestored(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "redis-server")
	callAll(t, c, "SET k saved", "SAVE", "SET k later")
	dump := filepath.Join(p.Dir, "dump.rdb")
	backup := readFile(t, dump)
	p.Stop(syscall.SIGTERM)
	writeFile(t, dump, backup)
	_, c = startAndDial(t, p.Dir, "redis-server")
	c.Expect("saved", "GET", "k")
}

func TestOwnDumpThatReturnsAfterTheStopIsRestored(t *testing.T) {
	t.Parallel()
	args := []string{"redis-server", "--save", ""}
	p, c := startAndDial(t, t.TempDir(), args...)
	callAll(t, c, "SET k saved", "SAVE", "SET k later")
	dump := filepath.Join(p.Dir, "dump.rdb")
	backup := readFile(t, dump)
	os.Remove(dump)
	p.Stop(syscall.SIGTERM)
	writeFile(t, dump, backup)
	_, c = startAndDial(t, p.Dir, args...)
	c.Expect("saved", "GET", "k")
}

func TestOwnDumpThatReturnsIsLoadedBesideAnOlderLog(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "--standalone")
	callAll(t, c, "SET k logged")
	p.Stop(syscall.SIGTERM)
	args := []string{"--standalone", "--appendonly", "no"}
	p, c = startAndDial(t, p.Dir, args...)
	callAll(t, c, "SET k saved", "SAVE")
	dump := filepath.Join(p.Dir, "dump.rdb")
	backup := readFile(t, dump)
	os.Remove(dump)
	p.Stop(syscall.SIGTERM)
	writeFile(t, dump, backup)
	_, c = startAndDial(t, p.Dir, args...)
	c.Expect("saved", "GET", "k")
}

func TestRedisNameChoosesTheFileAsRedisDoes(t *testing.T) {
	t.Parallel()
	withFiles := func(dump string) string {
		dir := t.TempDir()
		writeFile(t, filepath.Join(dir, "appendonly.aof"), []byte(servertest.Encode("SET", "k", "aof")))
		if dump != "" {
			writeFile(t, filepath.Join(dir, "dump.rdb"), []byte(dump))
		}
		return dir
	}
	for _, c := range []struct{ args, dump, want string }{
		{"redis-server", dumpOfRedis, "v"},
		{"redis-server", "", "aof"},
		{"redis-server --appendonly yes", dumpOfRedis, "aof"},
		{"--standalone", dumpOfRedis, "aof"},
	} {
		_, client := startAndDial(t, withFiles(c.dump), strings.Fields(c.args)...)
		if got := client.Call("GET", "k"); got != c.want {
			t.Errorf("%s: k is %q, want %q", c.args, got, c.want)
		}
	}
	empty := strings.Replace(dumpOfRedis, "\x00\x01k\x01v", "", 1)
	expectError(t, lastLine(nodetest.StartFails(t, withFiles(empty), "redis-server")), "has no keys", "--appendonly yes")
}

// Redis would load the file, so the node must not rename it and go on with its log.
func TestRestoredAOFIsNotIgnored(t *testing.T) {
	t.Parallel()
	args := []string{"redis-server", "--appendonly", "yes"}
	p, c := startAndDial(t, t.TempDir(), args...)
	c.Expect("OK", "SET", "k", "logged")
	p.Stop(syscall.SIGTERM)
	aof := filepath.Join(p.Dir, "appendonly.aof")
	writeFile(t, aof, []byte(servertest.Encode("SET", "k", "restored")))
	expectError(t, lastLine(nodetest.StartFails(t, p.Dir, args...)), "move data-0*", "remove "+aof)
	os.Remove(aof)
	_, c = startAndDial(t, p.Dir, args...)
	c.Expect("logged", "GET", "k")
}

func TestSettingAppendOnlyAtEachStartLeavesNoOldLogs(t *testing.T) {
	t.Parallel()
	for value, args := range map[string][]string{"yes": {"redis-server", "--appendonly", "no"}, "no": likeRedis} {
		dir := t.TempDir()
		for i := range 3 {
			p, c := startAndDial(t, dir, args...)
			callAll(t, c, "INCR before", "CONFIG SET appendonly "+value)
			c.Expect(fmt.Sprint(i+1), "INCR", "after")
			p.Stop(syscall.SIGTERM)
		}
		expectFiles(t, dir, "old-log-*", 0)
	}
}

// After a failover, a client with READONLY connections still takes the replica for the primary.
func TestWritingScriptAtAReplicaIsRedirected(t *testing.T) {
	t.Parallel()
	volumes := newVolumes(t, 2)
	for i := range volumes {
		writeRoles(t, volumes, i, "master - 0-16383", "slave 0")
	}
	volumes[0].start(t)
	c := servertest.Dial(t, volumes[1].start(t).Address())
	c.Expect("OK", "READONLY")
	servertest.Await(t, "the replica runs a script", func() bool {
		return c.Call("EVAL", "return redis.call('EXISTS', KEYS[1])", "1", "k") == "0"
	})
	const write = "redis.call('SET', KEYS[1], 1)"
	c.Expect("MOVED 7629 "+volumes[0].address(), "EVAL", write, "1", "k")
	c.Expect("handled", "EVAL", "redis.pcall('SET', KEYS[1], 1) return 'handled'", "1", "k")
	if reply := c.Call("EVAL", "redis.call('PUBLISH', 'c', 1) "+write, "1", "k"); !strings.HasPrefix(reply, "READONLY") {
		t.Errorf("a client would publish twice after %q", reply)
	}
}
