package nodedir

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/wal"
)

func directoryAt(t *testing.T, dir string) *Directory {
	files, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { files.Close() })
	return On(files, Options{Config: &config.Config{Flags: config.Flags{Dir: dir}}, FirstBoot: true})
}

func TestCopyOfTheDirectoryIsNoticed(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, other := t.TempDir(), t.TempDir()
	record, end := filepath.Join(dir, wal.SeenRecord), filepath.Join(dir, "ember.end")
	must(os.WriteFile(end, nil, 0o600))
	d := directoryAt(t, dir)
	if d.IsCopy() {
		t.Error("a directory without a record is a copy")
	}
	d.look("")
	must(os.Chmod(record, 0o660)) // as Kubernetes does at each start
	if d.IsCopy() {
		t.Error("the original is a copy")
	}
	must(os.CopyFS(other, os.DirFS(dir)))
	if !directoryAt(t, other).IsCopy() {
		t.Error("a copy in another place is not noticed")
	}

	must(os.Chtimes(end, time.Time{}, time.Now().Add(time.Second))) // the node log goes on
	d.look("")
	old, err := os.ReadFile(filepath.Join(other, wal.SeenRecord))
	must(err)
	must(os.WriteFile(record, old, 0o600))
	if !d.IsCopy() {
		t.Error("a copy that is written over the original is not noticed")
	}
}
