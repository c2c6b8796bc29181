package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/ember-cluster/ember/storage"
)

// lockName is the lock file. It contains the holder's process ID, for error messages. CheckName
// rejects the name, so it cannot collide with a file of the Directory.
const lockName = ".lock"

// A Directory is an operating system directory that this process has locked. It is safe for
// concurrent use.
type Directory struct {
	path string
	// handle is the directory itself, kept open for Sync.
	handle *os.File
	lock   *os.File
	// used is the result of UsedBefore.
	used bool
}

// Open opens and locks a directory. If it does not exist, Open creates it with mode 0700. If
// another process has it open, the error wraps storage.ErrLocked. Every error is one line that
// names the directory.
func Open(path string) (*Directory, error) {
	d := &Directory{path: path}
	if err := d.open(); err != nil {
		_ = d.Close()
		return nil, fmt.Errorf("data directory %s: %w", path, cause(err))
	}
	return d, nil
}

func (d *Directory) open() error {
	if err := makeDirectory(d.path); err != nil {
		return err
	}
	var err error
	if d.handle, err = os.Open(d.path); err != nil {
		return err
	}
	if err := d.openLock(); err != nil {
		return err
	}
	if err := lockFile(d.lock); err != nil {
		if errors.Is(err, storage.ErrLocked) {
			return fmt.Errorf("%w%s", err, owner(d.lock))
		}
		return err
	}
	d.used = owner(d.lock) != ""
	if err := d.lock.Truncate(0); err != nil {
		return err
	}
	_, err = d.lock.WriteAt(fmt.Appendf(nil, "%d\n", os.Getpid()), 0)
	return err
}

// openLock opens or creates the lock file. If there was none, it syncs the parent directory,
// because an earlier process may have died between creating the directory and syncing it.
func (d *Directory) openLock() error {
	path := filepath.Join(d.path, lockName)
	_, missing := os.Lstat(path)
	var err error
	if d.lock, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		if missing == nil && errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("%s: %w", lockName, cause(err)) // probably owned by another user
		}
		return err
	}
	if missing != nil {
		return syncExisting(d.path)
	}
	return nil
}

// UsedBefore reports whether any process had opened the directory before this Open.
func (d *Directory) UsedBefore() bool { return d.used }

// owner returns " (pid 123)" if the lock file names its holder, and "" otherwise.
func owner(lock *os.File) string {
	text := make([]byte, 20)
	n, _ := lock.ReadAt(text, 0)
	pid := strings.TrimSpace(string(text[:n]))
	if pid == "" || strings.Trim(pid, "0123456789") != "" {
		return ""
	}
	return fmt.Sprintf(" (pid %s)", pid)
}

// cause strips the operation and path that package os adds to an error, because callers add their
// own. It maps a full disk or quota to storage.ErrFull.
func cause(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return storage.ErrFull
	}
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err
	}
	if link, ok := errors.AsType[*os.LinkError](err); ok {
		return link.Err
	}
	return err
}

// failure adds the operation and file name to err. It returns nil if err is nil.
func failure(operation, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", operation, name, cause(err))
}

// Close releases the lock. Open files stay open.
func (d *Directory) Close() error {
	if d.lock != nil {
		unlockFile(d.lock)
	}
	var first error
	for _, f := range []*os.File{d.lock, d.handle} {
		if f == nil {
			continue
		}
		if err := f.Close(); err != nil && first == nil {
			first = failure("close", d.path, err)
		}
	}
	return first
}

// Create implements storage.Directory.
func (d *Directory) Create(name string) (storage.File, error) {
	return d.openFile("create", name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

// Open implements storage.Directory.
func (d *Directory) Open(name string) (storage.File, error) {
	return d.openFile("open", name, os.O_RDWR)
}

func (d *Directory) openFile(operation, name string, flags int) (storage.File, error) {
	if err := storage.CheckName(name); err != nil {
		return nil, err
	}
	handle, err := os.OpenFile(filepath.Join(d.path, name), flags, 0o600)
	if err != nil {
		return nil, failure(operation, name, err)
	}
	info, err := handle.Stat()
	if err != nil {
		_ = handle.Close()
		return nil, failure(operation, name, err)
	}
	return &file{handle: handle, name: name, end: info.Size(), size: info.Size()}, nil
}

// Remove implements storage.Directory.
func (d *Directory) Remove(name string) error {
	if err := storage.CheckName(name); err != nil {
		return err
	}
	return failure("remove", name, os.Remove(filepath.Join(d.path, name)))
}

// Rename implements storage.Directory.
func (d *Directory) Rename(old, new string) error {
	for _, name := range []string{old, new} {
		if err := storage.CheckName(name); err != nil {
			return err
		}
	}
	return failure("rename", old+" to "+new, os.Rename(filepath.Join(d.path, old), filepath.Join(d.path, new)))
}

// List implements storage.Directory. It omits entries that are not files or have invalid names.
func (d *Directory) List() ([]string, error) {
	entries, err := os.ReadDir(d.path) // sorted by name
	if err != nil {
		return nil, failure("list", d.path, err)
	}
	var names []string
	for _, entry := range entries {
		if storage.CheckName(entry.Name()) == nil && d.isFile(entry) {
			names = append(names, entry.Name())
		}
	}
	return names, nil
}

// isFile reports whether an entry is a regular file or a symbolic link to one, as when an operator
// has moved the file to another disk.
func (d *Directory) isFile(entry fs.DirEntry) bool {
	if entry.Type()&fs.ModeSymlink == 0 {
		return entry.Type().IsRegular()
	}
	info, err := os.Stat(filepath.Join(d.path, entry.Name()))
	return err == nil && info.Mode().IsRegular()
}

// Sync implements storage.Directory.
func (d *Directory) Sync() error {
	return failure("sync", d.path, d.handle.Sync())
}
