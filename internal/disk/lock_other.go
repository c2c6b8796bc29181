//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package disk

import (
	"errors"
	"fmt"
	"os"
	"runtime"
)

// lockFile always fails, because without a lock two processes could write to one directory.
func lockFile(*os.File) error {
	return fmt.Errorf("real directories cannot be locked on %s: %w", runtime.GOOS, errors.ErrUnsupported)
}

func unlockFile(*os.File) {}
