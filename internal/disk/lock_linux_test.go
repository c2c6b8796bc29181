package disk

import (
	"syscall"
	"testing"
)

// The duplicate stands for the descriptor that a child process has between fork and exec.
func TestCloseReleasesALockThatAChildShares(t *testing.T) {
	path := t.TempDir()
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := syscall.Dup(int(d.lock.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(inherited)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if d, err = Open(path); err != nil {
		t.Fatal(err)
	}
	d.Close()
}
