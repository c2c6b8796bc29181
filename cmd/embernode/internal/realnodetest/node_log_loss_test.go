package realnodetest

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
	"github.com/ember-cluster/ember/storage"
)

// dirWithSlots returns the directory and the ID of a stopped node that owns slots 1 to 3.
func dirWithSlots(t *testing.T) (dir, id string) {
	t.Helper()
	dir = t.TempDir()
	p := nodetest.Start(t, dir)
	c := servertest.Dial(t, p.Address())
	for _, slot := range []string{"1", "2", "3"} {
		c.Expect("OK", "CLUSTER", "ADDSLOTS", slot)
	}
	id = c.Call("CLUSTER", "MYID")
	if code := p.Stop(syscall.SIGTERM); code != 0 {
		t.Fatalf("exit status %d", code)
	}
	return dir, id
}

// shorten removes bytes from the end of the node log.
func shorten(t *testing.T, dir string, bytes int64) {
	t.Helper()
	path := filepath.Join(dir, "ember-000001.wal")
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, max(0, info.Size()-bytes)); err != nil {
		t.Fatal(err)
	}
}

// A node whose node log is lost refuses every start instead of taking a new identity.
func TestLostNodeLogPreventsStart(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(dir string) error{
		"emptied": func(dir string) error { return os.Truncate(filepath.Join(dir, "ember-000001.wal"), 0) },
		"removed": func(dir string) error { return os.Remove(filepath.Join(dir, "ember-000001.wal")) },
		"all zeros": func(dir string) error {
			return os.WriteFile(filepath.Join(dir, "ember-000001.wal"), make([]byte, 5000), 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, _ := dirWithSlots(t)
			if err := damage(dir); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				expectError(t, nodetest.StartFails(t, dir), filepath.Join(dir, "ember-000001.wal"), "offset 0",
					"has lost its identity", "CLUSTER FORGET")
			}
		})
	}
}

// A disk that ignored fsync can leave the old segments deleted and the newest one without records.
// The node must not mistake that for a new directory.
func TestNodeLogWithoutRecordsPreventsStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	log, err := storage.OpenLog(d, storage.LogOptions{Name: wal.NodeLogName, SegmentSize: 1})
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		_, appending := log.Append([]byte("record"))
		last, syncing := log.Sync() // starts a new segment
		if err := errors.Join(appending, syncing, log.Release(last+1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(log.Close(), d.Remove("ember.end"), d.Close()); err != nil {
		t.Fatal(err)
	}
	expectError(t, nodetest.StartFails(t, dir), dir, "the records of the node's identity are missing", "has lost its identity")
}

// A node gets a new identity after an operator has emptied its directory.
func TestEmptiedDirectoryStartsNewNode(t *testing.T) {
	t.Parallel()
	dir, id := dirWithSlots(t)
	files, err := filepath.Glob(filepath.Join(dir, "[^.]*"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	p := nodetest.Start(t, dir)
	if got := servertest.Dial(t, p.Address()).Call("CLUSTER", "MYID"); got == id ||
		!strings.Contains(p.Log.String(), "a directory that was used before") {
		t.Errorf("node %s after %s:\n%s", got, id, p.Log)
	}
}

// A node refuses to start if synced records are missing from its node log. After `recover
// --damaged` it starts with the remaining records.
func TestTruncatedNodeLogIsRecovered(t *testing.T) {
	t.Parallel()
	dir, id := dirWithSlots(t)
	shorten(t, dir, 100)
	expectError(t, nodetest.StartFails(t, dir), filepath.Join(dir, "ember-000001.wal"), "offset",
		", and the log was durable up to record", "embernode recover --damaged "+dir)

	_, stderr, status := runRecover(t, "--yes", dir)
	if expectError(t, stderr, "the log is damaged"); status != 1 {
		t.Errorf("status %d without --damaged", status)
	}
	before := directoryContent(t, dir)
	stdout, _, _ := runRecover(t, "--damaged", dir)
	if !strings.Contains(stdout, "That is only the readable part") || !slices.Equal(directoryContent(t, dir), before) {
		t.Errorf("a dry run changed the directory or printed no report:\n%s", stdout)
	}
	if stdout, stderr, status = runRecover(t, "--damaged", "--yes", dir); status != 0 {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}
	c := servertest.Dial(t, nodetest.Start(t, dir).Address())
	c.Expect(id, "CLUSTER", "MYID")
	if nodes := c.Call("CLUSTER", "NODES"); !strings.Contains(nodes, "connected 1") {
		t.Errorf("after the recovery:\n%s", nodes)
	}
	servertest.Await(t, "slots are added again", func() bool {
		c.Call("CLUSTER", "ADDSLOTS", "2")
		c.Call("CLUSTER", "ADDSLOTS", "3")
		return strings.Contains(c.Call("CLUSTER", "NODES"), "connected 1-3")
	})
}

// directoryContent returns the names and contents of the files in dir, except the lock file.
func directoryContent(t *testing.T, dir string) []string {
	t.Helper()
	var all []string
	files, err := filepath.Glob(filepath.Join(dir, "[^.]*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, file, string(content))
	}
	return all
}
