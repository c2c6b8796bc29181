package realnodetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// writeDump writes a dump with the keys key:0, key:1 and so on into a directory.
func writeDump(t *testing.T, dir string, keys int) (path string) {
	t.Helper()
	space := keyspace.New(1)
	for i := range keys {
		key := fmt.Appendf(nil, "key:%d", i)
		space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: fmt.Appendf(nil, "value %d", i)})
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

// A new node loads the dump once. Later starts use the data log.
func TestNewNodeLoadsDump(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := writeDump(t, dir, 5000)
	p := nodetest.Start(t, dir, "--cluster-init")
	c := servertest.Dial(t, p.Address())
	nodetest.AwaitServed(t, c)
	c.Expect("value 4999", "GET", "key:4999")
	c.Expect("5000", "DBSIZE")
	c.Expect("1", "DEL", "key:1")
	if output := p.Log.String(); !strings.Contains(output, `msg="dump loaded"`) || !strings.Contains(output, "keys=5000") {
		t.Errorf("the log does not mention the dump:\n%s", output)
	}
	p.Stop(syscall.SIGTERM)
	p, c = startAndDial(t, dir)
	c.Expect("4999", "DBSIZE")
	p.Stop(syscall.SIGTERM)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	_, c = startAndDial(t, dir)
	c.Expect("4999", "DBSIZE")
}

func TestKeysOfModulesAreSkippedOnRequest(t *testing.T) {
	t.Parallel()
	const moduleKey = "\x07\x04cart\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x02{}\x00"
	dump := "REDIS0010\xfe\x00" + moduleKey + "\x00\x01a\x01b\xff" + strings.Repeat("\x00", 8)
	for _, name := range []string{"dump.rdb", "appendonly.aof"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(dump), 0o666); err != nil {
			t.Fatal(err)
		}
		expectError(t, lastLine(nodetest.StartFails(t, dir)), "cannot load ", "rdb-skip-module-keys")
		p := nodetest.Start(t, dir, "--cluster-init", "--rdb-skip-module-keys", "yes")
		c := servertest.Dial(t, p.Address())
		nodetest.AwaitServed(t, c)
		c.Expect("a", "KEYS", "*")
		if output := p.Log.String(); !strings.Contains(output, "key=cart module=ReJSON-RL") {
			t.Errorf("%s: the log does not list the key:\n%s", name, output)
		}
	}
}

// The error names the file and the damage, and the node keeps none of the keys.
func TestDamagedDumpPreventsStart(t *testing.T) {
	t.Parallel()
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
		"duplicate key":      append(append(append([]byte{}, whole[:len(whole)-9]...), "\x00\x05key:7\x01v\xff"...), make([]byte, 8)...),
		"keys in database 3": append(append([]byte{}, whole[:9]...), 254, 3),
	} {
		if err := os.WriteFile(path, content, 0o666); err != nil {
			t.Fatal(err)
		}
		output := nodetest.StartFails(t, dir)
		if expectError(t, lastLine(output), "cannot load "+path+": ", want); t.Failed() {
			return
		}
	}
	if err := os.Rename(path, path+".damaged"); err != nil {
		t.Fatal(err)
	}
	p := nodetest.Start(t, dir)
	servertest.Dial(t, p.Address()).Expect("0", "DBSIZE")
}

