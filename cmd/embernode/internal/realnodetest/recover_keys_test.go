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

// dirWithDamagedDataLog returns the directory of a node that wrote 1000 keys, with its data log
// damaged at an offset. A negative offset counts from the end.
func dirWithDamagedDataLog(t *testing.T, at int64) string {
	t.Helper()
	dir := t.TempDir()
	p, c := startAndDial(t, dir, "--cluster-init")
	for i := range 1000 {
		c.Expect("OK", "SET", fmt.Sprint("key ", i), strings.Repeat("v", 100))
	}
	p.Stop(syscall.SIGTERM)
	if err := servertest.Damage(filepath.Join(dir, "data-000001.wal"), at); err != nil {
		t.Fatal(err)
	}
	return dir
}

// A node refuses to start on a damaged data log. Recovery reports how many keys remain, and the
// node then starts with them.
func TestDamagedDataLogIsRecovered(t *testing.T) {
	t.Parallel()
	dir := dirWithDamagedDataLog(t, -50_000)
	expectError(t, lastLine(nodetest.StartFails(t, dir)), filepath.Join(dir, "data-000001.wal")+": offset ", "checksum mismatch",
		"embernode recover --damaged "+dir)
	before := directoryContent(t, dir)
	stdout, stderr, status := runRecover(t, "--damaged", dir)
	expectError(t, stderr, "nothing was changed")
	if status != 1 || !strings.Contains(stdout, "the complete dataset as of record") || strings.Join(directoryContent(t, dir), "") != strings.Join(before, "") {
		t.Errorf("a dry run changed the directory or printed no report:\n%s", stdout)
	}
	stdout, stderr, status = runRecover(t, "--damaged", "--yes", dir)
	if status != 0 || !strings.Contains(stdout, "DONE.") || strings.Contains(stdout, "the only voter") {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}
	var left int
	_, after, _ := strings.Cut(stdout, "recovered ")
	if _, err := fmt.Sscan(after, &left); err != nil || left < 300 || left > 990 {
		t.Fatalf("%d keys are left (%v):\n%s", left, err, stdout)
	}
	_, c := startAndDial(t, dir)
	c.Expect(fmt.Sprint(left), "DBSIZE")
	c.Expect("100", "STRLEN", fmt.Sprint("key ", left-1))
	c.Expect("0", "EXISTS", fmt.Sprint("key ", left))
}

// If nothing in the data log is readable, recovery lets the node start empty.
func TestUnreadableDataLogIsRecovered(t *testing.T) {
	t.Parallel()
	dir := dirWithDamagedDataLog(t, 10)
	expectError(t, lastLine(nodetest.StartFails(t, dir)), "data-000001.wal: offset 0")
	stdout, stderr, status := runRecover(t, "--damaged", "--yes", dir)
	if status != 0 || !strings.Contains(stdout, "0 keys, because no record is readable") {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}
	_, c := startAndDial(t, dir)
	c.Expect("0", "DBSIZE")
	c.Expect("OK", "SET", "key", "value")
}

// A node whose data log was deleted starts empty only after an operator runs recover.
func TestMissingDataLogPreventsStart(t *testing.T) {
	t.Parallel()
	dir := dirWithKey(t, "--appendfsync", "always")
	files, err := filepath.Glob(filepath.Join(dir, "data*"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	expectError(t, lastLine(nodetest.StartFails(t, dir)), "the node's keys are not there", "If files were moved, restore them",
		"embernode recover --damaged "+dir)
	stdout, stderr, status := runRecover(t, "--damaged", "--yes", dir)
	if status != 0 || !strings.Contains(stdout, "0 keys") {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}
	_, c := startAndDial(t, dir)
	c.Expect("0", "DBSIZE")
}
