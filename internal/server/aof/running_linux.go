package aof

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// InUse reports whether Redis or Valkey still runs in the directory, as far as this process can
// tell. It sees the processes of its own user and container, and any writer of the AOF on this
// machine if the file is on a local disk and has the same owner.
func (l Location) InUse() bool {
	files, _ := listFiles(l.Find()) // an unreadable manifest shows nothing
	return slices.ContainsFunc(files, hasWriter) || isWorkingDirectory(l.Dir)
}

// isWorkingDirectory reports whether a server works in dir. Redis changes to its directory.
func isWorkingDirectory(dir string) bool {
	processes, _ := os.ReadDir("/proc") // without it, nothing is known
	return slices.ContainsFunc(processes, func(entry os.DirEntry) bool {
		if first := entry.Name()[0]; first < '0' || first > '9' {
			return false
		}
		return isRedisIn(filepath.Join("/proc", entry.Name()), dir)
	})
}

// isRedisIn reports whether the process with a directory in /proc is a Redis or Valkey that works in dir.
func isRedisIn(process, dir string) bool {
	name, _ := os.ReadFile(process + "/comm") // the process may have ended
	if !strings.HasPrefix(string(name), "redis-server") && !strings.HasPrefix(string(name), "valkey-server") {
		return false
	}
	// Ember may run under those names too. A process that exits loses its program before its
	// working directory, so the program is read first and only once.
	program, err := os.Stat(process + "/exe")
	own, _ := os.Stat("/proc/self/exe") // without it, no process counts as Ember
	isExiting := errors.Is(err, fs.ErrNotExist)
	isEmber := os.SameFile(program, own)
	return !isExiting && !isEmber && sameFile(process+"/cwd", dir)
}

func sameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// localFileSystems refuse a lease only because of a writer. Network file systems refuse others too.
var localFileSystems = []uint32{
	unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC,
}

// hasWriter reports whether any process has a file open for writing. Linux then grants no read
// lease on it. Closing the file ends the lease.
func hasWriter(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	var system unix.Statfs_t
	if unix.Fstatfs(int(file.Fd()), &system) != nil || !slices.Contains(localFileSystems, uint32(system.Type)) {
		return false
	}
	_, err = unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	return errors.Is(err, unix.EAGAIN)
}
