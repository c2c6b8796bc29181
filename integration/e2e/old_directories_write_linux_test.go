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

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// TestWriteOldDirectories writes the directories of a commit in releases, with that commit's
// embernode:
//
//	go -C integration test -tags external ./e2e -run WriteOldDirectories -from COMMIT -rewrite
func TestWriteOldDirectories(t *testing.T) {
	r := releaseToWrite(t, releases...)
	nodes := r.startEarlierNodes(t)
	if r.hasData {
		r.fillCluster(formCluster(t, nodes, 2))
	} else {
		formPair(t, nodes)
		openSlot(nodes[1], nodes[0], openTag)
	}
	killTogether(nodes)
	packDirectories(t, nodes, r.archive(""))
	if r.hasBackups {
		r.writeStandalone(t)
	}
}

// releaseToWrite returns the release that -from names. It skips the test without -rewrite.
func releaseToWrite(t *testing.T, listed ...release) release {
	t.Helper()
	if !*rewrite {
		longtest.Skip(t, "it needs -from and -rewrite")
	}
	i := slices.IndexFunc(listed, func(r release) bool { return r.commit == *from })
	if i < 0 {
		t.Fatalf("no such fixture is listed for the commit %q", *from)
	}
	return listed[i]
}

// startEarlierNodes starts the release's nodes with its own embernode, on empty directories.
func (r release) startEarlierNodes(t *testing.T, args ...string) []*node {
	t.Helper()
	replaceBootID(t)
	nodes := r.stoppedNodes(t, os.Getenv(earlierProgram))
	for _, n := range nodes {
		n.args = slices.Concat(n.args, args)
		n.start()
	}
	return nodes
}

// formPair makes a cluster of two primaries without replicas.
func formPair(t *testing.T, nodes []*node) *cluster {
	t.Helper()
	nodes[0].call("CLUSTER", "ADDSLOTSRANGE", 0, 8191)
	nodes[1].call("CLUSTER", "ADDSLOTSRANGE", 8192, 16383)
	c := &cluster{t: t, nodes: nodes}
	c.join(nodes[1])
	c.awaitOwner(slotOf(openTag), nodes[1])
	return c
}

// killTogether kills nodes so that none reacts to the end of another.
func killTogether(nodes []*node) {
	for _, n := range nodes {
		n.signal(syscall.SIGSTOP)
	}
	for _, n := range nodes {
		n.kill()
	}
}

// packDirectories writes the directories of stopped nodes to an archive.
func packDirectories(t *testing.T, nodes []*node, path string) {
	t.Helper()
	all := t.TempDir()
	for i, n := range nodes {
		n.copyDirectory(filepath.Join(all, strconv.Itoa(i)))
	}
	pack(t, all, path)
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

func openSlot(source, target *node, tag string) {
	source.t.Helper()
	target.call("CLUSTER", "SETSLOT", slotOf(tag), "IMPORTING", source.id())
	source.call("CLUSTER", "SETSLOT", slotOf(tag), "MIGRATING", target.id())
}

// fillCluster writes the keys, leaves two migrations unfinished, and records the digests.
func (r release) fillCluster(c *cluster) {
	t, first, second := c.t, c.nodes[0], c.nodes[1]
	t.Helper()
	write := func(late bool) {
		for _, tag := range tags {
			for _, f := range factsOf(tag, late) {
				c.send(f.write)
			}
		}
	}
	if r.hasBackups {
		first.call("FUNCTION", "LOAD", library)
		second.call("FUNCTION", "LOAD", library)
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
	openSlot(second, first, openTag)
	keys := []string{openTag + "hash", openTag + "ttl"}
	for i := range stringsPerTag / 2 {
		keys = append(keys, fmt.Sprint(openTag, i))
	}
	moveKeys(second, first, keys)

	// One member of each shard rewrites its log while the migrations run.
	for _, n := range []*node{first, c.nodes[3]} {
		n.rewriteLog()
	}
	write(true)
	c.expectFacts()
	if r.hasBackups {
		backup := t.TempDir()
		c.backUp(first, backup)
		pack(t, backup, r.archive("-backup"))
	}
	for i, primary := range c.nodes[:2] {
		replica := c.nodes[2+i]
		await(t, "the replica has applied everything",
			func() bool { return replica.info("slave_repl_offset") == primary.info("master_repl_offset") })
	}
	for _, n := range c.nodes {
		n.call("SAVE") // syncs the log
		n.recordDigest(n.dir)
	}
	if state := first.call("CLUSTER", "GETSLOTMIGRATIONS"); !strings.Contains(state, "snapshotting") {
		t.Fatalf("the atomic migration is not running: %s", state)
	}
}

// writeStandalone writes the archive of a standalone node. A SWAPDB follows its log rewrite.
func (r release) writeStandalone(t *testing.T) {
	n := r.stoppedStandaloneNode(t, os.Getenv(earlierProgram))
	n.start()
	await(t, "the node serves", func() bool { _, err := n.try("FUNCTION", "LOAD", library); return err == nil })
	connection := n.admin.Conn()
	defer connection.Close()
	send := func(command string) {
		t.Helper()
		if err := connection.Do(t.Context(), arguments(command)...).Err(); err != nil {
			t.Fatalf("%.40s: %v", command, err)
		}
	}
	write := func(databases map[string]string, late bool) {
		t.Helper()
		for tag, database := range databases {
			send("SELECT " + database)
			for _, f := range factsOf(tag, late) {
				send(f.write)
			}
		}
	}
	write(map[string]string{firstTag: "1", secondTag: "0", migratedTag: "15"}, false)
	send("SWAPDB 0 1")
	n.rewriteLog()
	send("SWAPDB 1 15")
	write(databases, true)
	send("WAITAOF 1 0 0")

	all, c := t.TempDir(), &cluster{t: t}
	c.must("", n.program, "backup", "--dir", n.dir, filepath.Join(all, "copy"))
	c.backUp(n, filepath.Join(all, "backup"))
	n.recordDigest(all)
	n.kill()
	n.copyDirectory(filepath.Join(all, "node"))
	pack(t, all, r.archive("-standalone"))
}

// backUp runs backup-cluster with a node's own program.
func (c *cluster) backUp(n *node, to string) {
	c.t.Helper()
	c.must("Backed up", n.program, "backup-cluster", "--host", hostIP(n.host), "--port", strconv.Itoa(clientPort), to)
}

// rewriteLog makes the node rewrite its data log for the first time.
func (n *node) rewriteLog() {
	n.t.Helper()
	n.call("BGREWRITEAOF")
	await(n.t, "the rewrite has ended", func() bool { return n.info("aof_rewrites") == "1" && n.info("aof_rewrite_in_progress") == "0" })
}

// recordDigest writes the node's digest into a directory.
func (n *node) recordDigest(dir string) {
	n.t.Helper()
	if err := os.WriteFile(filepath.Join(dir, digestFile), []byte(n.call("DEBUG", "DIGEST")), 0o666); err != nil {
		n.t.Fatal(err)
	}
}

// copyDirectory copies the directory of a stopped node.
func (n *node) copyDirectory(to string) {
	n.t.Helper()
	if err := os.CopyFS(to, os.DirFS(n.dir)); err != nil {
		n.t.Fatal(err)
	}
}

// pack writes the files of a directory to an archive.
func pack(t *testing.T, dir, path string) {
	t.Helper()
	var data bytes.Buffer
	archive := zip.NewWriter(&data)
	if err := cmp.Or(archive.AddFS(os.DirFS(dir)), archive.Close(), os.WriteFile(path, data.Bytes(), 0o666)); err != nil {
		t.Fatal(err)
	}
}
