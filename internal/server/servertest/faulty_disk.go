package servertest

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/storage"
)

// FaultyDisk is a real directory with injectable failures.
type FaultyDisk struct {
	*disk.Directory
	mutex sync.Mutex
	// failures and syncFailures hold the errors for writes and for syncs, by log name.
	failures, syncFailures map[string]error
	// Slow is the extra delay of each sync, in nanoseconds.
	Slow atomic.Int64
	// Writes and Syncs block every write and every sync while they are locked.
	Writes, Syncs sync.RWMutex
}

// OpenFaultyDisk opens and locks dir. Nothing fails at first.
func OpenFaultyDisk(t *testing.T, dir string) *FaultyDisk {
	t.Helper()
	directory, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return &FaultyDisk{Directory: directory, failures: map[string]error{}, syncFailures: map[string]error{}}
}

// Fail makes all writes and syncs of a log fail with err. A nil err ends the failure.
func (d *FaultyDisk) Fail(log string, err error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.failures[log], d.syncFailures[log] = err, err
}

// FailSyncs makes only the syncs of a log fail with err.
func (d *FaultyDisk) FailSyncs(log string, err error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.syncFailures[log] = err
}

func (d *FaultyDisk) failure(file string) error { return d.lookUp(d.failures, file) }

func (d *FaultyDisk) lookUp(failures map[string]error, file string) error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	log, _, _ := strings.Cut(file, "-")
	log, _, _ = strings.Cut(log, ".")
	return failures[log]
}

// Create implements storage.Directory.
func (d *FaultyDisk) Create(name string) (storage.File, error) {
	if err := d.failure(name); err != nil {
		return nil, err
	}
	file, err := d.Directory.Create(name)
	return &faultyFile{file, name, d}, err
}

// Open implements storage.Directory.
func (d *FaultyDisk) Open(name string) (storage.File, error) {
	file, err := d.Directory.Open(name)
	if err != nil {
		return nil, err
	}
	return &faultyFile{file, name, d}, nil
}

// Rename implements storage.Directory.
func (d *FaultyDisk) Rename(old, new string) error {
	if err := d.failure(old); err != nil {
		return err
	}
	return d.Directory.Rename(old, new)
}

type faultyFile struct {
	storage.File
	name string
	disk *FaultyDisk
}

func (f *faultyFile) Append(p []byte) error {
	if err := f.disk.failure(f.name); err != nil {
		return err
	}
	f.disk.Writes.RLock()
	defer f.disk.Writes.RUnlock()
	return f.File.Append(p)
}

func (f *faultyFile) Truncate(size int64) error {
	if err := f.disk.failure(f.name); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f *faultyFile) Sync() error {
	<-time.After(time.Duration(f.disk.Slow.Load()))
	f.disk.Syncs.RLock()
	defer f.disk.Syncs.RUnlock()
	if err := f.disk.lookUp(f.disk.syncFailures, f.name); err != nil {
		return err
	}
	return f.File.Sync()
}

// DiskFull is the reply to a write while the disk is full.
const DiskFull = "MISCONF Errors writing to the AOF file: No space left on device"
