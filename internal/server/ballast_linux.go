package server

import (
	"cmp"
	"os"
	"syscall"
)

// preallocate gives a file blocks without writing them, so that no sync of a log waits for them.
func preallocate(path string, size int64) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return cmp.Or(syscall.Fallocate(int(file.Fd()), 0, 0, size), file.Close())
}
