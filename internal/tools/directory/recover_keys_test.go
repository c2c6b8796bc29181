package directory

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

func TestRecoveryKeepsEntriesWhoseRepetitionIsCut(t *testing.T) {
	applied := datalog.AppliedPosition{Epoch: 1, Number: 10}
	records := [][]byte{(&datalog.Record{Kind: datalog.KindApplied, Body: applied.Append(nil)}).Append(nil)}
	for _, number := range []uint64{11, 12, 11} {
		entry := datalog.Entry{Epoch: 1, Number: number, After: number - 1}
		records = append(records, (&datalog.Record{Kind: datalog.KindEntry, Body: entry.Append(nil)}).Append(nil))
	}
	directory := dataLogOf(t, false, records)
	left, err := readKeys(directory)
	if err == nil {
		err = left.write(directory)
	}
	if err != nil {
		t.Fatal(err)
	}
	again, err := readKeys(directory)
	if err != nil {
		t.Fatal(err)
	}
	if pending := again.found.Past.Tail; len(pending) != 2 {
		t.Errorf("the pending entries are %v", pending)
	}
}

// The only snapshot in a log is damaged after the earlier records were released. Recovery yields
// part of the keys, and a log that a node accepts.
func TestDamagedSnapshotIsPartlyRecovered(t *testing.T) {
	dir := t.TempDir()
	directory, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer directory.Close()
	space := keyspace.New(1)
	for i := range 5000 {
		key := fmt.Appendf(nil, "key %d", i)
		space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: make([]byte, 100)})
	}
	options := wal.DataLogOptions()
	options.SegmentSize = 1 // each sync starts a new segment
	log, err := storage.OpenLog(directory, options)
	if err != nil {
		t.Fatal(err)
	}
	write := func(_ uint64, record []byte) error {
		_, err := log.Append(record)
		return err
	}
	for _, step := range []func() error{
		func() error { return write(0, []byte("released")) },
		func() error { _, err := log.Sync(); return err },
		func() error { return datalog.WriteSnapshot(space, write) },
		func() error { _, err := log.Sync(); return err },
		func() error { return log.Release(2) },
		log.Close,
		func() error { return servertest.Damage(filepath.Join(dir, "data-000002.wal"), 300_000) },
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
	left, err := readKeys(directory)
	if err != nil || left.loss == nil || left.consistent || left.space.Len() < 1000 || left.space.Len() > 4000 {
		t.Fatalf("%d keys are left (%v): %v, %v", left.space.Len(), left.consistent, left.loss, err)
	}
	if err := left.write(directory); err != nil {
		t.Fatal(err)
	}
	again, err := readKeys(directory)
	if err != nil || again.loss != nil || again.space.Len() != left.space.Len() {
		t.Errorf("%d keys after the recovery, want %d: %v, %v", again.space.Len(), left.space.Len(), again.loss, err)
	}
}
