package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// writeDump writes a dump with the keys key:0, key:1 and so on into a directory.
func writeDump(t *testing.T, dir string, keys int) (path string) {
	t.Helper()
	space := keyspace.New(1)
	for i := range keys {
		key := fmt.Appendf(nil, "key:%d", i)
		space.Apply(keyspace.Effect{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: fmt.Appendf(nil, "value %d", i)})
	}
	var all slots.Set
	all.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	var file []byte
	for s := rdb.NewSnapshot(space, all, 1, "7.0.15"); !s.Done(); {
		file = s.Next(file, 1<<20)
	}
	path = filepath.Join(dir, "dump.rdb")
	if err := os.WriteFile(path, file, 0o666); err != nil {
		t.Fatal(err)
	}
	return path
}

func awaitServed(t *testing.T, c *servertest.Client) {
	t.Helper()
	servertest.Await(t, "all slots are served", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok") })
}

// TestANewNodeBeginsWithADump loads one once: later starts have the log.
func TestANewNodeBeginsWithADump(t *testing.T) {
	dir := t.TempDir()
	path := writeDump(t, dir, 5000)
	p := start(t, dir, "--cluster-init")
	c := servertest.Dial(t, p.address())
	awaitServed(t, c)
	c.Expect("value 4999", "GET", "key:4999")
	c.Expect("5000", "DBSIZE")
	c.Expect("1", "DEL", "key:1")
	if said := p.log.String(); !strings.Contains(said, `msg="the dump is read"`) || !strings.Contains(said, "keys=5000") {
		t.Errorf("the log does not tell of the dump:\n%s", said)
	}
	p.stop(syscall.SIGTERM)
	p = start(t, dir)
	c = servertest.Dial(t, p.address())
	c.Expect("4999", "DBSIZE")
	p.stop(syscall.SIGTERM)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	p = start(t, dir)
	servertest.Dial(t, p.address()).Expect("4999", "DBSIZE")
}

// Without a log of keys every start has those of the dump, as in Redis.
func TestADumpIsLoadedWithoutALog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeDump(t, dir, 100)
	var c *servertest.Client
	for range 2 {
		p := start(t, dir, "--appendonly", "no", "--cluster-init")
		c = servertest.Dial(t, p.address())
		awaitServed(t, c)
		c.Expect("100", "DBSIZE")
		c.Expect("OK", "SET", "another", "key")
		p.stop(syscall.SIGTERM)
	}
	p := start(t, dir, "--appendonly", "no")
	c = servertest.Dial(t, p.address())
	c.Expect("OK", "CONFIG", "SET", "appendonly", "yes")
	p.stop(syscall.SIGTERM) // which waits until the log has all keys
	if err := os.Remove(filepath.Join(dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	p = start(t, dir)
	servertest.Dial(t, p.address()).Expect("100", "DBSIZE")
}

// TestADamagedDumpStopsTheStart names the file and the place, and leaves nothing behind.
func TestADamagedDumpStopsTheStart(t *testing.T) {
	dir := t.TempDir()
	path := writeDump(t, dir, 5000)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	damaged := append([]byte{}, whole...)
	damaged[len(damaged)/2] ^= 1
	for want, content := range map[string][]byte{
		"is truncated":       whole[:len(whole)*2/3],
		"checksum":           damaged,
		"not an RDB file":    []byte("Once upon a time there was a file."),
		"more than once":     append(append(append([]byte{}, whole[:len(whole)-9]...), "\x00\x05key:7\x01v\xff"...), make([]byte, 8)...),
		"keys in database 3": append(append([]byte{}, whole[:9]...), 254, 3),
	} {
		if err := os.WriteFile(path, content, 0o666); err != nil {
			t.Fatal(err)
		}
		said := fail(t, dir)
		last := said[strings.LastIndex(strings.TrimSpace(said), "\n")+1:]
		if oneLine(t, last, path+" cannot be loaded: ", want); t.Failed() {
			return
		}
	}
	if err := os.Rename(path, path+".damaged"); err != nil {
		t.Fatal(err)
	}
	p := start(t, dir)
	servertest.Dial(t, p.address()).Expect("0", "DBSIZE")
}

// A crash while a dump is loaded leaves a part of a log, which the next start does not take for the keys.
func TestALoadingThatWasCutOffBeginsAnew(t *testing.T) {
	dir := keyLeftIn(t)
	if err := os.WriteFile(filepath.Join(dir, wal.DumpMarker), nil, 0o666); err != nil {
		t.Fatal(err)
	}
	own, err := filepath.Glob(filepath.Join(dir, "ember*")) // the node does not know of keys before they are loaded
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range own {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	writeDump(t, dir, 10)
	p := start(t, dir)
	servertest.Dial(t, p.address()).Expect("10", "DBSIZE")
	if _, err := os.Stat(filepath.Join(dir, wal.DumpMarker)); err == nil {
		t.Error("the mark is left over")
	}
}

// TestNodesShareADump has each node of a cluster load the keys of its own slots, and a node that is to join one none.
func TestNodesShareADump(t *testing.T) {
	dir := t.TempDir()
	writeDump(t, dir, 300)
	port := neighbours(t, 3)
	d := startDev(t, "--port", fmt.Sprint(port), "--dir", dir)
	d.read("Stop everything")
	sum := 0
	for i := range 3 {
		var keys int
		size := servertest.Dial(t, fmt.Sprintf("127.0.0.1:%d", port+i)).Call("DBSIZE")
		if _, err := fmt.Sscan(size, &keys); err != nil || keys < 50 || keys > 150 {
			t.Errorf("node %d has %s keys", i, size)
		}
		sum += keys
	}
	if sum != 300 {
		t.Errorf("there are %d keys", sum)
	}
	newcomer := t.TempDir()
	writeDump(t, newcomer, 300)
	p := start(t, newcomer, "--seed-peers", fmt.Sprintf("127.0.0.1:%d", port))
	c := servertest.Dial(t, p.address())
	awaitServed(t, c)
	c.Expect("0", "DBSIZE")
	_ = d.command.Process.Signal(os.Interrupt)
	d.read("^Stopping.$")
	_ = d.command.Wait()
}
