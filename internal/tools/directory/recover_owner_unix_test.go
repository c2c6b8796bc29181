//go:build unix

package directory

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// After root has repaired a directory, the node's user can still open its files.
func TestRecoverKeepsTheOwner(t *testing.T) {
	const user = 1234
	dir := t.TempDir()
	directory, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	writeLog(t, directory, wal.NodeLogOptions(), core.FoundingLog(wire.NodeID{1}, 3, fiveVoters(t)))
	writeLog(t, directory, wal.DataLogOptions(), [][]byte{datalog.BlankOwnership()})
	if err := directory.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(filepath.Join(dir, "data-000001.wal"), 10); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(dir + "/*")
	for _, path := range append(files, dir) {
		if err := os.Chown(path, user, user); err != nil {
			longtest.Skip(t, "it needs root")
		}
	}
	var stderr strings.Builder
	if Recover([]string{"--damaged", "--yes", dir}, io.Discard, &stderr) != 0 {
		t.Fatal(stderr.String())
	}
	files, _ = filepath.Glob(dir + "/*")
	for _, path := range files {
		if info, err := os.Stat(path); err != nil || info.Sys().(*syscall.Stat_t).Uid != user {
			t.Errorf("%s has another owner: %v", path, err)
		}
	}
}
