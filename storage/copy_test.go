package storage_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/storage"
)

// busyDirectory runs a callback whenever a segment is read.
type busyDirectory struct {
	storage.Directory
	happens func()
}

func (d busyDirectory) Open(name string) (storage.File, error) {
	file, err := d.Directory.Open(name)
	if err != nil || !strings.HasSuffix(name, ".wal") {
		return file, err
	}
	return busyFile{file, d}, nil
}

type busyFile struct {
	storage.File
	directory busyDirectory
}

func (f busyFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	f.directory.happens()
	return n, err
}

// A log is copied while it is appended to, synced and released. The copy holds a consistent
// snapshot of it.
func TestCopyOfALogInUse(t *testing.T) {
	disk, target := newDisk(1), newDisk(2)
	log, _ := mustOpen(t, disk, small())
	written := 0
	write := func() {
		written++
		mustAppend(t, log, fmt.Sprintf("%03d%s", written, strings.Repeat(".", written%90)))
	}
	for range 30 {
		write()
		mustSync(t, log)
	}
	before := written
	source := busyDirectory{disk, func() {
		for range 3 {
			write()
			mustSync(t, log)
		}
		write()
		if err := log.Release(log.Durable()); err != nil {
			t.Fatal(err)
		}
	}}
	last, err := storage.CopyLog(source, target, small(), func() {})
	if err != nil {
		t.Fatal(err)
	}
	if written < before+10 || log.First() <= uint64(before) {
		t.Fatalf("%d records were written meanwhile, and the log begins at %d", written-before, log.First())
	}
	target.Crash()
	copied, records := mustOpen(t, target, small())
	if copied.Last() != last || last < uint64(before) || copied.First() != 1 {
		t.Errorf("the copy has records %d to %d, want 1 to %d, at least %d", copied.First(), copied.Last(), last, before)
	}
	for i, record := range records {
		if !strings.HasPrefix(record, fmt.Sprintf("%03d", i+1)) {
			t.Fatalf("record %d is %q", i+1, record)
		}
	}
}

// A damaged log is not copied, despite the retries.
func TestCopyOfADamagedLog(t *testing.T) {
	disk, target := newDisk(1), newDisk(2)
	log, _ := mustOpen(t, disk, storage.LogOptions{Name: "test"})
	for range 10 {
		mustAppend(t, log, "0123456789")
		mustSync(t, log)
	}
	disk.Flip("test-000001.wal", 300, 1)
	pauses := 0
	_, err := storage.CopyLog(disk, target, storage.LogOptions{Name: "test"}, func() { pauses++ })
	if damage, ok := errors.AsType[*storage.DamageError](err); !ok || damage.Offset > 300 || pauses == 0 {
		t.Errorf("error %v after %d pauses", err, pauses)
	}
	if names, _ := target.List(); len(names) > 0 {
		t.Errorf("the copy of a damaged log has the files %v", names)
	}
}

// A log that has lost its last segments is not copied, because the copy would show no sign of the
// loss.
func TestCopyOfALogWithoutItsEnd(t *testing.T) {
	disk, target := newDisk(1), newDisk(2)
	log, _ := mustOpen(t, disk, small())
	for range 20 {
		mustAppend(t, log, strings.Repeat(".", 90))
		mustSync(t, log)
	}
	names, err := disk.List()
	if err != nil {
		t.Fatal(err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".wal") })
	slices.Sort(names)
	for _, name := range names[len(names)-2:] { // the last one may have no record yet
		if err := disk.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	_, err = storage.CopyLog(disk, target, small(), func() {})
	if damage, ok := errors.AsType[*storage.DamageError](err); !ok || !strings.Contains(damage.Reason, "the log was durable up to record 20") {
		t.Errorf("without the last of %v the error is %v", names, err)
	}
}
