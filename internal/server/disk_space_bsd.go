//go:build darwin || freebsd

package server

import "syscall"

// blockSize returns the unit of the block counts.
func blockSize(stat *syscall.Statfs_t) int64 { return int64(stat.Bsize) }
