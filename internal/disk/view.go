package disk

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ember-cluster/ember/storage"
)

// View is a read-only view of a directory that another process may have open.
type View struct{ Directory }

// OpenView returns a view of a directory without locking it.
func OpenView(path string) (*View, error) {
	if _, err := os.ReadDir(path); err != nil {
		return nil, failure("read", path, err)
	}
	return &View{Directory{path: path}}, nil
}

// Create implements storage.Directory.
func (v *View) Create(name string) (storage.File, error) { return nil, refuse("create", name) }

// Remove implements storage.Directory.
func (v *View) Remove(name string) error { return refuse("remove", name) }

// Rename implements storage.Directory.
func (v *View) Rename(old, _ string) error { return refuse("rename", old) }

// Sync implements storage.Directory.
func (v *View) Sync() error { return refuse("sync", v.path) }

func refuse(operation, name string) error { return failure(operation, name, fs.ErrPermission) }

// Open implements storage.Directory.
func (v *View) Open(name string) (storage.File, error) {
	if err := storage.CheckName(name); err != nil {
		return nil, err
	}
	handle, err := os.Open(filepath.Join(v.path, name))
	if err != nil {
		return nil, failure("open", name, err)
	}
	return &viewedFile{handle, name}, nil
}

// viewedFile is a read-only file that may grow while it is open.
type viewedFile struct {
	handle *os.File
	name   string
}

// ReadAt implements storage.File.
func (f *viewedFile) ReadAt(p []byte, offset int64) (int, error) { return f.handle.ReadAt(p, offset) }

// Size implements storage.File. The size includes reserved space.
func (f *viewedFile) Size() (int64, error) {
	info, err := f.handle.Stat()
	if err != nil {
		return 0, failure("size", f.name, err)
	}
	return info.Size(), nil
}

// Append implements storage.File.
func (f *viewedFile) Append([]byte) error { return refuse("append", f.name) }

// Truncate implements storage.File.
func (f *viewedFile) Truncate(int64) error { return refuse("truncate", f.name) }

// Reserve implements storage.File.
func (f *viewedFile) Reserve(int64) error { return refuse("reserve", f.name) }

// Sync implements storage.File.
func (f *viewedFile) Sync() error { return refuse("sync", f.name) }

// Close implements storage.File.
func (f *viewedFile) Close() error { return failure("close", f.name, f.handle.Close()) }
