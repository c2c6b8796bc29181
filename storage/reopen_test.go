package storage_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

// openings counts how often each file is opened.
type openings struct {
	storage.Directory
	of map[string]int
}

func (o openings) Open(name string) (storage.File, error) {
	o.of[name]++
	return o.Directory.Open(name)
}

// Reopen does not read the segments that are known to be durable.
func TestReopenSkipsDurableSegments(t *testing.T) {
	disk := newDisk(1)
	directory := openings{disk, map[string]int{}}
	log, _ := mustOpen(t, directory, small())
	for i := range 20 {
		mustAppend(t, log, fmt.Sprintf("%03d%s", i, strings.Repeat(".", 250)))
		mustSync(t, log)
	}
	clear(directory.of)
	mustAppend(t, log, "in doubt")
	disk.SetFaults(disksim.Faults{SyncErrors: random.Million})
	if _, err := log.Sync(); err == nil {
		t.Fatal("the sync did not fail")
	}
	if err := log.Reopen(0); err == nil {
		t.Fatal("the log was reopened on a failing disk")
	}
	disk.SetFaults(disksim.Faults{})
	if err := log.Reopen(0); err != nil || log.Last() < 20 || log.Durable() != log.Last() {
		t.Errorf("%v; records up to %d, durable %d", err, log.Last(), log.Durable())
	}
	for name := range directory.of {
		if strings.HasSuffix(name, ".wal") && name < "test-000018.wal" {
			t.Errorf("%s was read again", name)
		}
	}
	last := log.Last()
	mustAppend(t, log, "more")
	mustSync(t, log)
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	if _, records := mustOpen(t, disk, small()); uint64(len(records)) != last+1 || records[last] != "more" {
		t.Errorf("%d records, want %d", len(records), last+1)
	}
}

// interleaving runs a callback once, during a file's sync or creation.
type interleaving struct {
	storage.Directory
	synced, created func()
}

func (m *interleaving) Create(name string) (storage.File, error) {
	if f := m.created; f != nil && strings.HasSuffix(name, ".wal.new") {
		m.created = nil
		f()
	}
	file, err := m.Directory.Create(name)
	return interleavingFile{file, m}, err
}

func (m *interleaving) Open(name string) (storage.File, error) {
	file, err := m.Directory.Open(name)
	return interleavingFile{file, m}, err
}

type interleavingFile struct {
	storage.File
	of *interleaving
}

func (f interleavingFile) Sync() error {
	if during := f.of.synced; during != nil {
		f.of.synced = nil
		during()
	}
	return f.File.Sync()
}

// An append that fails during a sync may leave any part of its record. Nothing is written after it,
// so the log is intact when it is reopened.
func TestAnAppendFailsDuringASync(t *testing.T) {
	for seed := range uint64(300) {
		for _, segment := range []int64{1 << 20, 1} {
			disk := newDisk(seed)
			directory := &interleaving{Directory: disk}
			options := storage.LogOptions{Name: "test", SegmentSize: segment}
			log, _ := mustOpen(t, directory, options)
			mustAppend(t, log, "a")
			failed := false
			fail := func() {
				failed = true
				disk.SetFaults(disksim.Faults{WriteErrors: random.Million})
				if _, err := log.Append([]byte("lost")); err == nil {
					t.Fatal("the append did not fail")
				}
				disk.SetFaults(disksim.Faults{})
			}
			if segment > 1 || seed%2 == 0 {
				directory.synced = fail
			} else {
				directory.created = fail // while the next segment is created
			}
			_, _ = log.Sync() // may already report the failure
			if !failed {
				t.Fatal("nothing was appended meanwhile")
			}
			if err := log.Reopen(0); err != nil {
				t.Fatal(err)
			}
			for _, record := range []string{"b", "c"} {
				mustAppend(t, log, record)
				mustSync(t, log)
			}
			if err := log.Close(); err != nil {
				t.Fatal(err)
			}
			if _, records := mustOpen(t, disk, options); strings.Join(records, "") != "abc" {
				t.Errorf("seed %d, segments of %d bytes: the records are %q", seed, segment, records)
			}
		}
	}
}

// On a full disk, Reopen needs no more free space than it is asked for.
func TestReopenOnAFullDisk(t *testing.T) {
	disk := newDisk(1)
	options := storage.LogOptions{Name: "test", SegmentSize: 1 << 20}
	log, _ := mustOpen(t, disk, options)
	mustAppend(t, log, strings.Repeat("a", 100_000))
	mustSync(t, log)
	mustAppend(t, log, strings.Repeat("b", 100_000))
	disk.SetFaults(disksim.Faults{Capacity: 210_000})
	if _, err := log.Append(make([]byte, 100_000)); !errors.Is(err, storage.ErrFull) {
		t.Fatalf("error %v on a full disk", err)
	}
	if err := log.Reopen(100_000); !errors.Is(err, storage.ErrFull) {
		t.Fatalf("error %v without room for more", err)
	}
	disk.SetFaults(disksim.Faults{Capacity: 310_000})
	if err := log.Reopen(100_000); err != nil || log.Last() != 2 || log.Durable() != 2 {
		t.Fatalf("%v; records up to %d, durable %d", err, log.Last(), log.Durable())
	}
	mustAppend(t, log, strings.Repeat("c", 100_000))
	mustSync(t, log)
}

func TestTornBytesAreCounted(t *testing.T) {
	disk := newDisk(1)
	log, _ := mustOpen(t, disk, storage.LogOptions{Name: "test", Reserve: 4096})
	mustAppend(t, log, "a")
	mustSync(t, log)
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	log, _ = mustOpen(t, disk, storage.LogOptions{Name: "test"})
	if log.Torn() != 0 {
		t.Errorf("%d bytes were torn of a log that was closed in order", log.Torn())
	}
	file, err := disk.Open("test-000001.wal")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(log.Close(), file.Append([]byte("0123456789\x00\x00")), file.Close()); err != nil {
		t.Fatal(err)
	}
	if log, _ = mustOpen(t, disk, storage.LogOptions{Name: "test"}); log.Torn() != 10 || log.Last() != 1 {
		t.Errorf("%d bytes were torn after record %d", log.Torn(), log.Last())
	}
}
