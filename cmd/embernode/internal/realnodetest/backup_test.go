package realnodetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A backup taken under load and during a log rewrite can replace the node, and has every write
// acknowledged before the backup began. The same holds for a backup of that backup.
func TestBackupOfARunningNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, c := startAndDial(t, dir, "--cluster-init")
	id := c.Call("CLUSTER", "MYID")
	for round := range 3 {
		w := startWriters(t, p, round)
		w.await(20)
		c.Call("BGREWRITEAOF")
		before := w.counts()
		target := filepath.Join(t.TempDir(), "copy")
		stdout, stderr, status := runOnce(t, "backup", "--dir", dir, target)
		if status != 0 || !strings.Contains(stdout, " to "+target+": ") {
			t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
		}
		p.Kill()
		w.end()
		dir = target
		p, c = startAndDial(t, dir)
		c.Expect(id, "CLUSTER", "MYID")
		w.check(c, before)
	}
	if !strings.Contains(p.Log.String(), "boot=300") {
		t.Errorf("the backups did not advance the boot number:\n%s", p.Log)
	}
}

// Backup copies a stopped node, and rejects a bad source or target.
func TestBackupOfAStoppedNode(t *testing.T) {
	t.Parallel()
	dir := dirWithKey(t)
	before := directoryContent(t, dir)
	target := t.TempDir()
	if _, stderr, status := runOnce(t, "backup", "--dir", dir, target); status != 0 {
		t.Fatal(stderr)
	}
	_, stderr, status := runOnce(t, "backup", "--dir", dir, target)
	if expectError(t, stderr, target+" is not empty"); status != 1 {
		t.Errorf("status %d", status)
	}
	_, stderr, _ = runOnce(t, "backup", "--dir", filepath.Join(dir, "none"), filepath.Join(target, "new"))
	expectError(t, stderr, "there is no node in "+dir)
	_, stderr, _ = runOnce(t, "backup", "--dir", t.TempDir(), filepath.Join(target, "new"))
	expectError(t, stderr, "there is no node in")
	if after := directoryContent(t, dir); strings.Join(after, "") != strings.Join(before, "") {
		t.Error("the node's directory was changed")
	}
	_, c := startAndDial(t, target)
	c.Expect("value", "GET", "key")

	if err := os.Truncate(filepath.Join(dir, "data-000001.wal"), 0); err != nil {
		t.Fatal(err)
	}
	target = t.TempDir()
	_, stderr, _ = runOnce(t, "backup", "--dir", dir, target)
	expectError(t, stderr, "data-000001.wal: offset 0")
	if left, err := os.ReadDir(target); len(left) > 0 || err != nil {
		t.Errorf("a failed backup left %v (%v)", left, err)
	}
}
