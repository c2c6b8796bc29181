package storage

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// ErrFull is wrapped by every error caused by a full disk or quota. Test for it with errors.Is.
var ErrFull = errors.New("no space left on device")

// ErrLocked is wrapped by the error for a directory that another process has open. Test for it with
// errors.Is.
var ErrLocked = errors.New("in use by another process")

// A Directory is a flat directory of files that only this process uses.
//
// A Create, Remove or Rename is durable only once a later Sync of the directory has returned. Until
// then a crash may keep or lose each one, and for different names it may keep a later operation and
// lose an earlier one. A Rename is atomic. Syncing a file does not make its name durable, and
// syncing the directory does not make any file's content durable.
//
// Errors wrap fs.ErrNotExist, fs.ErrExist and ErrFull where they apply. Names must pass CheckName.
//
// The implementation in internal/disk is safe for concurrent use; that in storage/disksim is not.
type Directory interface {
	// Create creates an empty file. It fails with fs.ErrExist if the name is taken.
	Create(name string) (File, error)
	// Open opens an existing file for reading and appending.
	Open(name string) (File, error)
	// Remove removes a file. Open handles to it stay usable.
	Remove(name string) error
	// Rename renames a file, atomically replacing any file that has the new name.
	Rename(old, new string) error
	// List returns the names of all files, sorted.
	List() ([]string, error)
	// Sync makes durable every Create, Remove and Rename that returned before it was called.
	Sync() error
}

// A File supports reads at any offset and writes at its end.
//
// The effects of Append, Truncate and Reserve are visible to all readers immediately, and durable
// once a later Sync has returned without an error. An earlier crash may keep any part of the
// unsynced bytes, not just a prefix; the rest is missing or reads as zeros. Synced bytes never
// change, even if other bytes of the same sector are written later.
//
// After an error from Append, Truncate or Sync, it is unknown how much took effect or will survive
// a crash. Do not retry a failed Sync: the operating system may have dropped the dirty pages and
// reports that only once, so a later success means nothing.
//
// In internal/disk, Append and Sync may be called concurrently; in storage/disksim they may not.
type File interface {
	// ReadAt follows io.ReaderAt. Reserved bytes that have not been appended yet may read as zeros
	// or as io.EOF.
	io.ReaderAt
	// Append writes p at the end of the file.
	Append(p []byte) error
	// Size returns the offset of the next Append. It excludes reserved space.
	Size() (int64, error)
	// Truncate shortens the file to size bytes, which must not exceed its size, and drops any
	// reserved space.
	Truncate(size int64) error
	// Reserve preallocates n bytes after the end without changing the size. A Sync of bytes
	// appended there need not write the file's metadata, which roughly halves its time. Reserve is
	// only a hint, and its errors are harmless. After a Close or a crash, some or all of the unused
	// space may appear as zeros at the end of the reopened file.
	Reserve(n int64) error
	// Sync makes durable everything that was appended, truncated or reserved before it was called.
	Sync() error
	// Close closes the file without syncing it. Later calls fail with fs.ErrClosed.
	Close() error
}

// CheckName returns an error unless name is valid for a file in a Directory: 1 to 255 letters,
// digits, '.', '-' and '_', not starting with a dot.
func CheckName(name string) error {
	if name == "" || len(name) > 255 || name[0] == '.' {
		return fmt.Errorf("storage: %q cannot be the name of a file", name)
	}
	for i := 0; i < len(name); i++ {
		if !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_", rune(name[i])) {
			return fmt.Errorf("storage: %q cannot be the name of a file", name)
		}
	}
	return nil
}
