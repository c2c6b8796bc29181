//go:build unix

package config

import (
	"math"
	"syscall"
)

// reservedFiles is the number of file descriptors kept for logs, listeners and the cluster bus.
const reservedFiles = 128

// MaxOpenClients returns how many clients the open file limit allows. The Go runtime has already
// raised the soft limit to the hard limit.
func MaxOpenClients() int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt64 // excess clients are then refused when they connect
	}
	return max(int64(min(limit.Cur, math.MaxInt64))-reservedFiles, 1)
}
