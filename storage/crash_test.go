package storage_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

// errDied is returned by every operation once the process has died.
var errDied = errors.New("the process died")

// A dying directory fails after a given number of modifying operations, as if its process had died.
type dying struct {
	storage.Directory
	left *int
}

func (d dying) spend() error {
	if *d.left == 0 {
		return errDied
	}
	*d.left--
	return nil
}

func (d dying) Create(name string) (storage.File, error) {
	if err := d.spend(); err != nil {
		return nil, err
	}
	f, err := d.Directory.Create(name)
	return dyingFile{f, d}, err
}

func (d dying) Open(name string) (storage.File, error) {
	f, err := d.Directory.Open(name)
	return dyingFile{f, d}, err
}

func (d dying) Remove(name string) error {
	if err := d.spend(); err != nil {
		return err
	}
	return d.Directory.Remove(name)
}

func (d dying) Sync() error {
	if err := d.spend(); err != nil {
		return err
	}
	return d.Directory.Sync()
}

type dyingFile struct {
	storage.File
	directory dying
}

func (f dyingFile) Append(p []byte) error {
	if err := f.directory.spend(); err != nil {
		return err
	}
	return f.File.Append(p)
}

func (f dyingFile) Truncate(size int64) error {
	if err := f.directory.spend(); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f dyingFile) Reserve(n int64) error {
	if err := f.directory.spend(); err != nil {
		return err
	}
	return f.File.Reserve(n)
}

func (f dyingFile) Sync() error {
	if err := f.directory.spend(); err != nil {
		return err
	}
	return f.File.Sync()
}

// A workload is a sequence of log calls and what the caller knows from them.
type workload struct {
	// appended holds all records in order, starting at position 1.
	appended []string
	// durable is the position that Sync last reported. released is the argument of the last
	// Release.
	durable, released uint64
}

// run writes several segments to a directory, until it dies. At the end all records are released
// and the last segment is empty.
func (s *workload) run(d storage.Directory) error {
	log, err := s.open(d)
	if err != nil {
		return err
	}
	for i := range 12 {
		if err := s.append(log, strings.Repeat(string(rune('a'+i)), i*i%7)); err != nil {
			return err
		}
		if i%3 != 1 {
			continue
		}
		if err := s.sync(log); err != nil {
			return err
		}
	}
	s.released = s.durable
	if err := log.Release(s.released); err != nil {
		return err
	}
	if err := cmp.Or(s.append(log, "long enough for another segment"), s.sync(log)); err != nil {
		return err
	}
	s.released = s.durable + 1
	return log.Release(s.released)
}

func (s *workload) sync(log *storage.Log) error {
	upTo, err := log.Sync()
	if err == nil {
		s.durable = upTo
	}
	return err
}

func (s *workload) open(d storage.Directory) (*storage.Log, error) {
	options := small()
	options.SegmentSize, options.Reserve = 120, 48
	return storage.OpenLog(d, options)
}

// append records the record first, because it may survive even if Append fails.
func (s *workload) append(log *storage.Log, record string) error {
	s.appended = append(s.appended, record)
	_, err := log.Append([]byte(record))
	return err
}

// check opens the log after a crash, reports lost or invented records, and then continues the log.
func (s *workload) check(d *disksim.Disk) error {
	options := small()
	options.Salt = 8
	log, records, err := openRecording(d, options)
	if err != nil {
		return err
	}
	first, last := log.First(), log.Last()
	switch {
	case last > uint64(len(s.appended)):
		return fmt.Errorf("%d records, only %d were appended", last, len(s.appended))
	case last < s.durable:
		return fmt.Errorf("%d records, %d were durable", last, s.durable)
	case first > max(s.released, 1):
		return fmt.Errorf("record %d is gone, only those before %d were released", first-1, s.released)
	case !slices.Equal(records, s.appended[first-1:last]):
		return fmt.Errorf("records %q, want %q", records, s.appended[first-1:last])
	}
	return continueLog(d, log, records)
}

// continueLog appends to a recovered log, crashes the disk and checks that nothing is lost.
func continueLog(d *disksim.Disk, log *storage.Log, records []string) error {
	if _, err := log.Append([]byte("new")); err != nil {
		return err
	}
	if _, err := log.Sync(); err != nil {
		return err
	}
	d.CrashAt(0)
	_, again, err := openRecording(d, small())
	if err != nil {
		return err
	}
	if want := append(records, "new"); !slices.Equal(again, want) {
		return fmt.Errorf("after another crash %q, want %q", again, want)
	}
	return nil
}

// crashes calls f with a clone of the disk for every in-order crash point and for some random
// out-of-order crashes.
func crashes(d *disksim.Disk, disorderly int, f func(d *disksim.Disk, crash string)) {
	for point := range d.CrashPoints() {
		clone := d.Clone()
		clone.CrashAt(point)
		f(clone, fmt.Sprintf("crash at %d", point))
	}
	for seed := range disorderly {
		clone := d.Clone()
		clone.Reseed(random.New(uint64(seed)))
		clone.Crash()
		f(clone, fmt.Sprintf("crash of seed %d", seed))
	}
}

// The process dies after each operation of the workload in turn, followed by every possible crash:
// a prefix of the unsynced data torn at each byte, or an arbitrary subset. All durable records
// survive, and the log is a prefix of what was appended.
func TestEveryCrashPointRecovers(t *testing.T) {
	for steps := 0; ; steps++ {
		d, left := newDisk(1), steps
		var s workload
		died := s.run(dying{d, &left})
		crashes(d, 50, func(d *disksim.Disk, crash string) {
			if err := s.check(d); err != nil {
				t.Errorf("dead after %d operations, %s: %v", steps, crash, err)
			}
		})
		if died == nil {
			if steps < 30 {
				t.Errorf("the workload has %d operations only", steps)
			}
			return
		}
	}
}

