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

// A shutdown right after appendonly is turned on waits for the rewrite, so the next start loads the
// current keys and not the old log.
func TestShutdownWaitsForFirstRewrite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, c := startAndDial(t, dir, "--cluster-init")
	c.Expect("OK", "SET", "key", "old")
	c.Expect("OK", "CONFIG", "SET", "appendonly", "no")
	c.Expect("OK", "SET", "key", "new")
	for i := range 100 {
		c.Expect("OK", "SET", fmt.Sprint(i), strings.Repeat("v", 100_000))
	}
	c.Expect("OK", "CONFIG", "SET", "appendonly", "yes")
	if code := p.Stop(syscall.SIGTERM); code != 0 {
		t.Errorf("exit status %d:\n%s", code, p.Log)
	}
	_, c = startAndDial(t, dir)
	c.Expect("new", "GET", "key")
	c.Expect("101", "DBSIZE")
}

// With appendonly no, a node writes a dump at its save points and at shutdown, as Redis does.
func TestSavePoints(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	args := []string{"--cluster-init", "--appendonly", "no", "--save", "1", "1", "--save", "3600", "5"}
	p, c := startAndDial(t, dir, args...)
	c.Expect("save 1 1 3600 5", "CONFIG", "GET", "save")
	c.Expect("OK", "SET", "a", "1")
	servertest.Await(t, "the keys are saved", func() bool { return c.InfoField("persistence", "rdb_saves") == "1" })
	p.Kill()

	p, c = startAndDial(t, dir, args...)
	c.Expect("1", "GET", "a")
	c.Expect("OK", "CONFIG", "SET", "save", "3600 1")
	c.Expect("OK", "SET", "b", "2")
	p.Stop(syscall.SIGTERM)

	_, c = startAndDial(t, dir, args...)
	c.Expect("2", "GET", "b")
}

// With appendonly no, every start loads the dump, as in Redis.
func TestDumpIsLoadedWithoutAppendOnly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeDump(t, dir, 100)
	var c *servertest.Client
	for range 2 {
		p := nodetest.Start(t, dir, "--appendonly", "no", "--cluster-init")
		c = servertest.Dial(t, p.Address())
		nodetest.AwaitServed(t, c)
		c.Expect("100", "DBSIZE")
		c.Expect("OK", "SET", "another", "key")
		p.Stop(syscall.SIGTERM)
	}
	p := nodetest.Start(t, dir, "--appendonly", "no")
	c = servertest.Dial(t, p.Address())
	c.Expect("OK", "CONFIG", "SET", "appendonly", "yes")
	p.Stop(syscall.SIGTERM) // waits until the log has all keys
	if err := os.Remove(filepath.Join(dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	_, c = startAndDial(t, dir)
	c.Expect("100", "DBSIZE")
}
