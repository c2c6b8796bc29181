package realnodetest

import (
	"fmt"
	"syscall"
	"testing"
)

// mountSmallDisk mounts a tmpfs of the given size. It fails without the privilege to mount.
func mountSmallDisk(dir string, size int64) error {
	return syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", size))
}

// resizeDisk changes the size of the tmpfs.
func resizeDisk(t *testing.T, dir string, size int64) {
	t.Helper()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, fmt.Sprintf("size=%d", size)); err != nil {
		t.Fatal(err)
	}
}

func unmountDisk(t *testing.T, dir string) {
	t.Helper()
	if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
		t.Error(err)
	}
}
