package sim

import (
	"fmt"
	"io"

	"github.com/ember-cluster/ember/storage"
)

// directory is a host's disk as its process sees it. It adds every change to the hash and the
// trace.
type directory struct{ host *Host }

var _ storage.Directory = directory{}

func (d directory) record(what string, size int64, data []byte) {
	d.host.effect(&effect{action: ActionDisk, text: what, token: uint64(size), data: data})
}

// Create implements storage.Directory.
func (d directory) Create(name string) (storage.File, error) {
	d.record("create "+name, 0, nil)
	return d.opened(name)(d.host.disk.Create(name))
}

// Open implements storage.Directory.
func (d directory) Open(name string) (storage.File, error) {
	return d.opened(name)(d.host.disk.Open(name))
}

func (d directory) opened(name string) func(storage.File, error) (storage.File, error) {
	return func(f storage.File, err error) (storage.File, error) {
		if err != nil {
			return nil, err
		}
		return &file{
			File: f, disk: d, name: name, appended: "append to " + name, truncated: "truncate " + name, synced: "sync " + name,
		}, nil
	}
}

// Remove implements storage.Directory.
func (d directory) Remove(name string) error {
	d.record("remove "+name, 0, nil)
	return d.host.disk.Remove(name)
}

// Rename implements storage.Directory.
func (d directory) Rename(old, name string) error {
	d.record("rename "+old+" to "+name, 0, nil)
	return d.host.disk.Rename(old, name)
}

// List implements storage.Directory.
func (d directory) List() ([]string, error) { return d.host.disk.List() }

// Sync implements storage.Directory.
func (d directory) Sync() error {
	d.record("sync directory", 0, nil)
	d.host.chargeSync()
	return d.host.disk.Sync()
}

// file is an open file. Reads and Close are not recorded.
type file struct {
	storage.File
	disk directory
	name string
	// appended, truncated and synced are the file's trace texts, built once.
	appended, truncated, synced string
}

// Append implements storage.File.
func (f *file) Append(p []byte) error {
	f.disk.record(f.appended, 0, p)
	return f.File.Append(p)
}

// Truncate implements storage.File.
func (f *file) Truncate(size int64) error {
	f.disk.record(f.truncated, size, nil)
	return f.File.Truncate(size)
}

// Sync implements storage.File.
func (f *file) Sync() error {
	f.disk.record(f.synced, 0, nil)
	f.disk.host.chargeSync()
	return f.File.Sync()
}

// inPlace has the methods of a simulated file that only package goroutines uses. Package disksim
// documents them.
type inPlace interface {
	io.WriterAt
	Rewrite(page []byte, offset int64) error
	Resize(size int64) error
	Punch(start, end int64) error
	Extents(offset int64, yield func(start, end int64) bool)
}

func (f *file) WriteAt(p []byte, offset int64) (int, error) {
	f.disk.record("write to "+f.name, offset, p)
	return f.File.(inPlace).WriteAt(p, offset)
}

func (f *file) Rewrite(page []byte, offset int64) error {
	f.disk.record("write to "+f.name, offset, page)
	return f.File.(inPlace).Rewrite(page, offset)
}

func (f *file) Resize(size int64) error {
	f.disk.record(f.truncated, size, nil)
	return f.File.(inPlace).Resize(size)
}

func (f *file) Punch(start, end int64) error {
	f.disk.record(fmt.Sprint("punch ", end-start, " bytes of ", f.name), start, nil)
	return f.File.(inPlace).Punch(start, end)
}

func (f *file) Extents(offset int64, yield func(start, end int64) bool) {
	f.File.(inPlace).Extents(offset, yield)
}
