package process

import (
	"errors"
	"io/fs"
	"sync"

	"github.com/ember-cluster/ember/storage"
)

// openFiles tracks the files of an instance, so that they can be closed when it ends. The process may use
// its disk from other goroutines too, which must not write to it once the next instance can.
type openFiles struct {
	// using is shared by the calls that change the disk, and guards isClosed.
	using    sync.RWMutex
	isClosed bool
	// mutex guards all.
	mutex sync.Mutex
	all   map[*file]struct{}
}

// use calls change unless the instance has ended.
func (o *openFiles) use(change func() error) error {
	o.using.RLock()
	defer o.using.RUnlock()
	if o.isClosed {
		return fs.ErrClosed
	}
	return change()
}

// close waits for the calls that are changing the disk, and closes the files that are still open.
func (o *openFiles) close() {
	o.using.Lock()
	o.isClosed = true
	o.using.Unlock()
	o.mutex.Lock()
	defer o.mutex.Unlock()
	for f := range o.all {
		_ = f.File.Close() // the process synced what it needed
	}
}

// directory is the process's disk.
type directory struct {
	storage.Directory
	files *openFiles
}

// Create implements storage.Directory.
func (d directory) Create(name string) (storage.File, error) { return d.open(d.Directory.Create, name) }

// Open implements storage.Directory.
func (d directory) Open(name string) (storage.File, error) { return d.open(d.Directory.Open, name) }

func (d directory) open(open func(string) (storage.File, error), name string) (opened storage.File, err error) {
	err = d.files.use(func() error {
		f, err := open(name)
		if err != nil {
			return err
		}
		tracked := &file{File: f, files: d.files}
		d.files.mutex.Lock()
		defer d.files.mutex.Unlock()
		d.files.all[tracked] = struct{}{}
		opened = tracked
		return nil
	})
	return opened, err
}

// Remove implements storage.Directory.
func (d directory) Remove(name string) error {
	return d.files.use(func() error { return d.Directory.Remove(name) })
}

// Rename implements storage.Directory.
func (d directory) Rename(old, name string) error {
	return d.files.use(func() error { return d.Directory.Rename(old, name) })
}

type file struct {
	storage.File
	files *openFiles
}

// Append implements storage.File.
func (f *file) Append(p []byte) error { return f.files.use(func() error { return f.File.Append(p) }) }

// Truncate implements storage.File.
func (f *file) Truncate(size int64) error {
	return f.files.use(func() error { return f.File.Truncate(size) })
}

// Reserve implements storage.File.
func (f *file) Reserve(n int64) error { return f.files.use(func() error { return f.File.Reserve(n) }) }

// Close implements storage.File.
func (f *file) Close() error {
	f.files.mutex.Lock()
	delete(f.files.all, f)
	f.files.mutex.Unlock()
	return f.File.Close()
}

// errNoDirectory is returned by all disk operations if Options.Directory is empty.
var errNoDirectory = errors.New("the process has no directory: Options.Directory is empty")

// noDirectory is a storage.Directory on which every operation fails.
type noDirectory struct{}

func (noDirectory) Create(string) (storage.File, error) { return nil, errNoDirectory }
func (noDirectory) Open(string) (storage.File, error)   { return nil, errNoDirectory }
func (noDirectory) Remove(string) error                 { return errNoDirectory }
func (noDirectory) Rename(string, string) error         { return errNoDirectory }
func (noDirectory) List() ([]string, error)             { return nil, errNoDirectory }
func (noDirectory) Sync() error                         { return errNoDirectory }
