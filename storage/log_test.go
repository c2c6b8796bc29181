package storage_test

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

func newDisk(seed uint64) *disksim.Disk {
	return disksim.New(random.New(seed), disksim.DefaultTiming)
}

// small returns options with which a few records fill a segment.
func small() storage.LogOptions {
	return storage.LogOptions{Name: "test", Salt: 7, SegmentSize: 256}
}

// openRecording opens a log and returns the recovered records, whose positions must be consecutive
// from First.
func openRecording(d storage.Directory, options storage.LogOptions) (*storage.Log, []string, error) {
	var records []string
	var positions []uint64
	options.Recover = func(position uint64, record []byte) error {
		records = append(records, string(record))
		positions = append(positions, position)
		return nil
	}
	log, err := storage.OpenLog(d, options)
	if err != nil {
		return nil, nil, err
	}
	for i, position := range positions {
		if want := log.First() + uint64(i); position != want {
			return nil, nil, fmt.Errorf("record %q has position %d, want %d", records[i], position, want)
		}
	}
	if last := log.First() + uint64(len(records)) - 1; log.Last() != last || log.Durable() != last {
		return nil, nil, fmt.Errorf("last record %d, durable %d, want %d", log.Last(), log.Durable(), last)
	}
	return log, records, nil
}

func mustOpen(t *testing.T, d storage.Directory, options storage.LogOptions) (*storage.Log, []string) {
	t.Helper()
	log, records, err := openRecording(d, options)
	if err != nil {
		t.Fatal(err)
	}
	return log, records
}

func mustAppend(t *testing.T, log *storage.Log, records ...string) {
	t.Helper()
	for _, record := range records {
		if _, err := log.Append([]byte(record)); err != nil {
			t.Fatal(err)
		}
	}
}

