package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// damagedKeys returns the directory of a node that has written 1000 keys, of which the log is damaged at a place from the start, or from the
// end if that is negative.
func damagedKeys(t *testing.T, at int64) string {
	t.Helper()
	dir := t.TempDir()
	p, c := loaded(t, dir, "--cluster-init")
	for i := range 1000 {
		c.Expect("OK", "SET", fmt.Sprint("key ", i), strings.Repeat("v", 100))
	}
	p.stop(syscall.SIGTERM)
	if err := servertest.Damage(filepath.Join(dir, "data-000001.wal"), at); err != nil {
		t.Fatal(err)
	}
	return dir
}

// lastLine returns the last line of what a process has said, which is why it has ended.
func lastLine(text string) string {
	text = strings.TrimSuffix(text, "\n")
	return text[strings.LastIndexByte(text, '\n')+1:] + "\n"
}

// TestDamagedKeysAreRecovered refuses to start on them, tells what is left, and starts with that.
func TestDamagedKeysAreRecovered(t *testing.T) {
	dir := damagedKeys(t, -50_000)
	oneLine(t, lastLine(fail(t, dir)), filepath.Join(dir, "data-000001.wal")+": offset ", "checksum mismatch", "embernode recover --damaged "+dir)
	before := directoryContent(t, dir)
	stdout, stderr, status := recoverCluster(t, "--damaged", dir)
	oneLine(t, stderr, "nothing was changed")
	if status != 1 || !strings.Contains(stdout, "all that there were at record") || strings.Join(directoryContent(t, dir), "") != strings.Join(before, "") {
		t.Errorf("only asked, the directory was changed, or this is no answer:\n%s", stdout)
	}
	stdout, stderr, status = recoverCluster(t, "--damaged", "--yes", dir)
	if status != 0 || !strings.Contains(stdout, "DONE.") || strings.Contains(stdout, "decides alone") {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}
	var left int
	_, after, _ := strings.Cut(stdout, "left ")
	if _, err := fmt.Sscan(after, &left); err != nil || left < 300 || left > 990 {
		t.Fatalf("%d keys are left (%v):\n%s", left, err, stdout)
	}
	_, c := loaded(t, dir)
	c.Expect(fmt.Sprint(left), "DBSIZE")
	c.Expect("100", "STRLEN", fmt.Sprint("key ", left-1))
	c.Expect("0", "EXISTS", fmt.Sprint("key ", left))
}

// TestKeysOfWhichNothingIsLeft begins without keys, if that is what the operator wants.
func TestKeysOfWhichNothingIsLeft(t *testing.T) {
	dir := damagedKeys(t, 10)
	oneLine(t, lastLine(fail(t, dir)), "data-000001.wal: offset 0")
	stdout, stderr, status := recoverCluster(t, "--damaged", "--yes", dir)
	if status != 0 || !strings.Contains(stdout, "0 keys, as nothing can be read") {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}
	_, c := loaded(t, dir)
	c.Expect("0", "DBSIZE")
	c.Expect("OK", "SET", "key", "value")
}

// TestKeysThatWereDeletedAreMissed takes the log of the keys away. The node does not take that for a beginning, until an operator says so.
func TestKeysThatWereDeletedAreMissed(t *testing.T) {
	dir := keyLeftIn(t, "--appendfsync", "always")
	files, err := filepath.Glob(filepath.Join(dir, "data*"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	oneLine(t, lastLine(fail(t, dir)), "the node's keys are not there", "If files have been moved, bring them back", "embernode recover --damaged "+dir)
	stdout, stderr, status := recoverCluster(t, "--damaged", "--yes", dir)
	if status != 0 || !strings.Contains(stdout, "0 keys") {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}
	_, c := loaded(t, dir)
	c.Expect("0", "DBSIZE")
}
