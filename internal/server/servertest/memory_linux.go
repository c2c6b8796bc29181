package servertest

import (
	"os"
	"syscall"
)

// KeepFilesInMemory makes t.TempDir use /dev/shm if that has room. Call it in TestMain.
//
// On a busy disk an fsync can take seconds, to which a cluster rightly reacts with an
// election or a failover that no test expects. Tests of disks use FaultyDisk or SimulatedDisk.
func KeepFilesInMemory() {
	const dir, room = "/dev/shm", 4 << 30
	var space syscall.Statfs_t
	if syscall.Statfs(dir, &space) != nil {
		return
	}
	if space.Bavail*uint64(space.Bsize) >= room {
		_ = os.Setenv("TMPDIR", dir) // it fails only for an invalid name
	}
}