func mustSync(t *testing.T, log *storage.Log) {
	t.Helper()
	if _, err := log.Sync(); err != nil {
		t.Fatal(err)
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for _, options := range []storage.LogOptions{
		{Name: "a/b"},
		{},
		{Name: "test", SegmentSize: -1},
		{Name: "test", MaxRecord: 2047<<20 + 1},
		{Name: "test", Reserve: -1},
	} {
		if _, err := storage.OpenLog(newDisk(1), options); err == nil {
			t.Errorf("%+v: no error", options)
		}
	}
	log, _ := mustOpen(t, newDisk(1), storage.LogOptions{Name: "test"})
	mustAppend(t, log, "the defaults are fine")
}

func TestTooLargeRecordLeavesTheLogAsItWas(t *testing.T) {
	options := small()
	options.MaxRecord = 10
	log, _ := mustOpen(t, newDisk(1), options)
	if _, err := log.Append(make([]byte, 11)); !errors.Is(err, storage.ErrTooLarge) {
		t.Errorf("error %v, want ErrTooLarge", err)
	}
	if position, err := log.Append(make([]byte, 10)); position != 1 || err != nil {
		t.Errorf("the next record: position %d, %v", position, err)
	}
}

func TestAnErrorOfRecoverIsReturned(t *testing.T) {
	d := newDisk(1)
	log, _ := mustOpen(t, d, small())
	mustAppend(t, log, "a", "b")
	mustSync(t, log)
	options := small()
	stop := errors.New("stop")
	options.Recover = func(position uint64, _ []byte) error {
		if position == 2 {
			return stop
		}
		return nil
	}
	if _, err := storage.OpenLog(d, options); err != stop {
		t.Errorf("error %v, want %v", err, stop)
	}
}

// The first error fails the log even if the disk recovers. Everything reported as durable survives.
func TestTheFirstErrorFailsTheLog(t *testing.T) {
	for _, test := range []struct {
		name   string
		faults disksim.Faults
		call   func(*storage.Log) error
		want   error
	}{
		{"append", disksim.Faults{WriteErrors: random.Million}, appendOne, disksim.ErrFault},
		{"append on a full disk", disksim.Faults{Capacity: 1}, appendOne, storage.ErrFull},
		{"sync", disksim.Faults{SyncErrors: random.Million}, syncOnly, disksim.ErrFault},
	} {
		t.Run(test.name, func(t *testing.T) {
			d := newDisk(1)
			log, _ := mustOpen(t, d, small())
			mustAppend(t, log, "kept")
			mustSync(t, log)
			mustAppend(t, log, "lost or kept")
			d.SetFaults(test.faults)
			first := test.call(log)
			if !errors.Is(first, test.want) {
				t.Fatalf("error %v, want one that is %v", first, test.want)
			}
			d.SetFaults(disksim.Faults{})
			_, appended := log.Append([]byte("more"))
			_, synced := log.Sync()
			for _, err := range []error{appended, synced, log.Release(1)} {
				if err != first {
					t.Errorf("afterwards: %v, want the first error %v", err, first)
				}
			}
			if err := log.Close(); err != nil {
				t.Errorf("Close: %v", err)
			}
			d.Crash()
			if _, records := mustOpen(t, d, small()); len(records) == 0 || records[0] != "kept" || len(records) > 2 {
				t.Errorf("recovered %q", records)
			}
		})
	}
}

func appendOne(log *storage.Log) error {
	_, err := log.Append([]byte("more"))
	return err
}

func syncOnly(log *storage.Log) error {
	_, err := log.Sync()
	return err
}

// A Sync succeeds even if the mark after it cannot be written.
func TestFullDiskAfterASync(t *testing.T) {
	d := newDisk(1)
	log, _ := mustOpen(t, d, small())
	mustAppend(t, log, "kept")
	d.SetFaults(disksim.Faults{Capacity: 1})
	if upTo, err := log.Sync(); upTo != 1 || err != nil {
		t.Errorf("Sync: %d, %v", upTo, err)
	}
	if err := appendOne(log); !errors.Is(err, storage.ErrFull) {
		t.Errorf("Append: %v, want ErrFull", err)
	}
}

func TestReadErrorsAreNotDamage(t *testing.T) {
	d := newDisk(1)
	log, _ := mustOpen(t, d, small())
	mustAppend(t, log, "a", "b")
	mustSync(t, log)
	d.SetFaults(disksim.Faults{ReadErrors: random.Million})
	_, err := storage.OpenLog(d, small())
	if !errors.Is(err, disksim.ErrFault) {
		t.Errorf("error %v, want the disk's", err)
	}
	d.SetFaults(disksim.Faults{})
	if _, records := mustOpen(t, d, small()); !slices.Equal(records, []string{"a", "b"}) {
		t.Errorf("recovered %q", records)
	}
}

func TestMissingSegmentIsDamage(t *testing.T) {
	d := newDisk(1)
	log, _ := mustOpen(t, d, small())
	for range 20 {
		mustAppend(t, log, strings.Repeat("x", 50))
		mustSync(t, log)
	}
	for _, test := range []struct{ name, want string }{
		{"test-000002.wal", "test-000002.wal: offset 0: segment is missing"},
	} {
		clone := d.Clone()
		if err := clone.Remove(test.name); err != nil {
			t.Fatal(err)
		}
		_, err := storage.OpenLog(clone, small())
		if _, ok := errors.AsType[*storage.DamageError](err); !ok || err.Error() != test.want {
			t.Errorf("without %s: %v, want %s", test.name, err, test.want)
		}
	}
}

func TestOtherFilesAreLeftAlone(t *testing.T) {
	d := newDisk(1)
	others := []string{"test-1.log", "test-000000.wal", "test-000001.wal.bak", "other-000001.log", "snapshot"}
	for _, name := range others {
		if _, err := d.Create(name); err != nil {
			t.Fatal(err)
		}
	}
	log, _ := mustOpen(t, d, small())
	mustAppend(t, log, "a")
	mustSync(t, log)
	want := append(others, "test-000001.wal", "test.end")
	slices.Sort(want)
	if names, _ := d.List(); !slices.Equal(names, want) {
		t.Errorf("files %q, want %q", names, want)
	}
}

func TestClosedLogIsClosed(t *testing.T) {
	log, _ := mustOpen(t, newDisk(1), small())
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	if err := appendOne(log); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("Append: %v", err)
	}
}

