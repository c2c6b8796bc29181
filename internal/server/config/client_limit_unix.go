//go:build unix

package config

import (
	"math"
	"syscall"
)

// openFileLimit returns how many files the process may open. The Go runtime has already raised the
// soft limit to the hard limit.
func openFileLimit() int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt64 // excess clients are then refused when they connect
	}
	return int64(min(limit.Cur, math.MaxInt64))
}
