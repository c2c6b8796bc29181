package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// makeDirectory creates a directory and any missing parents. It makes each durable before creating
// the next, so a crash leaves at most the last one unsynced.
func makeDirectory(path string) error {
	var missing []string
	parent := filepath.Clean(path)
	for {
		_, err := os.Stat(parent)
		if err == nil {
			break
		}
		if !errors.Is(err, fs.ErrNotExist) || parent == filepath.Dir(parent) {
			return err
		}
		missing = append(missing, parent)
		parent = filepath.Dir(parent)
	}
	if len(missing) == 0 {
		return nil
	}
	if err := syncExisting(parent); err != nil {
		return err
	}
	for _, directory := range slices.Backward(missing) {
		if err := os.Mkdir(directory, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		if err := syncDirectory(filepath.Dir(directory)); err != nil {
			return err
		}
	}
	return nil
}

// syncExisting syncs the parent of an existing directory, which an earlier process may have created
// just before it died. It ignores the errors of a parent in which this program cannot have created
// a directory: one that it may not read, and one in a read-only image such as squashfs, which has
// no fsync.
func syncExisting(path string) error {
	err := syncDirectory(filepath.Dir(filepath.Clean(path)))
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EROFS) {
		return nil
	}
	return err
}

// syncDirectory makes a directory's entries durable. It is a variable so that tests can observe it.
var syncDirectory = func(path string) error {
	directory, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = directory.Close() }() // opened only to sync it
	return directory.Sync()
}
