//go:build unix

package realnodetest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// Redis finds the writes since the switch in its own directory, with the configuration file that
// the node has rewritten. After that, the node does not serve its outdated log.
func TestPeersTakeTheirDirectoryBack(t *testing.T) {
	forEachPeer(t, func(t *testing.T, p peer) {
		for _, appendOnly := range []string{"yes", "no"} {
			dir, file := t.TempDir(), servertest.WriteConfig(t, "cluster-enabled no")
			r, server := startServerIn(t, p.program, dir, "--appendonly", appendOnly)
			callAll(t, r, "MSET n 1 gone 1", "SAVE")
			server.Process.Signal(syscall.SIGTERM)
			server.Wait()

			node, _ := startAndDial(t, dir, file)
			node.Kill() // the server's dump is still in place, and is not new
			node, c := startAndDial(t, dir, file)
			callAll(t, c, "DEL gone", "SAVE", "INCR n")
			node.Kill()
			if appendOnly == "yes" {
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				output, _ := exec.CommandContext(ctx, p.program, "--bind", "127.0.0.1", "--port", fmt.Sprint(servertest.FreePorts(t, 1)[0]),
					"--dir", dir, "--appendonly", "yes").CombinedOutput()
				if ctx.Err() != nil || !strings.Contains(string(output), "Ember has newer keys") {
					t.Errorf("the server does not refuse the directory of a crashed node:\n%s", output)
				}
				cancel()
			}
			node, c = startAndDial(t, dir, file)
			callAll(t, c, "INCR n", "CONFIG REWRITE")
			node.Stop(syscall.SIGTERM)

			r, server = startServerIn(t, p.program, dir, "--include", file, "--appendonly", appendOnly)
			r.Expect("n", "KEYS", "*")
			r.Expect("3", "GET", "n")
			if kept, _ := filepath.Glob(filepath.Join(dir, "dump.rdb.redis-*")); len(kept) != 1 {
				t.Errorf("the server's own dump is kept as %q", kept)
			}

			callAll(t, r, "INCR n")
			if appendOnly == "no" {
				callAll(t, r, "SAVE")
			}
			server.Process.Signal(syscall.SIGTERM)
			server.Wait()
			refusal := nodetest.StartFails(t, dir, file)
			for _, pattern := range []string{"data-0*", "data.end", "ember-0*", "ember.end"} {
				if !strings.Contains(refusal, pattern) {
					t.Errorf("the node does not advise moving %s:\n%s", pattern, refusal)
				}
				logs, _ := filepath.Glob(filepath.Join(dir, pattern))
				for _, path := range logs {
					os.Remove(path)
				}
			}
			for range 2 {
				node, c = startAndDial(t, dir, file)
				c.Expect("4", "GET", "n")
				node.Kill()
			}
		}
	})
}

func TestOutdatedAOFIsReplacedAndKept(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"--standalone", "--cluster-init"} {
		dir := t.TempDir()
		path := filepath.Join(dir, "appendonly.aof")
		expectFile := func(pattern, want string) {
			t.Helper()
			files, _ := filepath.Glob(pattern)
			if content, _ := os.ReadFile(strings.Join(files, " ")); !strings.Contains(string(content), want) {
				t.Fatalf("%s: %q has %q, want %q", mode, files, content, want)
			}
		}
		os.WriteFile(path, []byte(servertest.Encode("SET", "k", "original")), 0o666)
		p, c := startAndDial(t, dir, mode)
		callAll(t, c, "SAVE", "SET k second")
		expectFile(path, "Ember has newer keys")
		p.Stop(syscall.SIGTERM)
		expectFile(path, "second")

		p, c = startAndDial(t, dir, mode)
		callAll(t, c, "SAVE", "SET k third")
		os.Mkdir(filepath.Join(dir, "dump.rdb.saving"), 0o777) // the last save fails
		if status := p.Stop(syscall.SIGTERM); status != 1 || !strings.Contains(p.Log.String(), "but not in the dump") {
			t.Errorf("exit status %d:\n%s", status, p.Log)
		}
		expectFile(path, "Ember has newer keys")
		expectFile(path+".redis-*", "original")
	}
}

// This is how Redis's manual restores a dump on a server with an AOF.
func TestAOFIsCurrentAfterAppendOnlyIsTurnedOn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "appendonly.aof")
	writeFile(t, path, []byte(servertest.Encode("SET", "k", "original")))
	p, _ := startAndDial(t, dir, "--standalone")
	p.Stop(syscall.SIGTERM)
	p, c := startAndDial(t, dir, "--standalone", "--appendonly", "no")
	callAll(t, c, "CONFIG SET appendonly yes", "SET k later")
	if content := string(readFile(t, path)); !strings.Contains(content, "Ember has newer keys") {
		t.Errorf("Redis would load %q", content)
	}
	if status := p.Stop(syscall.SIGTERM); status != 0 || !strings.Contains(string(readFile(t, path)), "later") {
		t.Errorf("exit status %d, and the AOF is %q", status, readFile(t, path))
	}
}

const dumpOfRedis = "REDIS0009\xfa\x08used-mem\x011\xfe\x00\x00\x01k\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00"

func TestDirectoryOfRedisGetsItsSavePoints(t *testing.T) {
	t.Parallel()
	dir, file := t.TempDir(), servertest.WriteConfig(t, "cluster-enabled no")
	writeFile(t, filepath.Join(dir, "dump.rdb"), []byte(dumpOfRedis))
	for range 2 {
		p, c := startAndDial(t, dir, file)
		c.Expect("save 3600 1 300 100 60 10000", "CONFIG", "GET", "save")
		p.Stop(syscall.SIGTERM)
	}
	p, c := startAndDial(t, dir, file)
	c.Expect("OK", "CONFIG", "SET", "save", "")
	callAll(t, c, "CONFIG REWRITE", "SET k later")
	c.Command("SHUTDOWN", "NOSAVE")
	if status := p.Wait(); status != 0 {
		t.Errorf("exit status %d after NOSAVE:\n%s", status, p.Log)
	}
	_, c = startAndDial(t, dir, file)
	c.Expect("save ", "CONFIG", "GET", "save")
}

func TestOtherFilesBesideTheAOFStay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	os.Mkdir(filepath.Join(dir, "appendonlydir"), 0o777)
	for name, content := range map[string]string{
		"appendonly.aof.manifest":   "file appendonly.aof.1.incr.aof seq 1 type i\n",
		"appendonly.aof.1.incr.aof": servertest.Encode("SET", "k", "v"),
		"appendonly.aof2.manifest":  "of another server",
	} {
		writeFile(t, filepath.Join(dir, "appendonlydir", name), []byte(content))
	}
	p, _ := startAndDial(t, dir, "--standalone")
	if status := p.Stop(syscall.SIGTERM); status != 0 {
		t.Errorf("exit status %d:\n%s", status, p.Log)
	}
	expectFiles(t, dir, "appendonlydir/appendonly.aof.manifest", 0)
	expectFiles(t, dir, "appendonlydir/appendonly.aof2.manifest", 1)
	expectFiles(t, dir, "appendonlydir/appendonly.aof.redis-*/*", 2)
}
