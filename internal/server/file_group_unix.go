//go:build unix

package server

import (
	"io/fs"
	"os"
	"syscall"
)

// takeGroup gives a file the group of another, if the process is a member of it.
func takeGroup(file *os.File, from fs.FileInfo) {
	if stat, ok := from.Sys().(*syscall.Stat_t); ok {
		_ = file.Chown(-1, int(stat.Gid)) // otherwise the file has the process's group
	}
}
