package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestBackupOfARunningNode copies a node under load, which writes its log anew meanwhile. The copy takes the node's place and has all that was
// acknowledged before; and a copy of the copy takes its.
func TestBackupOfARunningNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, c := loaded(t, dir, "--cluster-init")
	id := c.Call("CLUSTER", "MYID")
	for round := range 3 {
		w := writeTo(t, p, round)
		w.await(20)
		c.Call("BGREWRITEAOF")
		before := w.sofar()
		target := filepath.Join(t.TempDir(), "copy")
		stdout, stderr, status := runOnce(t, "backup", "--dir", dir, target)
		if status != 0 || !strings.Contains(stdout, "is copied to "+target) {
			t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
		}
		p.kill()
		w.end()
		dir = target
		p, c = loaded(t, dir)
		c.Expect(id, "CLUSTER", "MYID")
		w.check(c, before)
	}
	if !strings.Contains(p.log.String(), "boot=300") {
		t.Errorf("the third copy does not count more starts than the original can have had:\n%s", p.log)
	}
}

// TestBackupOfAStoppedNode copies one, and tells what it would not copy, or where to.
func TestBackupOfAStoppedNode(t *testing.T) {
	dir := keyLeftIn(t)
	before := directoryContent(t, dir)
	target := t.TempDir() // empty
	if _, stderr, status := runOnce(t, "backup", "--dir", dir, target); status != 0 {
		t.Fatal(stderr)
	}
	_, stderr, status := runOnce(t, "backup", "--dir", dir, target)
	if oneLine(t, stderr, target+" is not empty"); status != 1 {
		t.Errorf("status %d", status)
	}
	_, stderr, _ = runOnce(t, "backup", "--dir", filepath.Join(dir, "none"), filepath.Join(target, "new"))
	oneLine(t, stderr, "there is no node in "+dir)
	_, stderr, _ = runOnce(t, "backup", "--dir", t.TempDir(), filepath.Join(target, "new"))
	oneLine(t, stderr, "there is no node in")
	if after := directoryContent(t, dir); strings.Join(after, "") != strings.Join(before, "") {
		t.Error("the node's directory was changed")
	}
	_, c := loaded(t, target)
	c.Expect("value", "GET", "key")

	if err := os.Truncate(filepath.Join(dir, "data-000001.wal"), 0); err != nil {
		t.Fatal(err)
	}
	target = t.TempDir()
	_, stderr, _ = runOnce(t, "backup", "--dir", dir, target)
	oneLine(t, stderr, "data-000001.wal: offset 0")
	if left, err := os.ReadDir(target); len(left) > 0 || err != nil {
		t.Errorf("of a copy that has failed there is %v (%v)", left, err)
	}
}
