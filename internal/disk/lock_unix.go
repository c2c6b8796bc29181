//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package disk

import (
	"errors"
	"os"
	"syscall"

	"github.com/ember-cluster/ember/storage"
)

// lockFile locks f exclusively until it is closed, or fails with storage.ErrLocked.
func lockFile(f *os.File) error {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return storage.ErrLocked
	}
	return err
}

// unlockFile releases the lock. Closing f is not enough, because a child that another goroutine has
// just forked shares the lock until it executes its program.
func unlockFile(f *os.File) {
	_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) // if this fails, closing f still releases it
}
