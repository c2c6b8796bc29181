package nodedir

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/config"
)

// dumpOfRedis has as much of a dump as the rules read.
const dumpOfRedis = "REDIS0011\xfa\x08used-mem"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.WriteFile(path, []byte(text), 0o666))
	return path
}

// start does with a directory what a program does before it makes its node. It returns the
// directory unlocked if that fails.
func start(t *testing.T, program, dir string, args ...string) (*Directory, error) {
	t.Helper()
	c, err := config.ParseAs(program, append([]string{"--dir", dir}, args...), io.Discard)
	must(t, err)
	d, err := Open(Options{
		Config: c, Settings: &c.Settings, AOFDirectory: "appendonlydir", AOFName: "appendonly.aof",
		FirstBoot: true, Unsynced: true, Log: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	nodeLog, recovered, err := d.OpenNodeLog(func() error { return nil })
	if err == nil {
		must(t, nodeLog.Close())
		err = d.PlanStart(recovered)
	}
	if err != nil {
		must(t, d.Close())
	}
	return d, err
}

func TestANewNodeChoosesAmongTheFilesOfRedis(t *testing.T) {
	for _, c := range []struct {
		files, args string
		action      startAction
		loads       string
	}{
		{"", "--appendonly yes", loadLog, ""},
		{"", "--appendonly no", startEmpty, ""},
		{"dump.rdb", "--appendonly yes", loadDump, "dump.rdb"},
		{"dump.rdb", "--dbfilename other.rdb", loadLog, ""},
		{"appendonly.aof", "--appendonly no", startEmpty, ""},
		{"dump.rdb appendonly.aof", "--appendonly yes", loadAOF, "appendonly.aof"},
		{"dump.rdb appendonly.aof", "--appendonly no", loadDump, "dump.rdb"},
		{"dump.rdb appendonly.aof", "--replicaof 127.0.0.1 21000", syncFromPrimary, ""},
	} {
		dir := t.TempDir()
		for name := range strings.FieldsSeq(c.files) {
			write(t, dir, name, dumpOfRedis)
		}
		d, err := start(t, "embernode", dir, strings.Fields("--standalone "+c.args)...)
		must(t, err)
		if loads := strings.TrimPrefix(d.Plan.File, dir+string(filepath.Separator)); d.Plan.action != c.action || loads != c.loads {
			t.Errorf("with %q and %s, the node %s (%q); want that it %s (%q)", c.files, c.args, d.Plan.action, loads, c.action, c.loads)
		}
		must(t, d.Close())
	}
}

func TestASaveReplacesOnlyTheNodesOwnDump(t *testing.T) {
	dir := t.TempDir()
	d, err := start(t, "embernode", dir, "--standalone")
	must(t, err)
	defer d.Close()
	var kept []string
	save := func(text string) {
		must(t, d.ReplaceDump(write(t, dir, "saving", text), d.DumpPath(), true, func(path string) {
			text, err := os.ReadFile(path)
			must(t, err)
			kept = append(kept, string(text))
		}))
	}
	save("first")
	save("second")
	for range 2 { // the second time, the node has a copy already
		write(t, dir, "dump.rdb", "the user's")
		save("third")
	}
	if text, _ := os.ReadFile(d.DumpPath()); string(text) != "third" || len(kept) != 1 || kept[0] != "the user's" {
		t.Errorf("the dump is %q, and the node has kept %q", text, kept)
	}
}

// nodesFile returns a nodes.conf in which this node has the given slots, and another has the last.
func nodesFile(slots string) string {
	return strings.Repeat("a", 40) + " 127.0.0.1:21000@31000 myself,master - 0 0 1 connected " + slots + "\n" +
		strings.Repeat("b", 40) + " 127.0.0.1:21001@31001 master - 0 0 2 connected 16383\n" +
		"vars currentEpoch 2 lastVoteEpoch 0\n"
}

// A node follows a changed nodes.conf until it may have served, and refuses it afterwards.
func TestATakeOverStartsOverOnlyWhileItWaits(t *testing.T) {
	dir := t.TempDir()
	startWith := func(slots string) (*Directory, error) {
		write(t, dir, "nodes.conf", nodesFile(slots))
		return start(t, "redis-server", dir, "--cluster-enabled", "yes")
	}
	first, err := startWith("0-9")
	must(t, err)
	must(t, first.Close())
	second, err := startWith("0-19")
	must(t, err)
	if !first.TakeOver.Waits || !second.TakeOver.Waits || first.dumps.TakeOver.Cluster == second.dumps.TakeOver.Cluster {
		t.Errorf("the first start has %+v, and the second %+v", first.dumps.TakeOver, second.dumps.TakeOver)
	}
	must(t, second.FinishTakeOver())
	must(t, second.Close())

	if _, err := startWith("0-29"); err == nil || !strings.Contains(err.Error(), "has changed since this node took over") {
		t.Fatalf("a start with other slots returns %v", err)
	}
	last, err := startWith("0-19")
	must(t, err)
	if last.TakeOver.Waits {
		t.Error("a node that may have served waits again")
	}
	must(t, last.Close())
}

func TestAStartIsRefusedAfterRedisHasSavedHere(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "nodes.conf", nodesFile("0-9"))
	write(t, dir, "dump.rdb", dumpOfRedis+"before")
	d, err := start(t, "redis-server", dir, "--cluster-enabled", "yes", "--appendonly", "yes")
	must(t, err)
	must(t, d.FinishTakeOver())
	d.AdoptRedisFiles()
	must(t, d.Close())

	write(t, dir, "dump.rdb", dumpOfRedis+"after")
	_, err = start(t, "redis-server", dir, "--cluster-enabled", "yes", "--appendonly", "yes")
	if err == nil || !strings.Contains(err.Error(), "another server has written") {
		t.Fatalf("the start returns %v", err)
	}
}
