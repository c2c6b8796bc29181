//go:build linux && (amd64 || arm64)

package kernel

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// scratchMark is a file in each result of NewScratch. It appears once the directory is locked.
const scratchMark = "ember-scratch"

// NewScratch is like os.MkdirTemp, and also returns a function that removes the directory. It first
// removes the directories with that prefix whose processes were killed.
func NewScratch(parent, prefix string) (path string, remove func(), err error) {
	entries, _ := os.ReadDir(parent) // an unreadable directory may still be usable
	for _, entry := range entries {
		if entry.IsDir() && strings.HasPrefix(entry.Name(), prefix) {
			removeIfAbandoned(filepath.Join(parent, entry.Name()))
		}
	}
	if path, err = os.MkdirTemp(parent, prefix); err != nil {
		return "", nil, err
	}
	directory, err := os.Open(path)
	if err != nil {
		return "", nil, errors.Join(err, os.Remove(path))
	}
	if Lock(directory, func() {}) == nil { // some file systems have no locks
		_ = os.WriteFile(filepath.Join(path, scratchMark), nil, 0o600) // without it, the directory only stays
	}
	return path, func() { _ = errors.Join(os.RemoveAll(path), directory.Close()) }, nil
}

func removeIfAbandoned(path string) {
	var mark unix.Stat_t
	if unix.Lstat(filepath.Join(path, scratchMark), &mark) != nil || int(mark.Uid) != os.Geteuid() {
		return
	}
	directory, err := os.Open(path)
	if err != nil {
		return
	}
	defer directory.Close()
	if unix.Flock(int(directory.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
		_ = os.RemoveAll(path) // another process may be doing the same
	}
}
