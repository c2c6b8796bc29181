package nodedir

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// fileIdentity returns what a copy of a file cannot have: its inode number, and its birth time if the file
// system has one. The number alone may be reused. It returns "" after an error.
func fileIdentity(path string) string {
	var stat unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &stat) != nil {
		return ""
	}
	return fmt.Sprintf("%d-%d.%09d", stat.Ino, stat.Btime.Sec, stat.Btime.Nsec)
}