// A racing directory appends to the log while a Sync waits for the disk, as another goroutine
// might.
type racing struct {
	dying
	race func()
}

func (d racing) Create(name string) (storage.File, error) {
	d.race()
	f, err := d.dying.Create(name)
	return racingFile{f, d}, err
}

func (d racing) Open(name string) (storage.File, error) {
	f, err := d.dying.Open(name)
	return racingFile{f, d}, err
}

func (d racing) Sync() error {
	err := d.dying.Sync()
	d.race()
	return err
}

type racingFile struct {
	storage.File
	directory racing
}

func (f racingFile) Sync() error {
	f.directory.race()
	err := f.File.Sync()
	f.directory.race()
	return err
}

// Records are appended before and after every operation of a Sync, including a rotation.
func TestEveryCrashPointOfARacingSyncRecovers(t *testing.T) {
	for steps := 0; ; steps++ {
		d, left := newDisk(1), steps
		var s workload
		died := s.runRacing(dying{d, &left})
		crashes(d, 60, func(d *disksim.Disk, crash string) {
			if err := s.check(d); err != nil {
				t.Errorf("dead after %d operations, %s: %v", steps, crash, err)
			}
		})
		if died == nil {
			if len(s.appended) < 25 {
				t.Errorf("only %d records were appended", len(s.appended))
			}
			return
		}
	}
}

// runRacing syncs a log while records are appended to it, until the process dies.
func (s *workload) runRacing(d dying) error {
	var log *storage.Log
	race := func() {
		if log != nil {
			_ = s.append(log, fmt.Sprint(len(s.appended)))
		}
	}
	opened, err := s.open(racing{d, race})
	if err != nil {
		return err
	}
	log = opened
	for range 4 {
		if err := s.append(log, "first"); err != nil {
			return err
		}
		if err := s.sync(log); err != nil {
			return err
		}
	}
	return nil
}

// A failing directory fails one sync, like a disk that then drops the data it could not write.
type failing struct {
	*disksim.Disk
	// left is the number of file syncs before the one that fails.
	left *int
}

func (d failing) Create(name string) (storage.File, error) {
	f, err := d.Disk.Create(name)
	return failingFile{f, d}, err
}

func (d failing) Open(name string) (storage.File, error) {
	f, err := d.Disk.Open(name)
	return failingFile{f, d}, err
}

type failingFile struct {
	storage.File
	directory failing
}

func (f failingFile) Sync() error {
	if *f.directory.left == 0 {
		f.directory.SetFaults(disksim.Faults{SyncErrors: random.Million})
		defer f.directory.SetFaults(disksim.Faults{})
	}
	*f.directory.left--
	return f.File.Sync()
}

// Each Sync of the workload fails in turn. The log is then reopened without a reboot, so it reads
// data that is not on disk. What it does next must still survive a crash.
func TestEveryFailedSyncIsRecovered(t *testing.T) {
	for name, run := range map[string]func(*workload, dying) error{
		"alone":  func(s *workload, d dying) error { return s.run(d) },
		"racing": (*workload).runRacing,
	} {
		t.Run(name, func(t *testing.T) {
			for syncs := 0; failSync(t, syncs, run); syncs++ {
			}
		})
	}
}

// failSync fails one Sync of the workload, with several seeds. It returns false if there is no such
// Sync.
func failSync(t *testing.T, sync int, run func(*workload, dying) error) bool {
	for seed := range uint64(20) {
		d, left, alive := newDisk(seed), sync, -1
		var s workload
		err := run(&s, dying{failing{d, &left}, &alive})
		if err == nil {
			if sync < 5 {
				t.Errorf("the workload has %d syncs", sync)
			}
			return false
		}
		if err := s.check(d); err != nil {
			t.Errorf("Sync %d failed, seed %d: %v", sync, seed, err)
		}
	}
	return true
}

// The check can fail: it detects a disk that lies about a file's Sync.
func TestALyingDiskIsDetected(t *testing.T) {
	d, left := newDisk(1), -1
	d.SetFaults(disksim.Faults{LyingSyncs: random.Million})
	var s workload
	if err := s.run(dying{d, &left}); err != nil {
		t.Fatal(err)
	}
	found := 0
	crashes(d, 50, func(d *disksim.Disk, _ string) {
		d.SetFaults(disksim.Faults{})
		if s.check(d) != nil {
			found++
		}
	})
	if found == 0 {
		t.Error("no crash lost anything")
	}
}

// A truncated tail stays truncated, even if identical records are appended afterwards and a crash
// exposes the old bytes.
func TestTruncatedTailStaysTruncated(t *testing.T) {
	for seed := range uint64(300) {
		d := newDisk(seed)
		options := small()
		options.SegmentSize = 1 << 20
		log, _ := mustOpen(t, d, options)
		mustAppend(t, log, "one")
		mustSync(t, log)
		mustAppend(t, log, "two", "three", "four")
		d.Crash()
		log, records := mustOpen(t, d, options)
		mustAppend(t, log, "TWO")
		want := append(records, "TWO")
		mustSync(t, log)
		d.Crash()
		if _, records := mustOpen(t, d, options); !slices.Equal(records, want) {
			t.Fatalf("seed %d: recovered %q, want %q", seed, records, want)
		}
	}
}
