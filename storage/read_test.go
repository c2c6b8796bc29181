package storage_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/storage"
)

// numbered returns the record that logToRead has at a position.
func numbered(position uint64) []byte {
	return bytes.Repeat([]byte{byte(position)}, int(position%7)*20)
}

// logToRead returns a log of 100 records in several segments, and the path of its directory.
func logToRead(t *testing.T) (*storage.Log, string) {
	t.Helper()
	path := t.TempDir()
	directory, err := disk.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	log, err := storage.OpenLog(directory, storage.LogOptions{Name: "log", SegmentSize: 2000, Reserve: 4096})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(log.Close(), directory.Close()) })
	for position := uint64(1); position <= 100; position++ {
		_, err := log.Append(numbered(position))
		if err == nil && position%15 == 0 {
			_, err = log.Sync()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return log, path
}

func TestReadFromEveryPosition(t *testing.T) {
	log, _ := logToRead(t)
	for first := uint64(1); first <= log.Last(); first++ {
		for next := first; next <= log.Last(); {
			records, err := log.Read(next, int(first)*5)
			if err != nil {
				t.Fatalf("reading record %d: %v", next, err)
			}
			for _, record := range records {
				if !bytes.Equal(record, numbered(next)) {
					t.Fatalf("record %d is %v", next, record)
				}
				next++
			}
		}
	}
}

func TestReadOutsideTheLog(t *testing.T) {
	log, _ := logToRead(t)
	if err := log.Release(70); err != nil {
		t.Fatal(err)
	}
	for _, position := range []uint64{0, 1, log.First() - 1, log.Last() + 1} {
		if _, err := log.Read(position, 1); !errors.Is(err, storage.ErrNoRecord) {
			t.Errorf("reading record %d: %v", position, err)
		}
	}
}

func TestReadFindsDamage(t *testing.T) {
	log, path := logToRead(t)
	name := filepath.Join(path, "log-000001.wal")
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	data[bytes.Index(data, numbered(5))]++
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = log.Read(1, 1<<20)
	if _, damaged := errors.AsType[*storage.DamageError](err); !damaged {
		t.Errorf("reading a changed record: %v", err)
	}
}
