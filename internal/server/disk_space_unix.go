//go:build darwin || freebsd || linux

package server

import (
	"syscall"

	"github.com/ember-cluster/ember/core"
)

// measureDisk is the diskMeasure of the operating system.
//
//nolint:unconvert // the types of the fields depend on the system
func measureDisk(dir string) (core.DiskMeasured, bool) {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		return core.DiskMeasured{}, false
	}
	space := core.DiskMeasured{Free: int64(stat.Bavail) * int64(stat.Bsize), Total: int64(stat.Blocks) * int64(stat.Bsize)}
	return space, space.Total > 0
}
