//go:build unix

package server

import (
	"io/fs"
	"os"
	"syscall"
)

// takeOwner gives a file the owner and the group of another, as far as the process may. Otherwise
// the same mode would lock the old owner out of a file that root has replaced.
func takeOwner(file *os.File, from fs.FileInfo) {
	stat, ok := from.Sys().(*syscall.Stat_t)
	if ok && file.Chown(int(stat.Uid), int(stat.Gid)) != nil {
		_ = file.Chown(-1, int(stat.Gid)) // otherwise the file has the process's group
	}
}