// A crash during the load of a dump leaves a partial data log, which the next start discards.
func TestInterruptedDumpLoadRestarts(t *testing.T) {
	t.Parallel()
	dir := dirWithKey(t)
	if err := os.WriteFile(filepath.Join(dir, wal.DumpMarker), nil, 0o666); err != nil {
		t.Fatal(err)
	}
	// Remove the node log too, because it records the data log only after the load.
	own, err := filepath.Glob(filepath.Join(dir, "ember*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range own {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	writeDump(t, dir, 10)
	p := nodetest.Start(t, dir)
	servertest.Dial(t, p.Address()).Expect("10", "DBSIZE")
	if _, err := os.Stat(filepath.Join(dir, wal.DumpMarker)); err == nil {
		t.Error("the marker file remains")
	}
}

// Each node loads only the keys of its own slots from a dump, so a joining node loads none.
func TestNodesShareADump(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeDump(t, dir, 300)
	port := servertest.FreePorts(t, 3)[0]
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
	p := nodetest.Start(t, newcomer, "--seed-peers", fmt.Sprintf("127.0.0.1:%d", port))
	c := servertest.Dial(t, p.Address())
	nodetest.AwaitServed(t, c)
	c.Expect("0", "DBSIZE")
	_ = d.command.Process.Signal(os.Interrupt)
	d.read("^Stopping.$")
	_ = d.command.Wait()
}

// Of new nodes with one command line, the one that has a dump founds the cluster. A node that finds
// the cluster founded joins it, and says that it does not use its dump.
func TestSeededNodesLoadADump(t *testing.T) {
	t.Parallel()
	for holder, mode := range []string{"--standalone", "--standalone", "--cluster-init"} {
		t.Run(fmt.Sprint(mode, holder), func(t *testing.T) {
			t.Parallel()
			const unused = "not using the keys of the dump"
			f := newFleet(t, 3, mode)
			for i := range f.nodes {
				dir := t.TempDir()
				if i == holder {
					writeDump(t, dir, 100)
				}
				f.start(i, dir)
			}
			f.awaitHealthy()
			c := f.owner("key:7")
			c.Expect("100", "DBSIZE")

			dir := t.TempDir()
			writeDump(t, dir, 300)
			late := nodetest.Start(t, dir, f.flags...)
			late.AwaitLog(unused)
			newcomer := servertest.Dial(t, late.Address())
			servertest.Await(t, "the late node drops its keys", func() bool { return newcomer.Call("DBSIZE") != "300" })
			c.Expect("100", "DBSIZE")
			if log := f.nodes[holder].Log.String(); strings.Contains(log, unused) {
				t.Errorf("the founder warns:\n%s", log)
			}
		})
	}
}

// A standalone node that has loaded a dump and restarted still founds no cluster while one of its
// seed peers is silent, because that peer may have one.
func TestDumpFoundsNoClusterAfterARestart(t *testing.T) {
	t.Parallel()
	f, dir := newFleet(t, 3, "--standalone"), t.TempDir()
	writeDump(t, dir, 100)
	f.start(1, dir)
	f.nodes[1].AwaitLog("dump loaded")
	f.nodes[1].Kill()
	f.start(0, t.TempDir())
	f.start(1, dir)
	servertest.Await(t, "the two nodes have met", func() bool { return strings.Count(f.call(1, "CLUSTER", "NODES"), "@") == 2 })
	if nodes := f.call(1, "CLUSTER", "NODES"); strings.Contains(nodes, "0-16383") {
		t.Fatalf("two of three nodes have founded a cluster:\n%s", nodes)
	}
	f.start(2, t.TempDir())
	f.awaitHealthy()
	f.owner("key:7").Expect("100", "DBSIZE")
}

// SAVE replies with the reason when it cannot write the dump.
func TestSaveErrors(t *testing.T) {
	t.Parallel()
	p := nodetest.Start(t, t.TempDir(), "--dbfilename", "data-000001.wal")
	c := servertest.Dial(t, p.Address())
	if got := c.Call("SAVE"); !strings.Contains(got, "choose another dbfilename") {
		t.Errorf("SAVE over the node's own log: %q", got)
	}
	c.Expect("OK", "CONFIG", "SET", "dbfilename", "other.rdb")
	c.Expect("OK", "SAVE")
	if _, err := os.Stat(filepath.Join(p.Dir, "other.rdb")); err != nil {
		t.Error(err)
	}
	if got := c.Call("CONFIG", "SET", "dbfilename", "../dump.rdb"); !strings.Contains(got, "can't be a path") {
		t.Errorf("a path: %q", got)
	}
	c.Expect("OK", "CONFIG", "SET", "dbfilename", "")
	c.Expect("OK", "SAVE") // only syncs the log
}
