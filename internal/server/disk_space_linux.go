package server

import "syscall"

// blockSize returns the unit of the block counts. On Linux, Bsize is only the best size of a
// transfer, which on virtiofs is 256 blocks.
func blockSize(stat *syscall.Statfs_t) int64 {
	return int64(stat.Frsize) //nolint:unconvert // its type depends on the architecture
}
