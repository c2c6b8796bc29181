package server

import (
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core"
)

func TestDiskSpaceIgnoresTheTransferSize(t *testing.T) {
	virtiofs := syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 1000, Bfree: 20, Bavail: 10}
	if got, want := spaceOf(&virtiofs), (core.DiskMeasured{Free: 10 * 4096, Total: 1000 * 4096}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
