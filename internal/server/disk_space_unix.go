//go:build darwin || freebsd || linux

package server

import (
	"syscall"

	"github.com/ember-cluster/ember/core"
)

// measureDisk is the diskMeasure of the operating system.
func measureDisk(dir string) (core.DiskMeasured, bool) {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		return core.DiskMeasured{}, false
	}
	space := spaceOf(&stat)
	return space, space.Total > 0
}

// spaceOf converts the block counts of a file system to bytes.
func spaceOf(stat *syscall.Statfs_t) core.DiskMeasured {
	unit := blockSize(stat)
	return core.DiskMeasured{Free: int64(stat.Bavail) * unit, Total: int64(stat.Blocks) * unit}
}
