//go:build external

package e2e

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// TestWriteOldDirectories writes the directories of a commit in releases, with that commit's
// embernode:
//
//	go test -tags external ./cmd/embernode/e2e -run WriteOldDirectories -from COMMIT -rewrite
func TestWriteOldDirectories(t *testing.T) {
	if !*rewrite {
		t.Log("not run: it needs -from and -rewrite")
		return
	}
	i := slices.IndexFunc(releases, func(r release) bool { return r.commit == *from })
	if i < 0 {
		t.Fatalf("releases does not list the commit %q", *from)
	}
	r := releases[i]
	replaceBootID(t)
	nodes := r.stoppedNodes(t, os.Getenv(earlierProgram))
	for _, n := range nodes {
		n.start()
	}
	if r.hasData {
		fillCluster(formCluster(t, nodes, 2))
	} else {
		nodes[0].call("CLUSTER", "ADDSLOTSRANGE", 0, 8191)
		nodes[1].call("CLUSTER", "ADDSLOTSRANGE", 8192, 16383)
		c := &cluster{t: t, nodes: nodes}
		c.join(nodes[1])
		c.awaitOwner(slotOf(openTag), nodes[1])
		openSlot(nodes[1], nodes[0])
	}
	for _, n := range nodes {
		n.signal(syscall.SIGSTOP) // so that no node reacts to the end of another
	}
	for _, n := range nodes {
		n.kill()
	}
	r.pack(t, nodes)
}

// replaceBootID gives the nodes another ID of the system's boot, in the tests' own mount namespace.
// The directories then open in the same way on every machine, including the one that wrote them.
func replaceBootID(t *testing.T) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "boot_id")
	if err := os.WriteFile(file, []byte("00000000-0000-4000-8000-000000000001\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount(file, "/proc/sys/kernel/random/boot_id", "", syscall.MS_BIND, ""); err != nil {
		t.Fatal(err)
	}
}

func openSlot(source, target *node) {
	source.t.Helper()
	target.call("CLUSTER", "SETSLOT", slotOf(openTag), "IMPORTING", source.id())
	source.call("CLUSTER", "SETSLOT", slotOf(openTag), "MIGRATING", target.id())
}

// fillCluster writes the keys, leaves two migrations unfinished, and records the digests.
func fillCluster(c *cluster) {
	t, first, second := c.t, c.nodes[0], c.nodes[1]
	t.Helper()
	write := func(late bool) {
		for _, tag := range tags {
			for _, f := range factsOf(tag, late) {
				c.send(f.write)
			}
		}
	}
	write(false)
	c.limitMigrations("0")
	c.migrateSlots(first, second, slotOf(migratedTag), slotOf(migratedTag))
	c.awaitOwner(slotOf(migratedTag), second)

	c.limitMigrations("1")
	before := second.info("db0")
	c.migrateSlots(first, second, slotOf(atomicTag), slotOf(atomicTag))
	await(t, "the target has a page", func() bool { return second.info("db0") != before })

	// This comes second, because a node with an open slot starts no atomic migration.
	openSlot(second, first)
	keys := []string{openTag + "hash", openTag + "ttl"}
	for i := range stringsPerTag / 2 {
		keys = append(keys, fmt.Sprint(openTag, i))
	}
	moveKeys(second, first, keys)

	// One member of each shard rewrites its log while the migrations run.
	for _, n := range []*node{first, c.nodes[3]} {
		n.call("BGREWRITEAOF")
		await(t, "the rewrite has ended", func() bool { return n.info("aof_rewrites") == "1" && n.info("aof_rewrite_in_progress") == "0" })
	}
	write(true)
	c.expectFacts()
	for i, primary := range c.nodes[:2] {
		replica := c.nodes[2+i]
		await(t, "the replica has applied everything", func() bool { return replica.info("slave_repl_offset") == primary.info("master_repl_offset") })
	}
	for _, n := range c.nodes {
		n.call("SAVE") // syncs the log
		if err := os.WriteFile(filepath.Join(n.dir, digestFile), []byte(n.call("DEBUG", "DIGEST")), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	if state := first.call("CLUSTER", "GETSLOTMIGRATIONS"); !strings.Contains(state, "snapshotting") {
		t.Fatalf("the atomic migration is not running: %s", state)
	}
}

// pack writes the archive.
func (r release) pack(t *testing.T, nodes []*node) {
	t.Helper()
	all := t.TempDir()
	for i, n := range nodes {
		dir := filepath.Join(all, strconv.Itoa(i))
		if err := cmp.Or(os.CopyFS(dir, os.DirFS(n.dir)), os.Remove(filepath.Join(dir, filepath.Base(n.logFile())))); err != nil {
			t.Fatal(err)
		}
	}
	var data bytes.Buffer
	archive := zip.NewWriter(&data)
	if err := cmp.Or(archive.AddFS(os.DirFS(all)), archive.Close(), os.WriteFile(r.archive(), data.Bytes(), 0o666)); err != nil {
		t.Fatal(err)
	}
}
