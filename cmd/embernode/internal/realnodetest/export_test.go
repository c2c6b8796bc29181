package realnodetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// A new node loads the file that export-rdb wrote from a running node.
func TestExportOfARunningNode(t *testing.T) {
	t.Parallel()
	p := nodetest.Start(t, t.TempDir(), "--cluster-init")
	c := servertest.Dial(t, p.Address())
	nodetest.AwaitServed(t, c)
	for i := range 500 {
		c.Expect("OK", "SET", fmt.Sprint("key:", i), "value")
	}
	c.Expect("1", "DEL", "key:7")
	dir := t.TempDir()
	file := filepath.Join(dir, "dump.rdb")
	stdout, stderr, status := runOnce(t, "export-rdb", "--dir", p.Dir, file)
	if status != 0 || !strings.HasPrefix(stdout, "Exported 499 keys from the node in "+p.Dir+" to "+file) {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}
	other := nodetest.Start(t, dir, "--cluster-init")
	servertest.Dial(t, other.Address()).Expect("499", "DBSIZE")
	_, stderr, _ = runOnce(t, "export-rdb", "--dir", p.Dir, file)
	expectError(t, stderr, file, "exists")
	_, stderr, _ = runOnce(t, "export-rdb", "--dir", filepath.Join(dir, "none"), filepath.Join(dir, "new"))
	expectError(t, stderr, "there is no node in")
	empty := t.TempDir()
	_, stderr, _ = runOnce(t, "export-rdb", "--dir", empty, filepath.Join(dir, "new"))
	expectError(t, stderr, "the node in "+empty+" has no keys on disk")
	if _, err := os.Stat(filepath.Join(dir, "new")); err == nil {
		t.Error("a file is left over")
	}
}