// A client that knows everything except the salt cannot write records that make a torn tail look
// like damage.
func TestForgedFramesAreIgnored(t *testing.T) {
	forgery := func(salt uint64) []byte {
		d := newDisk(1)
		options := small()
		options.Salt, options.SegmentSize = salt, 1<<20
		log, _ := mustOpen(t, d, options)
		mustAppend(t, log, "", "", "")
		mustSync(t, log) // leaves a mark that says 3 is durable
		return fileBytes(t, d, "test-000001.wal")
	}
	for _, test := range []struct {
		salt    uint64
		refused bool
	}{{7, true}, {8, false}} {
		d := newDisk(1)
		options := small()
		options.SegmentSize = 1 << 20
		log, _ := mustOpen(t, d, options)
		mustAppend(t, log, "")
		mustSync(t, log)
		// The forged mark lands at the offset where it is valid: after a start, a record, a mark
		// and its own frame header.
		const at = storage.SegmentHeaderSize + 4*storage.FrameSize
		record := forgery(test.salt)[at:]
		mustAppend(t, log, string(record))
		// The frame before it is torn.
		d.CrashAt(d.CrashPoints() - 1)
		d.Flip("test-000001.wal", at-storage.FrameSize, 0xff)
		_, _, err := openRecording(d, options)
		if (err != nil) != test.refused {
			t.Errorf("salt %d: %v, refused should be %v", test.salt, err, test.refused)
		}
	}
}

// fileBytes returns all bytes of a file.
func fileBytes(t testing.TB, d storage.Directory, name string) []byte {
	t.Helper()
	f, err := d.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		t.Fatal(err)
	}
	data := make([]byte, size)
	if n, err := f.ReadAt(data, 0); n != len(data) {
		t.Fatal(err)
	}
	return data
}

// OpenLog fails if there is less free space than Room, and leaves no files from the attempt.
func TestOpenRequiresRoom(t *testing.T) {
	d := newDisk(1)
	log, _ := mustOpen(t, d, small())
	mustAppend(t, log, "kept")
	mustSync(t, log)
	options := small()
	options.Room = 100_000
	for range 2 {
		d.SetFaults(disksim.Faults{Capacity: 50_000})
		if _, err := storage.OpenLog(d, options); !errors.Is(err, storage.ErrFull) {
			t.Errorf("error %v, want ErrFull", err)
		}
		d.SetFaults(disksim.Faults{Capacity: 200_000})
		if _, records := mustOpen(t, d, options); !slices.Equal(records, []string{"kept"}) {
			t.Errorf("recovered %q", records)
		}
		if names, _ := d.List(); len(names) != 2 {
			t.Errorf("files %q", names)
		}
	}
}

func TestAppendAllWritesWhatAppendWould(t *testing.T) {
	large := strings.Repeat("x", storage.LargeRecord+1)
	records := []string{"a", "", large, "b", large[:storage.LargeRecord], large[:storage.LargeRecord/2], "c"}
	var all [][]byte
	for _, record := range records {
		all = append(all, []byte(record))
	}
	d, options := newDisk(1), storage.LogOptions{Name: "test"}
	log, _ := mustOpen(t, d, options)
	if last, err := log.AppendAll(all...); last != uint64(len(records)) || err != nil {
		t.Fatalf("position %d, %v", last, err)
	}
	mustAppend(t, log, "d")
	mustSync(t, log)
	if _, got := mustOpen(t, d, options); !slices.Equal(got, append(records, "d")) {
		t.Errorf("recovered %d records, which differ from those appended", len(got))
	}
}
