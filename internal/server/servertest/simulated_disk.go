package servertest

import (
	"sync"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

// SimulatedDisk is a disksim.Disk for goroutines. It is as slow to make data durable as the
// contract of storage.File allows: a sync covers nothing that is appended while it runs.
type SimulatedDisk struct {
	mutex  sync.Mutex
	disk   *disksim.Disk
	onSync func(name string, done bool)
	// removeErr is the error of every Remove, or nil.
	removeErr error
}

// NewSimulatedDisk returns an empty disk. The seed decides its faults and crashes.
func NewSimulatedDisk(seed uint64) *SimulatedDisk {
	return &SimulatedDisk{disk: disksim.New(random.New(seed), disksim.Timing{})}
}

// OnSync sets a function that each sync calls twice: before it has any effect, and when it is done
// but has not yet returned. name is the one under which the file was opened, or empty for the
// directory. The function may block, and may use the disk.
func (d *SimulatedDisk) OnSync(f func(name string, done bool)) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.onSync = f
}

// SetFaults sets the faults to inject from now on.
func (d *SimulatedDisk) SetFaults(faults disksim.Faults) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.disk.SetFaults(faults)
}

// FailRemoves makes only Remove fail with err. A nil err ends the failure.
func (d *SimulatedDisk) FailRemoves(err error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.removeErr = err
}

// AfterKill returns a copy of the disk as the death of the process would leave it now.
func (d *SimulatedDisk) AfterKill() *SimulatedDisk { return d.after((*disksim.Disk).CloseAll) }

// AfterPowerLoss returns a copy of the disk without anything that is not synced.
func (d *SimulatedDisk) AfterPowerLoss() *SimulatedDisk {
	return d.after(func(disk *disksim.Disk) { disk.CrashAt(0) })
}

// AfterCrash returns a copy of the disk with a random part of what is not synced.
func (d *SimulatedDisk) AfterCrash(seed uint64) *SimulatedDisk {
	return d.after(func(disk *disksim.Disk) {
		disk.Reseed(random.New(seed))
		disk.Crash()
	})
}

func (d *SimulatedDisk) after(failure func(*disksim.Disk)) *SimulatedDisk {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	disk := d.disk.Clone()
	disk.SetFaults(disksim.Faults{})
	failure(disk)
	return &SimulatedDisk{disk: disk}
}

// UsedBefore is false, as for a new disk.Directory.
func (d *SimulatedDisk) UsedBefore() bool { return false }

// Close does nothing, because the disk has no lock.
func (d *SimulatedDisk) Close() error { return nil }

// Create implements storage.Directory.
func (d *SimulatedDisk) Create(name string) (storage.File, error) { return d.open(name, d.disk.Create) }

// Open implements storage.Directory.
func (d *SimulatedDisk) Open(name string) (storage.File, error) { return d.open(name, d.disk.Open) }

func (d *SimulatedDisk) open(name string, open func(string) (storage.File, error)) (storage.File, error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	file, err := open(name)
	if err != nil {
		return nil, err
	}
	return &simulatedFile{file, name, d}, nil
}

// Remove implements storage.Directory.
func (d *SimulatedDisk) Remove(name string) error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.removeErr != nil {
		return d.removeErr
	}
	return d.disk.Remove(name)
}

// Rename implements storage.Directory.
func (d *SimulatedDisk) Rename(old, new string) error {
	return d.locked(func() error { return d.disk.Rename(old, new) })
}

// List implements storage.Directory.
func (d *SimulatedDisk) List() ([]string, error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return d.disk.List()
}

// Sync implements storage.Directory.
func (d *SimulatedDisk) Sync() error { return d.sync("", d.disk.Sync) }

func (d *SimulatedDisk) sync(name string, sync func() error) error {
	d.mutex.Lock()
	onSync := d.onSync
	d.mutex.Unlock()
	if onSync != nil {
		onSync(name, false)
		defer onSync(name, true)
	}
	return d.locked(sync)
}

func (d *SimulatedDisk) locked(operation func() error) error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return operation()
}

type simulatedFile struct {
	file storage.File
	name string
	disk *SimulatedDisk
}

func (f *simulatedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.disk.mutex.Lock()
	defer f.disk.mutex.Unlock()
	return f.file.ReadAt(p, offset)
}

func (f *simulatedFile) Size() (int64, error) {
	f.disk.mutex.Lock()
	defer f.disk.mutex.Unlock()
	return f.file.Size()
}

func (f *simulatedFile) Append(p []byte) error {
	return f.disk.locked(func() error { return f.file.Append(p) })
}

func (f *simulatedFile) Truncate(size int64) error {
	return f.disk.locked(func() error { return f.file.Truncate(size) })
}

func (f *simulatedFile) Reserve(n int64) error {
	return f.disk.locked(func() error { return f.file.Reserve(n) })
}

func (f *simulatedFile) Sync() error { return f.disk.sync(f.name, f.file.Sync) }

func (f *simulatedFile) Close() error { return f.disk.locked(f.file.Close) }
